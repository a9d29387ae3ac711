/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See accounts.h. Samples see only processes that live for long enough. The kernel adds the CPU time of every process
 * to its parent's total for children. So what that total of the root's parent has beyond the samples is the time of
 * short processes. */
#include "accounts.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "base/file.h"
#include "node/core/json.h"
#include "node/core/node.h"
#include "node/process/processes.h"
#include "node/process/sample.h"
#include "explain.h"

#define SHARES_MOST 256 /* An account keeps so many apart. The time of further programs counts as unseen. */
#define STAYS_TOLD 5
#define NODES_TOLD 12 /* An event must fit into HISTORY_LINE_MAX. */
#define NEGLIGIBLE 20 /* A program with less than this part of home's time is not listed. */
#define WELL_SPREAD 0.75 /* A job that had this share of the cluster's processors gets no advice. */

/* A share is the CPU time of one program at home for one reason, or of all programs on one host. */
struct share {
	char name[NODE_NAME_MAX + 1];
	unsigned reason;
	uint64_t us;
};

struct shares {
	struct share *v;
	size_t n;
};

struct account {
	struct account *next;
	pid_t root, parent;
	uint64_t parent_start, before_us; /* The parent's children had used before_us at the start. */
	uint64_t sampled_us;
	struct shares stays, hosts;
};

static struct account **find(struct node *n, pid_t root)
{
	struct account **p = &n->accounts;

	while (*p && (*p)->root != root)
		p = &(*p)->next;
	return p;
}

static void add_share(struct shares *all, const char *name, unsigned reason, uint64_t us)
{
	struct share *s = all->v;

	while (s < all->v + all->n && (s->reason != reason || strcmp(s->name, name) != 0))
		s++;
	if (s == all->v + all->n) {
		s = all->n < SHARES_MOST ? reallocarray(all->v, all->n + 1, sizeof(*s)) : nullptr;
		if (!s)
			return;
		all->v = s;
		s += all->n++;
		*s = (struct share){.reason = reason};
		(void)snprintf(s->name, sizeof(s->name), "%s", name);
	}
	s->us += us;
}

static uint64_t children_us(const struct proc_stat *st)
{
	return st->children_time * clock_tick_ns() / NSEC_PER_USEC;
}

void accounts_open(struct tracked *root)
{
	struct account **p = find(root->node, root->pid);
	struct proc_stat own, parent;

	if (*p || proc_read_stat(root->pid, &own) < 0 || proc_read_stat(own.ppid, &parent) < 0)
		return;
	*p = malloc(sizeof(**p));
	if (*p)
		**p = (struct account){.root = root->pid,
				       .parent = parent.pid,
				       .parent_start = parent.start_time,
				       .before_us = children_us(&parent)};
}

static void charge_home(struct node *n, struct tracked *t, void *arg)
{
	const struct sample_proc *p = t->family ? sampler_find(n->sampler, t->pid) : nullptr;
	struct account *a = p && p->cpu_us > t->charged.home_us ? *find(n, t->family) : nullptr;

	if (!a)
		return;
	a->sampled_us += p->cpu_us - t->charged.home_us;
	if (!t->host[0]) /* Otherwise the time is the deputy's. */
		add_share(&a->stays, p->comm, explain_stays_for(n, t), p->cpu_us - t->charged.home_us);
	t->charged.home_us = p->cpu_us;
}

void accounts_second(struct node *n)
{
	if (n->accounts)
		tracked_each(n, charge_home, nullptr);
}

void accounts_away(struct tracked *t, uint64_t us)
{
	struct account *a = t->family ? *find(t->node, t->family) : nullptr;

	if (a && tracked_has_host(t))
		memcpy(t->charged.host, t->host, sizeof(t->host));
	if (a && us && t->charged.host[0])
		add_share(&a->hosts, t->charged.host, REASON_NONE, us);
}

/* ---- the report -------------------------------------------------------------------------------------------------- */

static int largest_first(const void *a, const void *b)
{
	uint64_t x = ((const struct share *)a)->us, y = ((const struct share *)b)->us;

	return (x < y) - (x > y);
}

static void sort_shares(struct shares *all)
{
	if (all->n)
		qsort(all->v, all->n, sizeof(*all->v), largest_first);
}

static uint64_t home_us_of(const struct account *a)
{
	struct proc_stat st;

	if (proc_read_stat(a->parent, &st) < 0 || st.start_time != a->parent_start)
		return a->sampled_us;
	return MAX(children_us(&st) - a->before_us, a->sampled_us);
}

static json_t *stays_json(struct account *a, uint64_t home_us)
{
	json_t *list = json_array();

	add_share(&a->stays, "", REASON_YOUNG, home_us - a->sampled_us);
	sort_shares(&a->stays);
	for (const struct share *s = a->stays.v; s < a->stays.v + MIN(a->stays.n, STAYS_TOLD); s++)
		if (s->us > home_us / NEGLIGIBLE)
			(void)json_array_append_new(list, json_pack("{s:o, s:s, s:I}", "program", json_text(s->name),
								    "reason", reason_word(s->reason), "cpu_us",
								    (json_int_t)s->us));
	return list;
}

static double cluster_cpus(const struct node *n)
{
	struct policy_node_view v;
	unsigned cursor = 0;
	double cpus = 0;

	while (policy_node_next(n->policy, &cursor, &v))
		if (v.health == POLICY_SELF ||
		    (v.health == POLICY_ALIVE && !v.left && !(v.node->state & (POLICY_BLOCK | POLICY_FOREIGN))))
			cpus += policy_logical_milli(v.node) / 1000.0;
	return cpus;
}

static json_t *report_of(const struct node *n, struct account *a)
{
	uint64_t home_us = home_us_of(a), all_us = home_us;
	json_t *used = json_pack("{s:I}", n->name, (json_int_t)home_us);

	sort_shares(&a->hosts);
	for (size_t i = 0; i < a->hosts.n; i++) {
		all_us += a->hosts.v[i].us;
		if (i < NODES_TOLD)
			(void)json_object_set_new(used, a->hosts.v[i].name, json_integer((json_int_t)a->hosts.v[i].us));
	}
	return json_pack("{s:s, s:I, s:o, s:f, s:f, s:o}", "home", n->name, "cpu_us", (json_int_t)all_us, "used", used,
			 "home_cpus", n->sampler->cpus_milli / 1000.0, "cluster_cpus", cluster_cpus(n), "stayed",
			 stays_json(a, home_us));
}

static void forget(struct account **p)
{
	struct account *a = *p;

	*p = a->next;
	free(a->stays.v);
	free(a->hosts.v);
	free(a);
}

json_t *accounts_close(struct node *n, pid_t root)
{
	struct account **p = find(n, root);
	json_t *report = *p ? report_of(n, *p) : nullptr;

	if (*p)
		forget(p);
	return report;
}

void accounts_free(struct node *n)
{
	while (n->accounts)
		forget(&n->accounts);
}

/* ---- in words ---------------------------------------------------------------------------------------------------- */

#define MORE_IF_IDLE "If other nodes were idle, start more processes at once, as by `godwit run --wide`."

static const char *advice_for(unsigned reason)
{
	static const struct {
		unsigned reasons[3];
		const char *text;
	} table[] = {
	    {{REASON_YOUNG},
	     "Its processes end before a move pays. For a build, use `godwit make`; else give each process more work."},
	    {{REASON_SHARED_MEMORY},
	     "If it uses MPI, try `godwit run --mpi`. Else have its processes talk by pipes, sockets or files."},
	    {{REASON_MANY_THREADS}, "Use processes instead of threads."},
	    {{REASON_LOW_LOAD, REASON_IDLE},
	     "Start more processes at once: try `godwit run --wide`, or pass it `$(godwit nproc)`."},
	    {{REASON_IO_BOUND}, "It needs its home too often. `godwit exec` runs a command wholly on another node."},
	    {{REASON_NO_BETTER, REASON_NOT_CHOSEN}, MORE_IF_IDLE},
	    {{REASON_PINNED}, "Do not pin it."},
	    {{REASON_NO_CLUSTER}, "Add a node: `godwit token` says how."},
	};

	if (!reason) /* Nothing worth listing has stayed at home. */
		return MORE_IF_IDLE;
	for (size_t i = 0; i < ARRAY_SIZE(table); i++)
		for (size_t k = 0; k < ARRAY_SIZE(table[i].reasons); k++)
			if (table[i].reasons[k] == reason)
				return table[i].text;
	return "While it runs, `godwit why PID` says what keeps a process at home, and what can be done.";
}

static unsigned reason_of(const json_t *stay)
{
	char word[32] = "";

	json_get_text(stay, "reason", word, sizeof(word));
	return reason_find(word);
}

/* Returns the reason with the most CPU time, summed over all programs. */
static unsigned main_reason(const json_t *stayed)
{
	unsigned best = REASON_NONE;
	json_int_t most = 0;

	for (size_t i = 0; i < json_array_size(stayed); i++) {
		unsigned reason = reason_of(json_array_get(stayed, i));
		json_int_t sum = 0;

		for (size_t k = 0; k < json_array_size(stayed); k++)
			if (reason_of(json_array_get(stayed, k)) == reason)
				sum += json_get_int(json_array_get(stayed, k), "cpu_us", 0);
		best = sum > most ? reason : best;
		most = MAX(most, sum);
	}
	return best;
}

void accounts_explain(json_t *event)
{
	json_t *report = json_object_get(event, "report"), *stayed = json_object_get(report, "stayed"), *stay;
	json_int_t wall_us = MAX(json_get_int(event, "time_us", 0) - json_get_int(event, "begun_us", 0), 1);
	double had = (double)json_get_int(report, "cpu_us", 0) / (double)wall_us;
	bool well = had >= WELL_SPREAD * json_number_value(json_object_get(report, "cluster_cpus"));
	size_t i;

	if (!json_is_object(report))
		return;
	json_array_foreach(stayed, i, stay)
	{
		(void)json_object_set_new(stay, "why", json_string(reason_sentence(reason_of(stay))));
	}
	(void)json_object_set_new(report, "wall_us", json_integer(wall_us));
	(void)json_object_set_new(report, "processors", json_real(had));
	(void)json_object_set_new(
	    report, "advice",
	    json_string(well ? "Nothing: it had most of the cluster's processors." : advice_for(main_reason(stayed))));
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Figures for Prometheus; see metrics.h. */
#include "metrics.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "syscalls/syscalls.h"
#include "node/process/helpers.h"
#include "node/move/moves.h"
#include "node/core/node.h"
#include "node/cluster/peers.h"
#include "node/process/processes.h"

static const double bounds[METRICS_BUCKETS - 1] = {0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1};

/* Reasons that have a line of their own; all others are one. A metric is to have fewer than ten. */
static const unsigned confining[] = {REASON_THREADS, REASON_SHARED_MEMORY, REASON_DEVICE,   REASON_LOCKED,
				     REASON_TRACED,  REASON_SECCOMP,       REASON_REALTIME, REASON_DESCRIPTOR};

struct tally {
	uint64_t home, away, confined[ARRAY_SIZE(confining) + 1];
};

void metrics_moved(struct node *n, const struct move_result *r)
{
	unsigned i = 0;

	while (i < METRICS_BUCKETS - 1 && (double)r->freeze_us / 1e6 > bounds[i])
		i++;
	n->metrics->freezes[i]++;
	n->metrics->freeze_us += r->freeze_us;
	n->metrics->bytes += r->bytes;
}

void metrics_calls(struct helper *h)
{
	struct metrics *m = h->node->metrics;
	uint64_t data = 0, other = 0, home = 0;

	if (h->kind != HELPER_SHEPHERD)
		return;
	for (size_t i = 0; i < h->n_counts; i++) {
		*(sysc_counted(h->counts[i].nr) ? &data : &other) += h->counts[i].forwarded;
		home += h->counts[i].brought_home;
	}
	/* A shepherd that was there before this daemon began its counts anew for nobody: what it says first is the
	 * past. */
	if (h->metered) {
		m->data_calls += data > h->metered_data ? data - h->metered_data : 0;
		m->other_calls += other > h->metered_other ? other - h->metered_other : 0;
		m->brought_home += home > h->metered_home ? home - h->metered_home : 0;
	}
	h->metered = true;
	h->metered_data = data;
	h->metered_other = other;
	h->metered_home = home;
}

static void count_process(struct node *n, struct tracked *t, void *arg)
{
	struct tally *a = arg;
	unsigned confined = tracked_confined(t);
	size_t i;

	if (!t->family && !t->host[0])
		return;
	*(t->host[0] ? &a->away : &a->home) += 1;
	if (!confined)
		return;
	for (i = 0; i < ARRAY_SIZE(confining) && confining[i] != confined; i++)
		;
	a->confined[i]++;
}

static void write_head(FILE *f, const char *name, const char *type, const char *help)
{
	(void)fprintf(f, "# HELP godwit_%s %s\n# TYPE godwit_%s %s\n", name, help, name, type);
}

static void write_moves(const struct node *n, FILE *f)
{
	const struct metrics *m = n->metrics;
	uint64_t sum = 0;

	write_head(f, "migrations_total", "counter", "Moves of this node's processes.");
	(void)fprintf(
	    f, "godwit_migrations_total{result=\"done\"} %llu\ngodwit_migrations_total{result=\"failed\"} %llu\n",
	    (unsigned long long)n->n_moves, (unsigned long long)n->n_failed_moves);
	write_head(f, "migration_freeze_seconds", "histogram", "How long a process stood still for a move.");
	for (unsigned i = 0; i < METRICS_BUCKETS; i++) {
		sum += m->freezes[i];
		if (i < METRICS_BUCKETS - 1)
			(void)fprintf(f, "godwit_migration_freeze_seconds_bucket{le=\"%g\"} %llu\n", bounds[i],
				      (unsigned long long)sum);
	}
	(void)fprintf(
	    f,
	    "godwit_migration_freeze_seconds_bucket{le=\"+Inf\"} %llu\ngodwit_migration_freeze_seconds_sum %g\n"
	    "godwit_migration_freeze_seconds_count %llu\n",
	    (unsigned long long)sum, (double)m->freeze_us / 1e6, (unsigned long long)sum);
	write_head(f, "migration_bytes_total", "counter", "Bytes that moves have sent.");
	(void)fprintf(f, "godwit_migration_bytes_total %llu\n", (unsigned long long)m->bytes);
}

static void write_calls(const struct node *n, FILE *f)
{
	const struct metrics *m = n->metrics;
	uint64_t us = 0, known = 0;

	for (const struct helper *h = n->helpers; h; h = h->next) {
		if (h->greeted && h->kind == HELPER_AGENT && h->call_us) {
			us += h->call_us;
			known++;
		}
	}
	write_head(f, "forwarded_syscalls_total", "counter",
		   "System calls that this node has made for its processes elsewhere.");
	(void)fprintf(f,
		      "godwit_forwarded_syscalls_total{class=\"data\"} %llu\n"
		      "godwit_forwarded_syscalls_total{class=\"other\"} %llu\n",
		      (unsigned long long)m->data_calls, (unsigned long long)m->other_calls);
	write_head(f, "brought_home_total", "counter", "Times that a system call has brought a process home.");
	(void)fprintf(f, "godwit_brought_home_total %llu\n", (unsigned long long)m->brought_home);
	write_head(f, "forwarded_syscall_seconds", "gauge",
		   "What a call of a guest takes now that does not sleep, on average; 0: not known.");
	(void)fprintf(f, "godwit_forwarded_syscall_seconds %g\n", known ? (double)us / (double)known / 1e6 : 0);
}

static void write_processes(struct node *n, FILE *f)
{
	struct tally a = {0};

	tracked_each(n, count_process, &a);
	write_head(f, "processes", "gauge", "Processes of this node under Godwit.");
	(void)fprintf(f, "godwit_processes{place=\"home\"} %llu\ngodwit_processes{place=\"away\"} %llu\n",
		      (unsigned long long)a.home, (unsigned long long)a.away);
	write_head(f, "confined_processes", "gauge", "Those that were found unable to leave, by reason.");
	for (size_t i = 0; i <= ARRAY_SIZE(confining); i++)
		(void)fprintf(f, "godwit_confined_processes{reason=\"%s\"} %llu\n",
			      i < ARRAY_SIZE(confining) ? reason_word(confining[i]) : "other",
			      (unsigned long long)a.confined[i]);
	write_head(f, "guests", "gauge", "Processes of other nodes that compute here.");
	(void)fprintf(f, "godwit_guests %u\n", helpers_guests(n));
}

static int compare_values(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return x < y ? -1 : x > y;
}

static void write_cluster(const struct node *n, FILE *f)
{
	const struct policy_node *self = policy_self(n->policy);
	uint64_t *rtt = calloc(n->n_peers + 1, sizeof(*rtt));
	struct policy_node_view v;
	unsigned cursor = 0, up = 0, silent = 0;
	size_t k = 0;

	while (policy_node_next(n->policy, &cursor, &v))
		*(v.health == POLICY_SELF || v.health == POLICY_ALIVE ? &up : &silent) += !v.left;
	for (const struct peer *p = n->peers; p && rtt; p = p->next)
		if (p->rtt_ns && peer_connected(p))
			rtt[k++] = p->rtt_ns;
	if (k)
		qsort(rtt, k, sizeof(*rtt), compare_values);
	write_head(f, "nodes", "gauge", "Nodes of the cluster as this one sees them.");
	(void)fprintf(f, "godwit_nodes{state=\"up\"} %u\ngodwit_nodes{state=\"silent\"} %u\n", up, silent);
	write_head(f, "node_load_ratio", "gauge", "Programs that want a processor, for each processor.");
	(void)fprintf(f, "godwit_node_load_ratio %g\n",
		      self->cpus_milli
			  ? (double)policy_programs(self->load_milli, self->cpus_milli, self->speed) / self->cpus_milli
			  : 0);
	write_head(f, "link_rtt_seconds", "gauge",
		   "Time to another node and back, the median of all that are connected.");
	/* NOLINTNEXTLINE(bugprone-integer-division): that of an index */
	(void)fprintf(f, "godwit_link_rtt_seconds %g\n", k ? (double)(rtt[(k - 1) / 2] + rtt[k / 2]) / 2e9 : 0);
	free(rtt);
}

char *metrics_text(const struct node *n)
{
	char *text = nullptr;
	size_t len = 0;
	FILE *f = open_memstream(&text, &len);

	if (!f)
		return nullptr;
	write_head(f, "build_info", "gauge", "Version of this daemon.");
	(void)fprintf(f, "godwit_build_info{version=\"%s\"} 1\n", GODWIT_VERSION);
	write_moves(n, f);
	write_calls(n, f);
	write_processes((struct node *)n, f); /* the walk only looks */
	write_cluster(n, f);
	if (fclose(f) == 0)
		return text;
	free(text);
	return nullptr;
}

void method_metrics(struct request *req)
{
	_cleanup_free_ char *text = metrics_text(req->data);

	req_reply(req, json_pack("{s:s}", "text", text ? text : ""));
}

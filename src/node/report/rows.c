/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See rows.h. Promise: a process's command line is shown only as far as /proc shows it to everybody. */
#include "rows.h"

#include <stdio.h>
#include <string.h>
#include "base/file.h"
#include "node/balance/start_queue.h"
#include "node/cluster/peers.h"
#include "node/core/json.h"
#include "node/core/node.h"
#include "node/core/planner.h"
#include "node/core/users.h"
#include "node/move/moves.h"
#include "node/move/spilling.h"
#include "node/process/automatic.h"
#include "node/process/helpers.h"
#include "node/process/processes.h"
#include "node/process/sample.h"
#include "explain.h"

#define COMMAND_MAX 256
#define RATES_NS (5 * NSEC_PER_SEC) /* A shepherd reports within four seconds, unless nothing changes. */

/* Returns the arguments with blanks between them, or [comm] for a process that has none. */
static json_t *command_of(pid_t pid, const char *comm)
{
	char text[COMMAND_MAX];
	ssize_t n, i;

	n = file_read_small(proc_path(pid, "cmdline"), text, sizeof(text));
	if (n <= 0) {
		(void)snprintf(text, sizeof(text), "[%s]", comm);
		return json_text(text);
	}
	for (i = 0; i < n; i++)
		if (!text[i])
			text[i] = ' ';
	while (n > 0 && text[n - 1] == ' ')
		text[--n] = '\0';
	return json_text(text);
}

/* Returns the one reason to show: why the process does not move, why it came home, or that it cannot be reached. */
static unsigned reason_of(const struct node *n, const struct tracked *t)
{
	char text[ERR_TEXT_MAX];
	unsigned waits = start_queue_why(t, text, sizeof(text));

	if (reach_host(n, t, text, sizeof(text)) != HOST_ANSWERS)
		return REASON_NODE_UNREACHABLE;
	if (waits)
		return waits;
	if (tracked_on_disk(t))
		return REASON_ON_DISK;
	if (t->treat == TREAT_ALONE)
		return REASON_PINNED;
	if (t->treat == TREAT_IO)
		return REASON_IO_BOUND;
	if (tracked_confined(t))
		return tracked_confined(t);
	if (t->host[0])
		return spilling_is_on(t) ? REASON_SPILLS : REASON_NONE;
	if (program_must_stay(n, t->comm))
		return REASON_PROGRAM;
	if (t->last_home_reason)
		return t->last_home_reason;
	return t->family ? REASON_NONE : automatic_reason(n, t);
}

json_t *row_usage(const struct node *n, const struct tracked *t)
{
	const struct usage *u = &t->usage;

	/* All the process's I/O is made at home. */
	return json_pack("{s:f, s:f, s:[{s:s, s:f, s:f}]}", "cpu", usage_rate(u, u->cpu_us) / 1e6, "calls_per_s",
			 usage_rate(u, u->calls), "io", "node", n->name, "sent_per_s", usage_rate(u, u->sent),
			 "received_per_s", usage_rate(u, u->received));
}

const char *row_place_state(const struct tracked *t)
{
	if (tracked_on_disk(t))
		return "frozen";
	return t->host[0] ? "away" : "home";
}

/* For a process that is away, /proc only shows how its deputy is held. */
static const char *state_of(const struct tracked *t, const struct sample_proc *p)
{
	bool away = t->host[0];

	if (t->move && !move_is_dry_run(t))
		return "moving";
	if (away ? t->shepherd && t->shepherd->stopped : p && p->state == 'T')
		return "stopped";
	return row_place_state(t);
}

static bool has_fresh_rates(const struct tracked *t)
{
	return tracked_has_host(t) && t->shepherd && clock_mono_ns() < t->shepherd->figures_ns + RATES_NS;
}

static uint32_t cpu_milli_of(const struct tracked *t, const struct sample_proc *p)
{
	if (has_fresh_rates(t))
		return t->shepherd->cpu_milli;
	return p && !t->host[0] ? p->cpu_milli : 0;
}

static uint64_t memory_of(const struct tracked *t, const struct sample_proc *p)
{
	if (t->host[0] && t->shepherd)
		return t->shepherd->rss;
	return p ? p->rss : 0;
}

json_t *row_of_process(const struct node *n, struct tracked *t)
{
	const struct sample_proc *p = sampler_find(n->sampler, t->pid);
	unsigned reason = reason_of(n, t);
	uint32_t calls_per_s = has_fresh_rates(t) ? t->shepherd->calls_per_s : 0;
	char comm[sizeof(t->comm)], why[ERR_TEXT_MAX];
	json_t *row;

	if (reach_host(n, t, why, sizeof(why)) == HOST_ANSWERS && !start_queue_why(t, why, sizeof(why)))
		(void)snprintf(why, sizeof(why), "%s", reason ? reason_sentence(reason) : "");
	tracked_comm(t, comm);
	row = json_pack(
	    "{s:i, s:I, s:o, s:s, s:s, s:s, s:i, s:b, s:s, s:f, s:I, s:I, s:i, s:f, s:s, s:o, s:o, s:o, s:o}", "pid",
	    t->pid, "uid", (json_int_t)t->ruid, "user", json_text(user_to_show(t->ruid).name), "home", n->name, "node",
	    tracked_place(n, t), "state", state_of(t, p), "family", t->family, "pinned", t->treat == TREAT_ALONE,
	    "treat", treat_word(t->treat), "cpu", cpu_milli_of(t, p) / 1000.0, "cpu_us",
	    (json_int_t)(p ? p->cpu_us : 0) + (json_int_t)t->away_cpu_us, "memory", (json_int_t)memory_of(t, p),
	    "moves", (int)t->moves, "calls_per_s", (double)calls_per_s, "reason", reason_word(reason), "why",
	    json_text(why), "comm", json_text(comm), "command", command_of(t->pid, comm), "usage", row_usage(n, t));
	explain_tracked(n, t, row);
	return row;
}

json_t *row_of_guest(const struct node *n, const struct helper *h)
{
	json_t *row = json_pack(
	    "{s:I, s:i, s:o, s:s, s:s, s:s, s:i, s:b, s:s, s:f, s:I, s:I, s:i, s:f, s:s, s:s, s:o, s:o, s:n}", "pid",
	    (json_int_t)h->pid, "uid", -1, "user", json_text(h->user), "home", h->home, "node", n->name, "state",
	    h->stopped ? "stopped" : "guest", "family", 0, "pinned", h->treat == TREAT_ALONE, "treat",
	    treat_word(h->treat), "cpu", h->cpu_milli / 1000.0, "cpu_us", (json_int_t)h->cpu_us, "memory",
	    (json_int_t)h->rss, "moves", 1, "calls_per_s", (double)h->calls_per_s, "reason", "-", "why", "", "comm",
	    json_text(h->comm), "command", json_text(h->comm), "usage");

	explain_guest(n, h, row);
	return row;
}

/* ---- nodes ------------------------------------------------------------------------------------------------------ */

static const char *node_state_word(const struct node *n, const struct policy_node_view *v, const struct peer *p)
{
	if (v->health == POLICY_SELF && !n->keys)
		return "single";
	if (v->health == POLICY_SELF)
		return n->leaving ? "leaving" : "up";
	if (p && p->trouble == PEER_VERSION)
		return "version";
	if (p && p->trouble == PEER_KEY)
		return "key";
	if (p && p->trouble == PEER_UNREACHABLE && !peer_connected(p)) /* What other nodes hear of it does not count. */
		return "unreachable";
	if (v->health == POLICY_DEAD)
		return "dead";
	if (!v->node->seq)
		return "unknown";
	return v->node->state & POLICY_LEAVING ? "leaving" : "up";
}

static json_t *node_json(struct node *n, const struct policy_node_view *v)
{
	const struct policy_node *e = v->node;
	const struct peer *p = v->health == POLICY_SELF ? nullptr : peer_find(n, e->name);
	const char *state = node_state_word(n, v, p);
	bool self = v->health == POLICY_SELF;
	json_t *o;

	o = json_pack("{s:s, s:b, s:o, s:i, s:s, s:f, s:i, s:f, s:f, s:I, s:I, s:i, s:b, s:b, s:o, s:I}", "name",
		      e->name, "self", self, "address", json_text(self ? n->address : e->address), "port",
		      self ? n->port : e->port, "state", state, "cpus", policy_logical_milli(e) / 1000.0, "speed",
		      (int)e->speed, "load", e->load_milli / 1000.0, "programs",
		      (double)policy_programs(e->load_milli, e->cpus_milli, e->speed) / 1000, "memory",
		      (json_int_t)e->mem_total, "free", (json_int_t)e->mem_free, "guests",
		      (int)(self ? helpers_guests(n) : e->guests), "stay", !!(e->state & POLICY_STAY), "blocked",
		      !!(e->state & POLICY_BLOCK), "version", json_text(self ? GODWIT_VERSION : e->version), "age_ms",
		      (json_int_t)(self ? 0 : ((int64_t)clock_mono_ns() - v->said_ns) / (int64_t)NSEC_PER_MSEC));
	if (o && (self || e->seq))
		(void)json_object_set_new(o, "kind", json_string(machine_kind_name(policy_kind_of(e))));
	if (o && !strcmp(state, "up"))
		reach_json(n, p, o);
	else if (o && p && p->trouble != PEER_FINE)
		(void)json_object_set_new(o, "why",
					  json_sprintf("%s%s", p->sentence,
						       p->trouble == PEER_UNREACHABLE && v->health == POLICY_ALIVE
							   ? "; other nodes do hear of it"
							   : ""));
	else if (o && !strcmp(state, "dead"))
		(void)json_object_set_new(o, "why", json_text("the node has not been heard of"));
	return o;
}

/* A node that has refused us, or that we know by name only, has no entry in the planner. */
static json_t *peer_json(const struct peer *p)
{
	const char *state = p->trouble == PEER_FINE ? "unknown" : peer_trouble_word(p->trouble);
	json_t *o = json_pack("{s:s, s:b, s:o, s:i, s:s, s:f, s:i, s:f, s:f, s:I, s:I, s:i, s:b, s:b, s:o, s:I}",
			      "name", p->name, "self", 0, "address", json_text(p->address), "port", p->port, "state",
			      state, "cpus", 0.0, "speed", 0, "load", 0.0, "programs", 0.0, "memory", (json_int_t)0,
			      "free", (json_int_t)0, "guests", 0, "stay", 0, "blocked", 0, "version",
			      json_text(p->version), "age_ms", (json_int_t)-1);

	if (o && p->trouble != PEER_FINE)
		(void)json_object_set_new(o, "why", json_text(p->sentence));
	return o;
}

json_t *rows_of_nodes(struct node *n)
{
	struct policy_node_view v;
	const struct peer *p;
	json_t *list = json_array();
	unsigned cursor = 0;

	while (policy_node_next(n->policy, &cursor, &v))
		if (!v.left)
			(void)json_array_append_new(list, node_json(n, &v));
	for (p = n->peers; p; p = p->next)
		if (!p->left && !policy_node_find(n->policy, p->name, &v))
			(void)json_array_append_new(list, peer_json(p));
	return list;
}

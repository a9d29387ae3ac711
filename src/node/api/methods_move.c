/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Methods that move a process or look into one: Migrate, Checkpoint, Why, Trace.
 * Promise: a client that goes away stops nothing but its own answer. Must not: know the steps of a move.
 *
 * To examine a process that has never moved, Why starts a shepherd that only inspects it, as a dry run does.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "base/file.h"
#include "node/balance/start_queue.h"
#include "node/core/config.h"
#include "node/host/evict.h"
#include "node/process/helpers.h"
#include "node/core/json.h"
#include "node/core/launcher.h"
#include "node/report/dry_runs.h"
#include "methods.h"
#include "node/core/users.h"
#include "node/move/moves.h"
#include "node/core/node.h"
#include "node/process/processes.h"
#include "node/cluster/reach.h"
#include "node/core/planner.h"
#include "node/core/why.h"
#include "node/move/safety.h"
#include "node/move/spilling.h"
#include "node/process/sample.h"
#include "node/report/explain.h"
#include "node/report/rows.h"
#include "node/report/traces.h"

#define WHY_MAX 64 /* reasons of the policy that are shown */
#define TELL_NS (3 * NSEC_PER_SEC) /* a client that wants to know hears so often what a long move waits for */

/* ---- Migrate ------------------------------------------------------------------------------------------------ */

struct migrate {
	struct node *node;
	struct request *req; /* nullptr: its client has gone */
	struct loop_watch *tell;
	pid_t pid;
	char comm[16];
	char from[NODE_NAME_MAX + 1];
	bool dry_run;
	struct err obstacle; /* of a dry run: what no shepherd would tell */
};

static void migrate_gone(struct request *req, void *arg)
{
	struct migrate *m = arg;

	m->req = nullptr;
	loop_remove(m->tell);
	m->tell = nullptr;
	req_reply(req, nullptr); /* frees it */
}

/* Only memory takes so long. */
static void migrate_tell(void *arg)
{
	struct migrate *m = arg;
	const struct tracked *t = tracked_find(m->node, m->pid);
	char text[ERR_TEXT_MAX];

	m->tell = loop_add_timer(m->node->loop, clock_mono_ns() + TELL_NS, migrate_tell, m);
	if (!t || (!t->host[0] && !move_is_to_disk(t)))
		return;
	(void)snprintf(text, sizeof(text), "process %d stays on %s until its memory has travelled", m->pid,
		       tracked_place(m->node, t));
	req_continue(m->req, json_pack("{s:i, s:o, s:s, s:s, s:b, s:i, s:i, s:i, s:[], s:f, s:o}", "pid", m->pid,
				       "comm", json_text(m->comm), "from", m->from, "where", tracked_place(m->node, t),
				       "possible", 1, "freeze_us", 0, "total_us", 0, "bytes", 0, "refusals", "gain",
				       0.0, "waits", json_text(text)));
}

/* The refusals of a dry run, and its error when that stands for itself. A new reference. */
static json_t *refusals_of(const struct move_result *r)
{
	json_t *list = r->refusals ? json_copy(r->refusals) : json_array();

	if (r->err.code && !json_array_size(list))
		(void)json_array_append_new(list,
					    json_refusal(r->err.reason ? r->err.reason : REASON_INTERNAL, r->err.text));
	return list;
}

static void migrate_done(struct node *n, void *arg, const struct move_result *r)
{
	struct migrate *m = arg;

	loop_remove(m->tell);
	if (!m->req) {
		free(m);
		return;
	}
	m->req->gone = nullptr;
	if (r->err.code && !m->dry_run) {
		req_refuse_err(m->req, &r->err);
		free(m);
		return;
	}
	json_t *list = refusals_of(r);
	const struct tracked *t = tracked_find(n, m->pid);

	if (m->obstacle.code && m->obstacle.reason != r->err.reason)
		(void)json_array_append_new(list, json_refusal(m->obstacle.reason, m->obstacle.text));
	req_reply(m->req,
		  json_pack("{s:i, s:o, s:s, s:s, s:b, s:I, s:I, s:I, s:o, s:f}", "pid", m->pid, "comm",
			    json_text(m->comm), "from", m->from, "where", r->where[0] ? r->where : m->from, "possible",
			    json_array_size(list) == 0, "freeze_us", (json_int_t)r->freeze_us, "total_us",
			    (json_int_t)r->total_us, "bytes", (json_int_t)r->bytes, "refusals", list, "gain",
			    t && m->dry_run && r->where[0] ? explain_gain(n, t, m->from, r->where) : 0.0));
	free(m);
}

/* "best" becomes a node, "home" this one, and "disk" HOST_DISK, unless a node is called so. -errno with e when no node
 * is better. */
static int migrate_target(struct node *n, const struct tracked *t, const char *to, char ret[static NODE_NAME_MAX + 1],
			  struct err *e)
{
	const struct sample_proc *p = sampler_find(n->sampler, t->pid);
	uint64_t bytes = t->host[0] && t->shepherd ? t->shepherd->rss : p ? p->rss : 0;

	if (!strcmp(to, "home"))
		to = n->name;
	else if (!strcmp(to, "disk") && !policy_node_find(n->policy, to, &(struct policy_node_view){0}))
		to = HOST_DISK;
	(void)snprintf(ret, NODE_NAME_MAX + 1, "%s", to);
	if (strcmp(to, "best") != 0)
		return 0;
	if (!n->keys)
		return err_reason(e, REASON_NO_CLUSTER, -ENOTCONN, "this node belongs to no cluster");
	if (!policy_best(n->policy, tracked_place(n, t), p && p->load_milli > 100 ? p->load_milli : 1000, bytes, ret))
		return err_reason(e, REASON_NO_BETTER, -EALREADY, "no node is better for process %d than %s", t->pid,
				  tracked_place(n, t));
	return 0;
}

void method_migrate(struct request *req)
{
	struct node *n = req->data;
	char to[NODE_NAME_MAX + 1], text[ERR_TEXT_MAX];
	const char *where = nullptr;
	bool dry_run = false;
	struct err e = {0};
	struct migrate *m;
	struct tracked *t;
	int64_t pid;

	if (req_int(req, "pid", true, 1, INT32_MAX, &pid) < 0 ||
	    req_string(req, "to", true, NODE_NAME_MAX, &where) < 0 || req_bool(req, "dry_run", false, &dry_run) < 0)
		return;
	if (dry_run_is_under_way(tracked_find(n, (pid_t)pid)) && request_put_off(req, method_migrate))
		return;
	if (!dry_run && evict(req, pid, where))
		return;
	t = method_target(req, (pid_t)pid);
	if (!t)
		return;
	m = calloc(1, sizeof(*m));
	if (!m || (migrate_target(n, t, where, to, &e) < 0 && (!dry_run || t->host[0]))) {
		free(m);
		req_refuse_err(req, &e);
		return;
	}
	*m = (struct migrate){.node = n, .req = req, .pid = t->pid, .dry_run = dry_run, .obstacle = e};
	if (e.code) /* no node is better; the process itself is looked at all the same */
		(void)snprintf(to, sizeof(to), "%s", n->name);
	else if (dry_run && reach_host(n, t, text, sizeof(text)) == HOST_SILENT)
		(void)err_reason(&m->obstacle, REASON_NODE_UNREACHABLE, -EHOSTUNREACH, "%s", text);
	tracked_comm(t, m->comm);
	(void)snprintf(m->from, sizeof(m->from), "%s", tracked_place(n, t));
	req->gone = migrate_gone;
	req->gone_arg = m;
	if (req->more)
		m->tell = loop_add_timer(n->loop, clock_mono_ns() + TELL_NS, migrate_tell, m);
	if (!move_start(n, t, to, dry_run, MOVE_BY_HAND, migrate_done, m, &e)) {
		struct move_result r = {.err = e};

		migrate_done(n, m, &r);
	}
}

void method_checkpoint(struct request *req)
{
	struct tracked *t;
	int64_t pid;

	if (req_int(req, "pid", true, 1, INT32_MAX, &pid) == 0 && (t = method_target(req, (pid_t)pid)))
		safety_order(t, req);
}

/* ---- Why ---------------------------------------------------------------------------------------------------- */

struct why {
	struct node *node;
	struct request *req;
	pid_t pid;
};

static void why_gone(struct request *req, void *arg)
{
	((struct why *)arg)->req = nullptr;
	req_reply(req, nullptr);
}

/* What the policy has against moving it by itself from here. */
static void why_policy(const struct node *n, const struct policy_id *id, json_t *list)
{
	struct policy_reason reasons[WHY_MAX];
	char text[ERR_TEXT_MAX], figures[ERR_TEXT_MAX - 80];
	int i, k = policy_why(n->policy, id, reasons, WHY_MAX);
	struct policy_node_view v;

	for (i = 0; i < k && i < WHY_MAX; i++) {
		const struct policy_why_info *info = policy_why_info(reasons[i].why);

		if (!info || reasons[i].why == POLICY_WHY_CONFINED || reasons[i].why == POLICY_WHY_PINNED ||
		    reasons[i].why == POLICY_WHY_IO_BOUND ||
		    (policy_node_find(n->policy, reasons[i].node, &v) && v.left)) /* who has gone is nobody's matter */
			continue;
		explain_why(n, &reasons[i], figures, sizeof(figures));
		(void)snprintf(text, sizeof(text), "%s%s%s", reasons[i].node, reasons[i].node[0] ? ": " : "", figures);
		(void)json_array_append_new(list, json_refusal(policy_reason_number(reasons[i].why), text));
	}
}

static void why_answer(struct node *n, struct request *req, struct tracked *t, json_t *reasons)
{
	const char *call = t->last_home_reason == REASON_CALL_HOME ? t->call_counts.last_home : "";
	char text[ERR_TEXT_MAX], comm[16];
	json_t *channels = t->shepherd && t->host[0] && req_may_kill(req, t->ruid, t->suid) ? t->shepherd->channels
											    : nullptr;
	struct policy_id id;
	bool movable = true;
	const json_t *one;
	json_t *reply;
	unsigned waits;
	size_t i;

	json_array_foreach(reasons, i, one) if (!strcmp(json_string_value(json_object_get(one, "kind")), "confine"))
	    movable = false;
	if (reach_host(n, t, text, sizeof(text)) != HOST_ANSWERS)
		(void)json_array_append_new(reasons, json_refusal(REASON_NODE_UNREACHABLE, text));
	if (tracked_on_disk(t))
		(void)json_array_append_new(reasons, json_refusal(explain_frozen(t, text, sizeof(text)), text));
	if (explain_awaits_home(t, text, sizeof(text)))
		(void)json_array_append_new(reasons, json_refusal(REASON_WAITS_MEMORY, text));
	if (t->treat == TREAT_ALONE || t->treat == TREAT_IO)
		(void)json_array_append_new(
		    reasons, json_refusal(t->treat == TREAT_IO ? REASON_IO_BOUND : REASON_PINNED, nullptr));
	if (!t->host[0] && program_must_stay(n, t->comm))
		(void)json_array_append_new(reasons, json_refusal(REASON_PROGRAM, nullptr));
	if (!t->family)
		(void)json_array_append_new(reasons, json_refusal(automatic_reason(n, t), nullptr));
	if (explain_is_too_wide(n, t))
		(void)json_array_append_new(reasons, json_refusal(REASON_MANY_THREADS, nullptr));
	policy_process_id(n, t, &id);
	waits = start_queue_why(t, text, sizeof(text));
	if (waits)
		(void)json_array_append_new(reasons, json_refusal(waits, text));
	else if (!t->host[0]) /* else its host decides */
		why_policy(n, &id, reasons);
	tracked_comm(t, comm);
	reply = json_pack(
	    "{s:i, s:o, s:s, s:s, s:s, s:b, s:o, s:s, s:s*, s:o, s:o, s:O*}", "pid", t->pid, "comm", json_text(comm),
	    "home", n->name, "node", tracked_place(n, t), "state", t->move ? "moving" : row_place_state(t), "movable",
	    movable, "reasons", reasons, "last_home_reason", reason_word(t->last_home_reason), "last_home_call",
	    *call ? call : nullptr, "calls", call_counts_json(t), "usage", row_usage(n, t), "channels", channels);
	safety_json(t, reply);
	spilling_json(t, reply);
	req_reply(req, reply);
}

/* A shepherd has looked at it: its refusals are the facts of the process. */
static void why_looked(struct node *n, void *arg, const struct move_result *r)
{
	struct why *w = arg;
	struct request *req = w->req;
	struct tracked *t = tracked_find(n, w->pid);

	free(w);
	if (!req)
		return;
	req->gone = nullptr;
	if (!t) {
		req_refuse(req, REASON_NO_SUCH_PROCESS, "the process has ended");
		return;
	}
	why_answer(n, req, t, refusals_of(r));
}

static void why_guest_reasons(struct node *n, const struct helper *h, json_t *reasons)
{
	struct policy_id id = {.pid = h->pid};
	char text[ERR_TEXT_MAX];

	(void)snprintf(text, sizeof(text), "it is a guest of %s here: ask there, by godwit why %lld", h->home,
		       (long long)h->pid);
	(void)json_array_append_new(reasons, json_refusal(REASON_GUEST, text));
	(void)snprintf(id.home, sizeof(id.home), "%s", h->home);
	why_policy(n, &id, reasons);
}

/* A guest has the process id of its home, as in the list of processes; failing that, the one that top shows here. Of a
 * process of this node with the same number nobody speaks unless Godwit cares for it. True: req was answered. */
static bool why_guest(struct request *req, int64_t pid)
{
	struct node *n = req->data;
	const struct tracked *t = tracked_find(n, (pid_t)pid);
	const struct helper *h, *first = nullptr;
	struct proc_stat st;
	json_t *reasons;

	/* One that has ended is tracked until the next sample. */
	if (t && (t->family || t->shepherd || t->move || t->moves || t->treat != TREAT_AUTO) &&
	    proc_read_stat(t->pid, &st) == 0)
		return false;
	reasons = json_array();
	for (h = n->helpers; h; h = h->next) {
		if (!h->greeted || h->kind != HELPER_AGENT || !h->arrived_ns || h->pid != pid)
			continue;
		first = first ? first : h;
		why_guest_reasons(n, h, reasons);
	}
	if (!first && (first = helper_find_guest_here(n, (pid_t)pid)))
		why_guest_reasons(n, first, reasons);
	if (!first) {
		json_decref(reasons);
		return false;
	}
	req_reply(req, json_pack("{s:I, s:o, s:s, s:s, s:s, s:b, s:o, s:s, s:o, s:n}", "pid", (json_int_t)pid, "comm",
				 json_text(first->comm), "home", first->home, "node", n->name, "state", "guest",
				 "movable", 1, "reasons", reasons, "last_home_reason", reason_word(REASON_NONE),
				 "calls", json_array(), "usage"));
	return true;
}

void method_why(struct request *req)
{
	struct node *n = req->data;
	struct err e = {0};
	struct tracked *t;
	struct why *w;
	int64_t pid;

	if (req_int(req, "pid", true, 1, INT32_MAX, &pid) < 0 || why_guest(req, pid))
		return;
	if (dry_run_is_under_way(tracked_find(n, (pid_t)pid)) && request_put_off(req, method_why))
		return;
	t = tracked_get(n, (pid_t)pid, &e);
	if (!t) {
		req_refuse_err(req, &e);
		return;
	}
	w = t->host[0] || t->move || !launcher_there(n) || !req_may_kill(req, t->ruid, t->suid) ? nullptr
												: calloc(1, sizeof(*w));
	if (w) {
		*w = (struct why){.node = n, .req = req, .pid = t->pid};
		req->gone = why_gone;
		req->gone_arg = w;
		/* A look at the process alone: to this node itself, which a dry run takes as "anywhere". */
		if (move_start(n, t, n->name, true, MOVE_BY_HAND, why_looked, w, &e))
			return;
		req->gone = nullptr;
		free(w);
	}
	json_t *reasons = json_array();

	if (reason_kind(e.reason) == REASON_KIND_confine)
		(void)json_array_append_new(reasons, json_refusal(e.reason, e.text));
	else if (tracked_confined(t))
		(void)json_array_append_new(reasons, json_refusal(tracked_confined(t), nullptr));
	why_answer(n, req, t, reasons);
}

/* ---- Trace -------------------------------------------------------------------------------------------------- */

void method_trace(struct request *req)
{
	struct err e = {0};
	struct tracked *t;
	bool all = false;
	int64_t pid;

	if (req_int(req, "pid", true, 1, INT32_MAX, &pid) < 0 || req_bool(req, "all", false, &all) < 0)
		return;
	t = method_target(req, (pid_t)pid);
	if (!t)
		return;
	if (!t->shepherd)
		req_refuse(req, REASON_ALREADY_THERE, "process %lld is at home, where it runs untouched",
			   (long long)pid);
	else if (helper_trace(t->shepherd, req, all, &e) < 0)
		req_refuse_err(req, &e);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Methods about processes that move nothing: Where, Register, Auto, Pin, Treat.
 * Must not: start a move.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <stdlib.h>
#include "base/file.h"
#include "node/core/config.h"
#include "node/report/lifecycle.h"
#include "methods.h"
#include "node/move/moves.h"
#include "node/core/node.h"
#include "node/balance/start_queue.h"
#include "node/core/planner.h"
#include "node/process/processes.h"
#include "node/core/users.h"
#include "node/process/sample.h"
#include "node/report/accounts.h"
#include "node/report/rows.h"

void method_where(struct request *req)
{
	struct node *n = req->data;
	const struct tracked *t;
	struct proc_stat st;
	struct err e = {0};
	int64_t pid;

	if (req_int(req, "pid", true, 1, INT32_MAX, &pid) < 0)
		return;
	t = tracked_find(n, (pid_t)pid);
	if (process_read_named(n, (pid_t)pid, &st, &e) < 0) {
		req_refuse(req, e.reason, "%s", e.text);
		return;
	}
	if (t && t->start_time != st.start_time)
		t = nullptr;
	req_reply(req, json_pack("{s:I, s:s, s:s, s:s}", "pid", (json_int_t)pid, "home", n->name, "node",
				 t ? tracked_place(n, t) : n->name, "state",
				 t && t->move && !move_is_dry_run(t) ? "moving"
				 : t                                 ? row_place_state(t)
								     : "home"));
}

/* The process, if the caller may move it; otherwise req has been answered. */
struct tracked *method_target(struct request *req, pid_t pid)
{
	struct node *n = req->data;
	struct err e = {0};
	int64_t start = 0;
	uid_t uids[4];
	gid_t gids[4];

	if (req_int(req, "start", false, 0, INT64_MAX, &start) < 0)
		return nullptr;
	/* Rights as they are now, not as they were when the process became known: it may have changed its user. */
	if (proc_read_uids(pid, uids, gids) < 0) {
		req_refuse(req, REASON_NO_SUCH_PROCESS, "there is no process %d on this node%s", pid,
			   sampler_hides(n->sampler));
		return nullptr;
	}
	if (!req_may_kill(req, uids[0], uids[2])) {
		req_refuse(req, REASON_NOT_PERMITTED, "process %d belongs to another user", pid);
		return nullptr;
	}
	struct tracked *t = tracked_get(n, pid, &e);

	if (!t) {
		req_refuse_err(req, &e);
		return nullptr;
	}
	if (start && t->start_time != (uint64_t)start) {
		req_refuse(req, REASON_NO_SUCH_PROCESS, "the process has ended; %d is another one now", pid);
		return nullptr;
	}
	t->ruid = uids[0];
	t->suid = uids[2];
	return t;
}

static int req_treat(struct request *req, const char *name, bool needed, enum process_treat *ret)
{
	const char *word = nullptr;
	int r = req_string(req, name, needed, NODE_NAME_MAX, &word);

	if (r < 0 || !word)
		return r;
	r = treat_find(word, ret);
	if (r < 0)
		req_invalid(req, name);
	return r;
}

/* The host hears of it with the next sample. */
static void set_treat(struct request *req, pid_t pid, enum process_treat treat, bool only_unpin)
{
	struct node *n = req->data;
	struct tracked *t = method_target(req, pid);

	if (!t)
		return;
	family_find(t); /* or it would inherit its parent's treatment afterwards */
	if (!only_unpin || t->treat == TREAT_ALONE)
		t->treat = treat;
	families_save_soon(n);
	measure_report(t);
	req_reply(req, nullptr);
}

void method_treat(struct request *req)
{
	enum process_treat treat = TREAT_AUTO;
	int64_t pid = req->pid;

	if (req_int(req, "pid", false, 1, INT32_MAX, &pid) == 0 && req_treat(req, "as", true, &treat) == 0)
		set_treat(req, (pid_t)pid, treat, false);
}

/* What Register is told about waiting. */
struct waiting {
	bool wait, now;
	int64_t memory, cpus, since_us, input_pipe, output_pipe;
	const char *directory;
};

static int req_waiting(struct request *req, struct waiting *ret)
{
	return req_bool(req, "wait", false, &ret->wait) < 0 || req_bool(req, "now", false, &ret->now) < 0 ||
		       req_int(req, "memory", false, 1, 1LL << 53, &ret->memory) < 0 ||
		       req_int(req, "cpus", false, 1, 1000000, &ret->cpus) < 0 ||
		       req_int(req, "input_pipe", false, 0, INT64_MAX, &ret->input_pipe) < 0 ||
		       req_int(req, "output_pipe", false, 0, INT64_MAX, &ret->output_pipe) < 0 ||
		       req_string(req, "directory", false, CONTROL_REQUEST_MAX, &ret->directory) < 0 ||
		       req_int(req, "since_us", false, 0, 1LL << 53, &ret->since_us) < 0
		   ? -EINVAL
		   : 0;
}

static int req_protection(struct request *req, struct protection *ret)
{
	const json_t *outputs = json_object_get(req->params, "outputs");
	bool repeat = false, spill = false;
	int64_t percent = -1;

	if (req_int(req, "checkpoints", false, 0, CHECKPOINT_PERCENT_MAX, &percent) < 0 ||
	    req_bool(req, "repeat_output", false, &repeat) < 0 || req_bool(req, "spill", false, &spill) < 0)
		return -EINVAL;
	*ret = (struct protection){percent >= 0, percent >= 0 ? (uint8_t)percent : 0,
				   (repeat ? RUN_REPEAT_OUTPUT : 0) | (spill ? RUN_SPILL : 0)};
	if (outputs && !json_is_null(outputs) && json_array_size(outputs) != ARRAY_SIZE(ret->outputs)) {
		req_invalid(req, "outputs");
		return -EINVAL;
	}
	protection_set_outputs(ret, outputs);
	return 0;
}

/* A job that asks again keeps its place, and the job that has started it. */
static struct policy_job describe_job(struct tracked *t, const char *node, const char *command, struct waiting w)
{
	struct policy_job job = {.wait = w.wait || w.memory || w.cpus ? POLICY_WAIT_ROOM : POLICY_WAIT_TURN,
				 .since_ns = t->request.since_ns,
				 .bytes = (uint64_t)w.memory,
				 .cpus_milli = (uint32_t)w.cpus * 1000,
				 .stays = !*node,
				 .input_pipe = (uint64_t)w.input_pipe,
				 .output_pipe = (uint64_t)w.output_pipe};

	if (w.now)
		job.wait = POLICY_WAIT_NEVER;
	if (!job.since_ns)
		job.since_ns = w.since_us ? (uint64_t)w.since_us * NSEC_PER_USEC : clock_mono_ns();
	job.outer = t->request.outer ? t->request.outer : family_above(t);
	if (strcmp(node, "best") != 0)
		(void)snprintf(job.target, sizeof(job.target), "%s", node);
	measure_job_keys(t->ruid, w.directory ? w.directory : "", command, job.keys);
	return job;
}

void method_register(struct request *req)
{
	struct node *n = req->data;
	int64_t pid = req->pid;
	const char *node = nullptr;
	enum process_treat treat = TREAT_AUTO;
	const char *command = "", *wish;
	bool pin = false, home = false, report = false;
	int64_t patience = 0, retry_of = 0;
	struct waiting waiting = {0};
	char roomiest[NODE_NAME_MAX + 1];
	struct protection protection;
	struct tracked *t;

	if (req_int(req, "pid", false, 1, INT32_MAX, &pid) < 0 || req_bool(req, "pin", false, &pin) < 0 ||
	    req_bool(req, "home", false, &home) < 0 || req_string(req, "node", false, NODE_NAME_MAX, &node) < 0 ||
	    req_string(req, "command", false, CONTROL_REQUEST_MAX, &command) < 0 ||
	    req_int(req, "patience", false, PATIENCE_MIN, PATIENCE_MAX, &patience) < 0 ||
	    req_int(req, "retry_of", false, 1, INT32_MAX, &retry_of) < 0 ||
	    req_treat(req, "treat", false, &treat) < 0 || req_bool(req, "report", false, &report) < 0 ||
	    req_waiting(req, &waiting) < 0 || req_protection(req, &protection) < 0)
		return;
	if (pin)
		treat = TREAT_ALONE;
	if (node && strcmp(node, "best") != 0 && strcmp(node, "home") != 0 && strcmp(node, n->name) != 0 &&
	    !policy_node_find(n->policy, node, &(struct policy_node_view){0})) {
		req_refuse(req, REASON_NO_SUCH_NODE, "no node named %s is known", node);
		return;
	}
	if (!waiting.now && (waiting.wait || waiting.memory || waiting.cpus) && req_join_queue(req) < 0)
		return;
	t = method_target(req, (pid_t)pid);
	if (!t)
		return;
	wish = home ? "" : node ? node : treat == TREAT_ALONE || treat == TREAT_IO ? "" : "best";
	if (!strcmp(wish, "home") || !strcmp(wish, n->name) || !n->keys)
		wish = "";
	if ((protection.options & RUN_SPILL) && (!n->keys || !strcmp(wish, "best"))) {
		if (!policy_spill_host(n->policy, "", roomiest)) {
			req_refuse(req, REASON_NODE_FULL, "only a guest can spill, and no other node takes one");
			return;
		}
		wish = roomiest;
	}
	if (protection.options & RUN_SPILL) /* no size is a reason to wait */
		waiting = (struct waiting){.now = true};
	t->request = describe_job(t, wish, command, waiting);
	families_register(t, treat);
	t->patience = (uint32_t)patience;
	t->protection = protection;
	lifecycle_begun(t, command, (pid_t)retry_of);
	if (report && lifecycle_history(n)) {
		accounts_open(t);
		family_take_leader(t);
	}
	start_queue_ask(req, t);
}

/* godwit-files tells how much a thread has read of another node's files. */
void method_reads(struct request *req)
{
	struct policy_event ev = {.type = POLICY_EV_READS, .now_ns = clock_mono_ns()};
	int64_t thread = 0, bytes = 0, opens = 0;
	const char *node = nullptr;
	struct tracked *t;
	char pid[16] = "";

	if (req_int(req, "pid", true, 1, INT32_MAX, &thread) < 0 ||
	    req_string(req, "node", true, NODE_NAME_MAX, &node) < 0 ||
	    req_int(req, "bytes", true, 0, INT32_MAX, &bytes) < 0 ||
	    req_int(req, "opens", true, 0, INT32_MAX, &opens) < 0)
		return;
	(void)!proc_read_status((pid_t)thread, "Tgid", pid, sizeof(pid));
	t = tracked_find(req->data, (pid_t)strtol(pid, nullptr, 10));
	ev.reads = (struct policy_remote_reads){
	    .pid = t ? t->pid : 0, .bytes = (uint64_t)bytes, .opens = (uint64_t)opens};
	(void)snprintf(ev.reads.node, sizeof(ev.reads.node), "%s", node);
	if (t && policy_event(t->node, &ev, nullptr) == 0)
		measure_ask_counts(t);
	req_reply(req, json_object());
}

void method_auto(struct request *req)
{
	struct node *n = req->data;
	struct automatic_state state;
	const char *set = nullptr;
	int r;

	if (req_string(req, "set", false, NODE_NAME_MAX, &set) < 0 || user_puts_off(req, method_auto))
		return;
	if (set && strcmp(set, "on") != 0 && strcmp(set, "off") != 0 && strcmp(set, "default") != 0) {
		req_invalid(req, "set");
		return;
	}
	r = set ? automatic_choose(n, req->uid,
				   (struct automatic_state){!strcmp(set, "on"), strcmp(set, "default") != 0})
		: 0;
	if (r < 0) {
		req_refuse(req, REASON_INTERNAL, "the choice cannot be stored in %s: %s", n->cfg.state_dir,
			   strerror(-r));
		return;
	}
	state = automatic_state_of(n, req->uid);
	req_reply(req, json_pack("{s:s, s:b, s:b}", "node", n->name, "on", state.on, "chosen", state.chosen));
}

void method_pin(struct request *req)
{
	bool pinned = false;
	int64_t pid;

	if (req_int(req, "pid", true, 1, INT32_MAX, &pid) == 0 && req_bool(req, "pinned", true, &pinned) == 0)
		set_treat(req, (pid_t)pid, pinned ? TREAT_ALONE : TREAT_AUTO, !pinned);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See start_queue.h. The waiting processes are all the state that outlasts a daemon: each asks the next one again.
 * Promise: a job that waits hears from the daemon regularly. Must not: decide when a job starts (policy/queue.c).
 */
#include "start_queue.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "base/file.h"
#include "base/say.h"
#include "node/cluster/peers.h"
#include "node/core/json.h"
#include "node/core/node.h"
#include "node/core/planner.h"
#include "node/process/processes.h"
#include "node/process/sample.h"

constexpr uint64_t ANSWER_NS = NSEC_PER_SEC; /* Then a caller hears why it waits, or is told to ask again. */
constexpr uint64_t NOTICE_NS = 20 * NSEC_PER_SEC;

struct turn {
	struct turn *next, **link;
	struct request *req;
	struct tracked *t; /* It outlives the turn, by start_queue_forget(). */
	uint64_t due_ns; /* of the next notice */
	bool is_stopped;
};

static int say_memory(const struct policy_job_status *s, char *buf, size_t cap)
{
	static const char *const before[] = {
	    [POLICY_SIZE_GUESSED] = "about ", [POLICY_SIZE_LEARNT] = "about ", [POLICY_SIZE_DECLARED] = ""};
	static const char *const after[] = {[POLICY_SIZE_GUESSED] = ", as similar jobs took",
					    [POLICY_SIZE_LEARNT] = ", as it took before",
					    [POLICY_SIZE_DECLARED] = ""};

	if (s->likely_bytes < s->bytes)
		return snprintf(
		    buf, cap,
		    "its size is not certain: it waits until %s are free, or the jobs before it have shown theirs",
		    say_bytes(s->bytes).s);
	return snprintf(buf, cap, "it waits until %s has %s%s for it%s%s", s->paused ? "its home" : "a node",
			before[s->source], say_bytes(s->bytes).s, after[s->source],
			s->is_hopeless ? "; no node that takes it at present would have that when other jobs end" : "");
}

unsigned start_queue_why(const struct tracked *t, char *buf, size_t cap)
{
	struct policy_job_status s;
	size_t n;

	if (!(t->turn || t->is_paused) || !policy_job_waits(t->node->policy, t->family, &s))
		return REASON_NONE;
	n = (size_t)snprintf(buf, cap, "%s",
			     s.paused ? "it cannot use the room that was reserved for it, and is paused; " : "");
	if (s.why == POLICY_WHY_WAITS_MEMORY && s.bytes)
		n += (size_t)say_memory(&s, buf + n, cap - n);
	else if (s.why == POLICY_WHY_WAITS_CPU && s.cpus_milli > 1000)
		n += (size_t)snprintf(buf + n, cap - n, "it waits until a node has %s free processors",
				      say_milli(s.cpus_milli).s);
	else
		n += (size_t)snprintf(buf + n, cap - n, "%s", policy_why_info(s.why)->sentence);
	if (s.ahead && n < cap)
		(void)snprintf(buf + n, cap - n, "; %s job%s ahead of it", say_count(s.ahead).s,
			       s.ahead > 1 ? "s are" : " is");
	return policy_reason_number(s.why);
}

/* ---- answers --------------------------------------------------------------------------------------------------- */

/* What is known already is said at once, as the program may be short or have no terminal. The move is still tried. */
static json_t *warning_for(const struct tracked *t)
{
	const struct peer *p = t->request.target[0] ? peer_find(t->node, t->request.target) : nullptr;

	return p && reach_none(p) ? json_sprintf("%s cannot be reached (see godwit nodes)", p->name) : nullptr;
}

static json_t *reply_for(const struct tracked *t, bool again)
{
	const struct policy_job *job = &t->request;
	const char *node = job->stays ? t->node->name : job->target;
	struct policy_job_status s = {0};
	char why[ERR_TEXT_MAX] = "";
	bool waits = again && job->wait == POLICY_WAIT_ROOM && start_queue_why(t, why, sizeof(why));

	(void)policy_job_waits(t->node->policy, t->pid, &s);
	return json_pack("{s:i, s:s, s:b, s:I, s:o*, s:s*, s:o*}", "pid", t->pid, "node", *node ? node : "best",
			 "again", again, "mark", (json_int_t)family_mark_of(t), "warning", warning_for(t), "waits",
			 waits ? why : nullptr, "own_ahead", waits ? json_integer(s.own_ahead) : nullptr);
}

static void mark_queued(const struct tracked *t, bool is_queued)
{
	struct sample_proc *p = sampler_find(t->node->sampler, t->pid);

	if (p)
		p->queued = is_queued;
}

/* Returns the turn's request, which is yet to be answered. */
static struct request *end_turn(struct turn *q)
{
	struct request *req = q->req;

	*q->link = q->next;
	if (q->next)
		q->next->link = q->link;
	mark_queued(q->t, false);
	req->gone = nullptr;
	q->t->turn = nullptr;
	free(q);
	return req;
}

static void let_start(struct turn *q)
{
	struct tracked *t = q->t;
	json_t *reply = reply_for(t, false);

	t->was_warned = json_object_get(reply, "warning");
	t->request.since_ns = 0;
	req_reply(end_turn(q), reply);
	measure_started(t);
}

static void put_off(struct turn *q)
{
	json_t *reply = reply_for(q->t, true);

	policy_process_gone(q->t);
	req_reply(end_turn(q), reply);
}

static void report_stop(struct turn *q, bool is_stopped)
{
	struct policy_event ev = {.type = POLICY_EV_TASK, .now_ns = clock_mono_ns()};

	ev.task = (struct policy_task){
	    .pid = q->t->pid, .job = q->t->pid, .flags = is_stopped ? POLICY_TASK_STOPPED : 0};
	if (is_stopped != q->is_stopped)
		(void)policy_event(q->t->node, &ev, nullptr);
	q->is_stopped = is_stopped;
}

static bool is_stopped_now(const struct tracked *t)
{
	struct proc_stat st;

	return proc_read_stat(t->pid, &st) == 0 && st.state == 'T';
}

/* The planner may not have heard yet that the job is stopped. The job then keeps its place. */
void start_queue_start(struct node *n, pid_t pid)
{
	struct tracked *t = tracked_find(n, pid);

	if (!t || !t->turn)
		return;
	if (t->request.wait == POLICY_WAIT_ROOM && is_stopped_now(t) && policy_register(t, t->request.wait) == 0) {
		t->turn->is_stopped = false;
		report_stop(t->turn, true);
		return;
	}
	if (t->request.bytes || t->request.cpus_milli)
		families_save_soon(n);
	let_start(t->turn);
}

void start_queue_refuse(struct node *n, const struct policy_action *a)
{
	struct tracked *t = tracked_find(n, (pid_t)a->job.pid);
	const char *which = t && !t->request.stays && n->peers ? "the largest node" : "this node";
	uint64_t has = (uint64_t)a->job.value;
	struct policy_job job;

	if (!t || !t->turn)
		return;
	job = t->request;
	t->request = (struct policy_job){0};
	if (a->job.why == POLICY_WHY_TOO_LARGE)
		req_refuse(end_turn(t->turn), REASON_NODE_FULL, "a job of %s fits nowhere: %s can give it %s",
			   say_bytes(job.bytes).s, which, say_bytes(has).s);
	else if (a->job.why == POLICY_WHY_TOO_WIDE)
		req_refuse(end_turn(t->turn), REASON_NODE_FULL, "a job for %s processors fits nowhere: %s%s has %s",
			   say_milli(job.cpus_milli).s, which, job.bytes ? " with enough memory" : "",
			   say_milli(has).s);
	else
		req_refuse(
		    end_turn(t->turn), REASON_NODE_FULL,
		    "a job of %s cannot start: no node that would take it has more than %s to spare, and no job's "
		    "end would change that. Free some memory, or start it with --now",
		    say_bytes(job.bytes).s, say_bytes(has).s);
}

bool start_queue_has_jobs(const struct node *n)
{
	return n->turns;
}

void start_queue_second(struct node *n)
{
	uint64_t now = clock_mono_ns();

	for (struct turn *q = n->turns, *next; q; q = next) {
		const struct sample_proc *p = sampler_find(n->sampler, q->t->pid);

		next = q->next;
		mark_queued(q->t, true);
		if (q->is_stopped || (p && p->state == 'T'))
			report_stop(q, is_stopped_now(q->t));
		if (now < q->due_ns)
			continue;
		if (q->t->request.wait != POLICY_WAIT_ROOM || !q->req->more) {
			put_off(q);
		} else {
			q->due_ns = now + NOTICE_NS;
			req_continue(q->req, reply_for(q->t, true));
		}
	}
}

/* ---- coming and going ------------------------------------------------------------------------------------------ */

static void on_client_gone(struct request *req, void *turn)
{
	struct turn *q = turn;

	q->t->request = (struct policy_job){0};
	policy_process_gone(q->t);
	req_reply(end_turn(q), nullptr);
}

void start_queue_ask(struct request *req, struct tracked *t)
{
	struct turn *q = calloc(1, sizeof(*q));
	struct node *n = t->node;

	start_queue_forget(t);
	if (!q || policy_register(t, t->request.wait) < 0) {
		free(q);
		req_refuse(req, REASON_NODE_FULL,
			   "this node has as many jobs as it can take; try again when some have ended");
		return;
	}
	*q = (struct turn){n->turns, &n->turns, req, t, clock_mono_ns() + ANSWER_NS};
	if (q->next)
		q->next->link = &q->next;
	n->turns = t->turn = q;
	req->gone = on_client_gone;
	req->gone_arg = q;
}

void start_queue_forget(struct tracked *t)
{
	if (t->turn)
		put_off(t->turn);
}

void start_queue_free(struct node *n)
{
	while (n->turns) {
		struct policy_job *job = &n->turns->t->request;

		job->stays |= job->wait != POLICY_WAIT_ROOM;
		(job->wait == POLICY_WAIT_ROOM ? put_off : let_start)(n->turns);
	}
}

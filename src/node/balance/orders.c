/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See orders.h. Promise: the planner hears once how each move has ended. Must not: refuse or change an order. */
#include "orders.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "base/log.h"
#include "node/core/node.h"
#include "node/core/planner.h"
#include "node/process/helpers.h"
#include "node/move/moves.h"
#include "node/move/pause.h"
#include "node/process/processes.h"
#include "node/process/tty_notice.h"

static const enum move_cause cause_of[] = {
    [POLICY_BALANCE] = MOVE_BALANCE,   [POLICY_GO_HOME] = MOVE_BALANCE, [POLICY_MEMORY] = MOVE_MUST,
    [POLICY_EXPEL] = MOVE_MUST,        [POLICY_LAUNCH] = MOVE_PLACED,   [POLICY_NAMED] = MOVE_WISHED,
    [POLICY_ROOM] = MOVE_TO_ROOM,      [POLICY_UNDO] = MOVE_BALANCE,    [POLICY_DATA] = MOVE_DATA,
    [POLICY_STAND_IN] = MOVE_STAND_IN, [POLICY_STREAMS] = MOVE_STREAMS, [POLICY_FREEZE] = MOVE_FREEZE,
    [POLICY_THAW] = MOVE_THAW,         [POLICY_LIMIT] = MOVE_GREW,      [POLICY_LET_GO] = MOVE_LET_GO,
};

static_assert(ARRAY_SIZE(cause_of) == POLICY_MOTIVE__MAX, "each motive has a cause");

struct order {
	struct policy_action action;
	uint64_t since_ns;
	bool leaves_home;
};

/* The process has executed a program, or a call has brought it home, while the move was being prepared. */
static bool is_transient(const struct err *e)
{
	return e->code == -EAGAIN || e->reason == REASON_EXEC || e->reason == REASON_BUSY;
}

/* A process that cannot move is not examined again for 2, 4, 8 and finally 512 seconds. */
static void note_result(struct tracked *t, const struct move_result *r)
{
	if (!r->err.code) {
		t->failures = 0;
	} else if (!r->target_fault && !is_transient(&r->err) && r->err.reason != REASON_NODE_FULL) {
		t->not_before_ns = clock_mono_ns() + ((2 * NSEC_PER_SEC) << MIN(t->failures, 8));
		t->failures++;
		t->confined = reason_kind(r->err.reason) == REASON_KIND_confine ? r->err.reason : 0;
	}
}

/* A user who has named a node wants to know that it cannot be had. */
static void tell_failure(struct tracked *t, const struct policy_action *a, const struct err *e)
{
	if (a->move.motive == POLICY_LAUNCH || a->move.motive == POLICY_NAMED || a->move.motive == POLICY_ROOM)
		log_some(LOG_INFO_, "%d (%s) starts at home: %s", t->pid, t->comm, e->text);
	if (a->move.motive == POLICY_LIMIT)
		log_some(LOG_INFO_, "process %d (%s) stays on %s: %s", t->pid, t->comm, t->host, e->text);
	if (a->move.motive == POLICY_NAMED && !t->was_warned)
		tty_notice_line(t, "%s runs here, not on %s: %s", t->comm, a->move.to, e->text);
}

static void report_time(struct node *n, const struct order *o, const struct move_result *r)
{
	struct policy_event ev = {.type = POLICY_EV_MOVE_TIME, .now_ns = clock_mono_ns()};

	memcpy(ev.move_time.name, o->action.move.to, sizeof(ev.move_time.name));
	ev.move_time.us = (ev.now_ns - o->since_ns) / NSEC_PER_USEC;
	ev.move_time.bytes = r->bytes;
	(void)policy_event(n, &ev, nullptr);
}

static void report_end(struct node *n, const struct order *o, const struct move_result *r)
{
	const struct policy_action *a = &o->action;
	struct tracked *t = tracked_find(n, (pid_t)a->move.id.pid);
	struct policy_move m = {.id = a->move.id,
				.ok = !r->err.code,
				.target_fault = r->target_fault,
				.is_transient = is_transient(&r->err) && !r->target_fault,
				.reason = r->err.reason};

	if (t) {
		note_result(t, r);
		measure_report(t);
	}
	if (t && r->err.code)
		tell_failure(t, a, &r->err);
	if (!r->err.code && o->leaves_home && a->move.to[0])
		report_time(n, o, r);
	memcpy(m.to, a->move.to, sizeof(m.to));
	policy_move_done(n, &m);
}

static void on_moved(struct node *n, void *order, const struct move_result *r)
{
	report_end(n, order, r);
	free(order);
}

void orders_move(struct node *n, const struct policy_action *a)
{
	struct tracked *t = tracked_find(n, (pid_t)a->move.id.pid);
	const char *to = a->move.motive == POLICY_FREEZE ? HOST_DISK : a->move.to;
	struct order now = {*a, clock_mono_ns(), t && !t->host[0]}, *o = malloc(sizeof(*o));
	struct move_result r = {0};

	if (o)
		*o = now;
	if (!t || t->start_time != a->move.id.start_time) {
		(void)err_reason(&r.err, REASON_NO_SUCH_PROCESS, -ESRCH, "the process has ended");
	} else if (!o) {
		(void)err_set(&r.err, -ENOMEM, "out of memory");
	} else {
		t->offer_milli = a->move.offer_milli;
		if (a->move.motive == POLICY_LIMIT && t->shepherd && !t->homecoming.refused)
			log_info("process %d (%s) comes home: with its %llu MiB, its job has more memory than it may",
				 t->pid, t->comm, (unsigned long long)t->shepherd->rss >> 20);
		if (a->move.motive == POLICY_NAMED) /* That an earlier program stayed here is not the last word. */
			free(take_ptr(t->say));
		if (move_start(n, t, to, false, cause_of[a->move.motive], on_moved, o, &r.err))
			return;
		if (a->move.motive == POLICY_NAMED || a->move.motive == POLICY_LAUNCH)
			t->node->hooks->move_refused(t, to, &r.err);
		r.target_fault = reason_kind(r.err.reason) == REASON_KIND_node && to[0];
	}
	free(o);
	report_end(n, &now, &r);
}

void orders_pause(struct node *n, const struct policy_action *a)
{
	struct tracked *t = tracked_find(n, (pid_t)a->job.pid);

	if (!t)
		return;
	t->is_paused = a->job.value;
	(t->is_paused ? pause_begin : pause_end)(t);
	if (t->pid != t->family)
		return;
	families_save_soon(n);
	t->node->hooks->pause_changed(t);
	log_info("job %d (%s) %s", t->pid, t->comm, t->is_paused ? "is paused until there is room for it" : "goes on");
	if (t->is_paused)
		tty_notice_line(t, "%s (process %d) has no room on %s, and is paused until there is some.", t->comm,
				t->pid, n->name);
}

void orders_release(struct node *n, const struct policy_action *a)
{
	struct tracked *t = tracked_find(n, (pid_t)a->job.pid);

	if (t && t->automatic.is && !t->host[0] && !t->move)
		family_leave(t);
}

static void renew_pause(struct node *n, struct tracked *t, void *arg)
{
	if (t->is_paused && !t->host[0])
		pause_begin(t);
}

void orders_second(struct node *n)
{
	tracked_each(n, renew_pause, nullptr);
}

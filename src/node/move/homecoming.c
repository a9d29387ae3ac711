/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Brings a process away from a host that has to be rid of it. Hosts, a drain of this node and shepherds all come here,
 * and the planner says whether home has room and which host to try otherwise (policy/relief.c).
 * Promise: what does not fit at home is offered to every other node that has room, and else is frozen on disk. Small
 * guests, which otherwise do not ask, are told to while they would not all fit. Must not: decide what fits.
 */
#include "homecoming.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "base/log.h"
#include "node/process/helpers.h"
#include "move.h"
#include "node/core/node.h"
#include "node/core/planner.h"
#include "spilling.h"
#include "node/process/processes.h"
#include "node/process/tty_notice.h"
#include "wire/room.h"

#define NO_DISK_NS (10 * NSEC_PER_SEC) /* for which it is not tried again */

/* ---- does it fit? ------------------------------------------------------------------------------------------------ */

static int ask_planner(struct tracked *t, enum policy_return_op op, bool outgrew_job, struct policy_verdict *ret)
{
	struct policy_event ev = {.type = POLICY_EV_RETURN, .now_ns = clock_mono_ns()};
	bool leaves_pages = op >= POLICY_RETURN_ELSEWHERE && spilling_is_on(t);

	ev.ret = (struct policy_return){.op = op,
					.pid = t->pid,
					.bytes = leaves_pages ? SPILLED_IMAGE_BYTES : measure_size_away(t),
					.group = t->job.memory_group,
					.group_room = t->job.memory,
					.outgrew_group = outgrew_job,
					.is_needed = t->homecoming.is_needed};
	return policy_event(t->node, &ev, ret);
}

static void report_deputy(struct node *n, struct tracked *t, void *arg)
{
	if (t->homecoming.is_expected || t->homecoming.is_judged)
		measure_report(t);
}

/* The deputies are measured first, so that what arrives meanwhile counts twice rather than not at all. */
static int judge(struct tracked *t, enum policy_return_op op, bool outgrew_job, struct err *e)
{
	struct policy_verdict v = {0};
	uint64_t bytes = measure_size_away(t);

	if (!t->shepherd->figures_ns && !bytes)
		return err_reason(e, REASON_BUSY, -EAGAIN, "the size of process %d is not known yet", t->pid);
	t->homecoming.is_judged = true;
	tracked_each(t->node, report_deputy, nullptr);
	t->homecoming.is_judged = false;
	job_find(&t->job, t->node->name, t->pid);
	measure_ends(t->node);
	measure_memory(t->node);
	if (ask_planner(t, op, outgrew_job, &v) < 0) /* The process has ended, or is one too many for the planner. */
		return 0;
	t->homecoming.is_expected |= v.accept && op == POLICY_RETURN_RESERVE;
	if (v.accept)
		return 0;
	bytes = MAX(bytes, (uint64_t)v.threshold);
	return err_reason(e, REASON_NODE_FULL, -EBUSY, "it needs %llu MiB, but %s %s has %llu MiB to spare",
			  (unsigned long long)howmany(bytes, 1 << 20),
			  v.why == POLICY_WHY_GROUP_MEMORY ? "its job on" : "its home", t->node->name,
			  (unsigned long long)((uint64_t)v.value + bytes - (uint64_t)v.threshold) >> 20);
}

static void tell_shepherd(struct tracked *t, enum helper_room room, bool answers)
{
	struct wire_helper_room m = {.room = (uint8_t)room, .answers = answers};

	t->homecoming.refused = room != HELPER_ROOM_YES;
	if (t->shepherd) /* one that takes no message is lost, which its connection tells */
		(void)!helper_send(t->shepherd, NODE_FRAME(t->node, helper_room, &m), -1);
}

/* A move for the sake of speed needs the policy's reserve besides: move_count.c. */
bool homecoming_judges(const struct tracked *t, enum move_cause cause)
{
	bool is_judged = cause == MOVE_MUST || cause == MOVE_GREW || cause == MOVE_LET_GO || cause == MOVE_THAW ||
			 cause == MOVE_BY_HAND;

	return is_judged && t->host[0] && t->shepherd;
}

static int judge_move(struct tracked *t, enum policy_return_op op, enum move_cause cause, struct err *e)
{
	int r;

	if (!homecoming_judges(t, cause))
		return 0;
	r = judge(t, op, cause == MOVE_GREW, e);
	/* At a shutdown, the shepherd gets SIGTERM when there is no daemon to ask any more. */
	if (r == -EBUSY && !t->homecoming.refused)
		tell_shepherd(t, HELPER_ROOM_NO, false);
	if (cause != MOVE_BY_HAND)
		return r;
	if (r == -EBUSY)
		(void)err_prefix(
		    e, "the pages of process %d do not fit at home, so free memory there or name another node", t->pid);
	return r == -EBUSY ? r : 0; /* A child that was born on its host just now has no size yet. */
}

int homecoming_check(struct tracked *t, enum move_cause cause, struct err *e)
{
	return judge_move(t, POLICY_RETURN_CHECK, cause, e);
}

int homecoming_reserve(struct tracked *t, enum move_cause cause, struct err *e)
{
	return judge_move(t, POLICY_RETURN_RESERVE, cause, e);
}

void homecoming_cancel(struct tracked *t)
{
	if (t->homecoming.is_expected)
		(void)ask_planner(t, POLICY_RETURN_CANCEL, false, nullptr);
	t->homecoming.is_expected = false;
}

/* ---- another node ------------------------------------------------------------------------------------------------ */

struct search {
	pid_t pid;
	enum move_cause cause;
	enum { DISK_NO, DISK_LAST, DISK_TRIED } disk;
	struct err full; /* why it does not come home */
	bool has_tried; /* another host */
	move_fn fn;
	void *arg;
};

/* disk: why it is not frozen; "": that was not tried. */
static void note_no_place(struct tracked *t, const struct search *s, const char *disk, struct err *e)
{
	(void)err_reason(e, REASON_NODE_FULL, -EBUSY, "%.200s, and no other node %s%s%.150s", s->full.text,
			 s->has_tried || t->node->drained || t->node->leaving ? "takes it" : "has room",
			 *disk ? "; nor can it be frozen: " : "", disk);
	if (t->homecoming.told || tracked_on_disk(t))
		return;
	t->homecoming.told = true;
	log_warn("process %d (%s) stays on %s: %s", t->pid, t->comm, t->host, e->text);
	t->node->hooks->move_refused(t, t->node->name, e);
	tty_notice_line(
	    t,
	    "%s (process %d) is to leave %s, but has no place: %s. It is lost if %s shuts down or runs out of memory.",
	    t->comm, t->pid, t->host, e->text, t->host);
}

static bool lacks_disk(const struct tracked *t)
{
	return t->homecoming.no_disk_ns && clock_mono_ns() < t->homecoming.no_disk_ns + NO_DISK_NS;
}

static void on_tried(struct node *n, void *arg, const struct move_result *r);

/* False: no move was begun, and e says why. */
static bool try_next(struct tracked *t, struct search *s, struct err *e)
{
	struct policy_verdict v = {0};
	struct err refusal = {0};

	while (!t->node->drained && !t->node->leaving &&
	       ask_planner(t, s->has_tried ? POLICY_RETURN_NEXT : POLICY_RETURN_ELSEWHERE, false, &v) == 0 && v.to[0]) {
		s->has_tried = true;
		if (move_start(t->node, t, v.to, false, s->cause, on_tried, s, &refusal))
			return true;
		log_debug("process %d does not go to %s: %s", t->pid, v.to, refusal.text);
		refusal = (struct err){0};
	}
	if (s->disk == DISK_LAST && lacks_disk(t)) {
		(void)snprintf(refusal.text, sizeof(refusal.text), "%s", t->homecoming.no_disk);
	} else if (s->disk == DISK_LAST) {
		s->disk = DISK_TRIED;
		if (move_start(t->node, t, HOST_DISK, false, MOVE_FREEZE, on_tried, s, &refusal))
			return true;
	}
	note_no_place(t, s, refusal.text, e);
	return false;
}

static struct search *search_new(const struct tracked *t, bool or_disk, move_fn fn, void *arg, struct err *e)
{
	struct search *s = malloc(sizeof(*s));

	if (!s) {
		(void)err_set(e, -ENOMEM, "out of memory");
		return nullptr;
	}
	*s = (struct search){.pid = t->pid,
			     .cause = tracked_on_disk(t) ? MOVE_THAW : MOVE_MUST,
			     .disk = or_disk && !tracked_on_disk(t) ? DISK_LAST : DISK_NO,
			     .fn = fn,
			     .arg = arg};
	return s;
}

/* Home or a node has refused it for `why`. False: the search is over, and *why says what it has come to. */
static bool search_on(struct tracked *t, struct search *s, bool target_fault, struct err *why)
{
	bool by_node = target_fault || reason_kind(why->reason) == REASON_KIND_node || why->reason == REASON_EVICTED;

	if (!t || !t->host[0] || !t->shepherd || t->move)
		return false;
	if (s->disk == DISK_TRIED && (why->reason == REASON_NO_DISK || why->reason == REASON_NODE_VERSION)) {
		t->homecoming.no_disk_ns = clock_mono_ns();
		(void)snprintf(t->homecoming.no_disk, sizeof(t->homecoming.no_disk), "%.159s", why->text);
		*why = (struct err){0};
		note_no_place(t, s, t->homecoming.no_disk, why);
	}
	if (s->disk == DISK_TRIED || !(s->full.code ? by_node : why->reason == REASON_NODE_FULL))
		return false;
	if (!s->full.code)
		s->full = *why;
	*why = (struct err){0};
	return try_next(t, s, why);
}

static void on_tried(struct node *n, void *arg, const struct move_result *r)
{
	struct search *s = arg;
	struct move_result result = *r;

	if (r->err.code && search_on(tracked_find(n, s->pid), s, r->target_fault, &result.err))
		return;
	if (s->fn)
		s->fn(n, s->arg, &result);
	free(s);
}

bool homecoming_move(struct tracked *t, bool or_disk, move_fn fn, void *arg, struct err *e)
{
	struct search *s = nullptr;

	if (spilling_ends_keeper(t))
		(void)err_reason(e, REASON_BUSY, -EAGAIN, "process %d holds spilled pages, and ends instead", t->pid);
	else if (!or_disk && tracked_has_host(t) && (t->protection.options & RUN_SPILL))
		(void)err_reason(e, REASON_SPILLS, -EBUSY, "process %d spills when its host runs short", t->pid);
	else
		s = search_new(t, or_disk, fn, arg, e);
	if (!s)
		return false;
	if (move_start(t->node, t, "", false, s->cause, on_tried, s, e) || search_on(t, s, false, e))
		return true;
	free(s);
	return false;
}

/* e: why it does not come home. */
static bool move_elsewhere(struct tracked *t, move_fn fn, void *arg, struct err *e)
{
	struct search *s = search_new(t, true, fn, arg, e);

	if (!s)
		return false;
	if (search_on(t, s, false, e))
		return true;
	free(s);
	return false;
}

/* ---- shepherds --------------------------------------------------------------------------------------------------- */

void homecoming_greet(struct helper *h)
{
	struct tracked *t = tracked_find(h->node, (pid_t)h->pid);

	if (t)
		tell_shepherd(t, HELPER_ROOM_YES, false);
}

void homecoming_tell(struct tracked *t)
{
	if (!t->homecoming.awaited)
		tell_shepherd(t, judge(t, POLICY_RETURN_CHECK, false, nullptr) == 0 ? HELPER_ROOM_YES : HELPER_ROOM_NO,
			      false);
}

static bool is_ordered_home(const struct tracked *t)
{
	return t->move && t->move->home && !t->move->dry_run && t->move->state != MOVE_MEASURE;
}

void homecoming_asked(struct helper *h, const struct wire_helper_room_ask *m)
{
	struct tracked *t = tracked_find(h->node, (pid_t)h->pid);
	bool has_waited = t && t->homecoming.is_needed;
	struct err e = {0};

	if (!t || t->shepherd != h)
		return;
	h->rss = m->bytes;
	t->homecoming.is_needed = m->needed;
	if (tracked_on_disk(t)) /* it has a signal, or has gone back */
		t->frozen_until = UNTIL_ROOM;
	if (spilling_ends_keeper(t)) {
		tell_shepherd(t, HELPER_ROOM_NO, true);
		return;
	}
	if (!t->host[0] || is_ordered_home(t) || judge(t, POLICY_RETURN_RESERVE, false, &e) == 0) {
		t->homecoming.is_needed = false;
		tell_shepherd(t, HELPER_ROOM_YES, true);
		return;
	}
	if (m->needed && !has_waited) {
		tty_notice_line(t, "%s (process %d) needs its home, and waits for memory there: %s.", t->comm, t->pid,
				e.text);
		t->node->hooks->move_refused(t, t->node->name, &e);
	}
	if (!m->evicted && !(m->needed && has_waited))
		log_info("process %d (%s) stays on %s: %s", t->pid, t->comm, t->host, e.text);
	t->homecoming.awaited = m->evicted && (t->move || move_elsewhere(t, nullptr, nullptr, &e));
	tell_shepherd(t, t->homecoming.awaited ? HELPER_ROOM_WAIT : HELPER_ROOM_NO, true);
}

void homecoming_moved(struct tracked *t)
{
	t->homecoming.is_expected = t->homecoming.awaited = t->homecoming.told = t->homecoming.is_needed = false;
}

static void look_again(struct node *n, struct tracked *t, void *small_guests_fit)
{
	bool has_to_ask;

	if (!t->host[0] || !t->shepherd || t->move)
		return;
	has_to_ask = !*(bool *)small_guests_fit && t->shepherd->rss < HELPER_ROOM_SMALL_BYTES && !spilling_is_on(t);
	if (t->homecoming.awaited)
		tell_shepherd(t, HELPER_ROOM_NO, true);
	else if (has_to_ask && !t->homecoming.refused)
		tell_shepherd(t, HELPER_ROOM_NO, false);
	else if (!has_to_ask && t->homecoming.refused && judge(t, POLICY_RETURN_CHECK, false, &(struct err){0}) == 0)
		tell_shepherd(t, HELPER_ROOM_YES, false);
	t->homecoming.awaited = false;
}

void homecoming_second(struct node *n)
{
	bool small_guests_fit = !n->policy || policy_small_guests_fit(n->policy, HELPER_ROOM_SMALL_BYTES);

	tracked_each(n, look_again, &small_guests_fit);
}

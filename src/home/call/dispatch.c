/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Receives a call of the guest, and decides who makes it. Most calls go to the deputy unchanged: calls.c.
 * Promise: the calls that the host has answered earlier are carried out first. Must not: run a call that the table does
 * not permit to a guest.
 */
#include "dispatch.h"
#include "calls.h"
#include "finish.h"
#include "home/checkpoint/undo/effects.h"
#include "home/core/buffers.h"
#include "home/core/mailbox.h"
#include "home/loan/loans.h"
#include "home/memory/map.h"
#include "home/memory/shared_objects.h"
#include "home/memory/unmapped.h"
#include "home/signal/ignored_signals.h"
#include "home/signal/signals.h"
#include "home/signal/stop.h"
#include "home/task/fork.h"
#include "home/task/maxrss.h"
#include "home/task/preexec.h"
#include "home/task/threads.h"
#include "home/transport/link.h"
#include "home/transport/stats.h"
#include "partial_io.h"
#include "post.h"
#include "procfs.h"

#include <errno.h>

#include "base/clock.h"
#include "base/fault.h"
#include "wire/reasons.h"

/* Applies the call table. restart_syscall() is permitted only while the deputy has a restart block. */
static int check_permitted(struct deputy *d)
{
	const struct wire_call *m = &d->call.m;
	int r;

	if (call_is(m) == SYSC_IS_CLONE)
		return call_makes_thread(m) || fork_permitted(m->args[0]) ? 0 : -EPERM;
	if (call_is(m) == SYSC_IS_SIGRETURN) /* The deputy does not make this call. */
		return 0;
	if (call_is(m) == SYSC_IS_RESTART)
		return m->reissue && d->restart.live && d->restart.nr == m->nr ? 0 : -EPERM;
	/* The kernel would end the other threads, and another task could become the main thread unnoticed. */
	if (sysc_begins_program(m->nr, m->args) && d->s->threads_n > 1)
		return -EPERM;
	r = sysc_suits_object(m->nr, m->args) && shared_objects_have(d->s, m->args[0]) ? 0
										       : sysc_permitted(m->nr, m->args);
	return r < 0 ? r : sysc_covered(m->nr, m->args, m->segments.data, m->segments.len);
}

/* Returns true if the kernel records the peak of memory for the last time, or reports one that the host cannot know. */
static bool needs_peak(const struct deputy *d)
{
	const struct wire_call *m = &d->call.m;

	return sysc_ends_process(m->nr, m->args, d->s->threads_n == 1) || sysc_begins_program(m->nr, m->args) ||
	       sysc_aborts(m->nr, m->args) || (call_is(m) == SYSC_IS_USAGE && maxrss_host_lacks(d->s));
}

/* Returns true if something must be done before the call that only a stopped deputy can do. */
static bool has_work_for_stop(struct deputy *d)
{
	return loans_need_stop(d->s) || unmapped_needs_stop(d->s) || !buffers_fit(d) || procfs_concerns(d);
}

/* Works like call_stop_deputy(), but a deputy that waits at its mailbox is not stopped for a call that can be
 * posted. */
static int get_ready(struct deputy *d, bool needs_stop)
{
	bool may_post = mailbox_suits(d) && !needs_stop && !has_work_for_stop(d);
	int r;

	d->call.by_mail = may_post && mailbox_attended(d);
	if (d->call.by_mail)
		return 0;
	r = call_stop_deputy(d);
	if (r != 0 || !may_post || d->call.cut)
		return r;
	r = mailbox_prepare(d);
	d->call.by_mail = r > 0;
	return r < 0 ? r : 0;
}

/* Starts the call by the handler for its meaning, if it has one. The deputy is stopped. */
static int start_by_meaning(struct deputy *d)
{
	const struct wire_call *m = &d->call.m;
	int64_t result;
	int r;

	switch (call_is(m)) {
	case SYSC_IS_CLONE:
		return call_makes_thread(m) ? thread_create(d) : fork_process(d);
	case SYSC_IS_EXIT_THREAD:
		if (d->s->threads_n > 1)
			return thread_exit(d, (int64_t)m->args[0]);
		break;
	case SYSC_IS_SIGRETURN:
		r = signals_return(d);
		return r < 0 ? r : call_finish(d, 0);
	case SYSC_IS_MAP:
		r = deputy_map(d, &result);
		return r > 0 ? call_finish(d, result) : r;
	default:
		break;
	}
	return procfs_concerns(d) ? procfs_start_call(d) : call_start(d);
}

static int dispatch_call(struct deputy *d)
{
	const struct wire_call *m = &d->call.m;
	struct shepherd *s = d->s;
	bool stale;
	int r;

	d->call.cut = false;
	d->call.precedes = signals_take_retry(d) && !sysc_may_block(m->nr);
	if (call_is(m) == SYSC_IS_EXIT_THREAD && s->threads_n > 1 && d == s->threads[0])
		return -EPROTO;
	if (signals_meet_call(d))
		return call_take_home(d, REASON_SIGNAL);
	effects_before_call(d);
	loans_before_call(d);
	stale = ignored_needs_drop(d);
	r = get_ready(d, stale || d->call.precedes);
	if (r == 0 && d->call.by_mail) {
		r = call_start(d);
		if (r != -EACCES) /* See map_is_cut() for this error. */
			return call_conclude(d, r);
		r = get_ready(d, true);
	}
	if (r == 0)
		r = loans_prepare_deputy(d);
	if (r == 0)
		r = unmapped_drop(d);
	if (r == 0 && stale)
		r = ignored_drop(d);
	if (r == 0 && needs_peak(d))
		r = maxrss_count(d);
	if (r == 0)
		r = start_by_meaning(d);
	return call_conclude(d, r);
}

int call_receive(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_call m;
	struct deputy *d;
	int r = wire_call_decode(&m, body, n);

	if (r < 0)
		return r;
	loop_arrived(s->loop, 0);
	d = threads_find(s, (pid_t)m.tid);
	if (!d) {
		r = preexec_call(s, &m);
		return r < 0 ? r : shepherd_send(s);
	}
	if (d->state == DEPUTY_NONE || d->state == DEPUTY_BUSY || call_waits(d))
		return -EPROTO;
	/* The body belongs to the link, whose next frame overwrites it. */
	buf_clear(&d->segments);
	r = m.segments.len ? buf_append(&d->segments, m.segments.data, m.segments.len) : 0;
	m.segments.data = buf_head(&d->segments);
	d->call.m = m;
	d->call.started_ns = clock_mono_ns();
	d->call.question = 0;
	d->call.had = d->call.sum = 0; /* buffers_place() does not run for every call. */
	d->signals_answered = m.signals;
	partial_forget(d);
	if (r == 0)
		r = check_permitted(d);
	if (r == 0 && fault_point(FAULT_SHEP_CALL) < 0)
		return deputy_lost(s, "fault point shep-call");
	if (r < 0)
		return r;
	call_count(s, &m);
	r = loans_note_call(d);
	if (r < 0)
		return r;
	if (call_is(&m) == SYSC_IS_SIGACTION)
		signals_forget_action(s, m.args[0]);
	if (call_is(&m) == SYSC_IS_SIGSTACK)
		signals_forget_stack(d);
	return dispatch_call(d);
}

int call_dispatch_again(struct deputy *d)
{
	d->call.phase = CALL_NONE;
	d->state = DEPUTY_PARKED;
	return dispatch_call(d);
}

int call_after_unmapped(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct deputy *waiting = nullptr;
	int r = unmapped_told(s, body, n, &waiting);

	return waiting ? call_dispatch_again(waiting) : r;
}

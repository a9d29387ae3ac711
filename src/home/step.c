/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides what is done next. Handlers record what they find in struct shepherd, and shepherd_step() acts after they
 * return.
 * Promise: after each event of the loop, all that is due is done in this order, and none of it inside a handler:
 *
 *    STEP_END         a handler has waited for the deputy and seen its end, which the kernel reports only once
 *    STEP_ORDER       godwitd has ordered a move
 *    STEP_STOP        a deputy has stopped while a handler waited for it
 *    STEP_MAIL        a deputy may have made the call that was posted to it
 *    STEP_READ        the host's next message has been read from the socket; a stream of them yields to other events
 *    STEP_POLL        a deputy may have stopped meanwhile; a stream of stops yields likewise
 *    STEP_WAKE        the process is frozen on disk, and has a signal
 *    STEP_HOME        the process must come home, and can
 *    STEP_ORDERED     the process was ordered home, and its memory has arrived
 *    STEP_PUT_OFF     the postponed order can be carried out
 *    STEP_STAY        the host has evicted the guest, and home has granted no memory
 *    STEP_SPILL       the host is short of memory, and the guest may spill
 *    STEP_CHECKPOINT  a checkpoint is due, and nothing else is
 *
 * A pending fate ends the sequence: core/fate.h. Must not: wait for an event.
 */
#include "step.h"
#include "home/call/stops.h"
#include "home/checkpoint/checkpoint.h"
#include "home/checkpoint/disk.h"
#include "home/core/child.h"
#include "home/core/daemon.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/core/home_request.h"
#include "home/core/transfer.h"
#include "home/host/messages.h"
#include "home/host/next_host.h"
#include "home/loan/loans.h"
#include "home/move/admit.h"
#include "home/move/comehome.h"
#include "home/signal/jobctl.h"
#include "home/spill/rounds.h"
#include "home/task/preexec.h"
#include "home/transport/link.h"
#include "orders.h"

#include <assert.h>
#include <sys/param.h>

#include "wire/reasons.h"

static bool stops_polled; /* The threads have been polled since the loop's last event. */
static size_t poll_turn; /* This thread is polled first, modulo the number of threads. */

static bool has_stop_events(const struct shepherd *s)
{
	return s->stop_pending || tracee_news_missed();
}

static bool may_read_message(const struct shepherd *s)
{
	return s->link && !shepherd_home_now(s) && link_pending(s->link) && !loop_turn_is_over(s->loop);
}

/* The process has a host, no child of vfork() uses its memory, and no move to another host has started. */
static bool may_leave_host(const struct shepherd *s)
{
	return s->link && !s->lent && !next_host_order(s);
}

static bool order_must_wait(const struct shepherd *s)
{
	return postcopy_under_way(s) || preexec_any(s) || next_host_is_awaited(s);
}

enum shepherd_next shepherd_next(const struct shepherd *s)
{
	if (s->threads_n && s->threads[0]->t.stop == TRACEE_ENDED)
		return STEP_END;
	if (orders_has(s, ORDER_NEW))
		return STEP_ORDER;
	if (s->stopped)
		return STEP_STOP;
	if (s->mail)
		return STEP_MAIL;
	if (may_read_message(s))
		return STEP_READ;
	if (has_stop_events(s) && !(stops_polled && loop_turn_is_over(s->loop)))
		return STEP_POLL;
	if (disk_has_signal(s))
		return STEP_WAKE;
	if (shepherd_home_now(s))
		return STEP_HOME;
	if (s->precopy->state == PRECOPY_READY && !s->precopy->asked && may_leave_host(s))
		return STEP_ORDERED;
	if (orders_has(s, ORDER_PUT_OFF) && !order_must_wait(s))
		return STEP_PUT_OFF;
	if (s->request->room.stays && s->precopy->state == PRECOPY_NONE && may_leave_host(s))
		return STEP_STAY;
	if (spill_is_due(s))
		return STEP_SPILL;
	if (!s->request->pending && !s->request->room.evicted && checkpoint_is_due(s))
		return STEP_CHECKPOINT;
	return STEP_NOTHING;
}

/* Returns a deputy that has stopped, or nullptr. Threads take turns, as the first ones may stop again and again. */
static struct deputy *poll_threads(const struct shepherd *s)
{
	if (!tracee_any_news())
		return nullptr;
	for (size_t i = 0; i < s->threads_n; i++) {
		struct deputy *d = s->threads[poll_turn++ % s->threads_n];

		if (tracee_poll(&d->t) > 0)
			return d;
	}
	return nullptr;
}

static int come_home(struct shepherd *s, unsigned reason)
{
	if (reason == REASON_SIGNAL || reason == REASON_REQUESTED)
		s->request->last_reason = reason;
	return shepherd_come_home(s, reason);
}

/* The link is flushed even if the last child has just ended, as the host waits for that, too. */
static int poll_children(struct shepherd *s)
{
	bool any = s->children;

	if (preexec_look(s) < 0)
		return deputy_lost(s, "a child that it has just made cannot be looked after");
	if (s->link && any)
		return shepherd_send(s);
	return 0;
}

static int take_order(struct shepherd *s, enum order_place which)
{
	int r = orders_carry_out(s, which);

	return r == ORDER_IS_FOR_HOME ? come_home(s, REASON_REQUESTED) : MIN(r, 0);
}

static enum shepherd_next next_step(struct shepherd *s)
{
	if (s->request->follows && s->precopy->state == PRECOPY_NONE) {
		s->request->follows = false;
		shepherd_want_home_now(s, REASON_LEAVING);
	}
	return shepherd_next(s);
}

static int poll_stops(struct shepherd *s)
{
	int r;

	s->stopped = poll_threads(s);
	r = poll_children(s);
	if (r < 0)
		return r;
	s->stop_pending = s->stopped;
	stops_polled = true;
	return 0;
}

static int serve_request(struct shepherd *s)
{
	int r = 0;

	if (room_yields_to_writer(s))
		r = disk_take(s, "a file that it maps is to be written, and its home has no room");
	if (r != 0)
		return MIN(r, 0);
	r = room_admits_request(s);
	return r > 0 ? come_home(s, s->request->reason) : r;
}

static int place_evicted(struct shepherd *s)
{
	int r = room_wants_disk(s) ? disk_take(s, "godwitd does not answer") : 0;

	if (r < 0)
		return r;
	return s->request->room.stays ? room_stay(s) : 0;
}

/* Fails only with a pending fate. */
static int take_step(struct shepherd *s, enum shepherd_next step)
{
	switch (step) {
	case STEP_END:
		return process_ended(s);
	case STEP_ORDER:
		return take_order(s, ORDER_NEW);
	case STEP_STOP:
		return deputy_handle_stop(take_ptr(s->stopped));
	case STEP_MAIL:
		return deputy_read_mail(s);
	case STEP_READ:
		return shepherd_read(s);
	case STEP_POLL:
		return poll_stops(s);
	case STEP_WAKE:
		return disk_wake(s);
	case STEP_HOME:
		return serve_request(s);
	case STEP_ORDERED:
		return come_home(s, REASON_REQUESTED);
	case STEP_PUT_OFF:
		return take_order(s, ORDER_PUT_OFF);
	case STEP_STAY:
		return place_evicted(s);
	case STEP_SPILL:
		return spill_round(s);
	case STEP_CHECKPOINT:
		return checkpoint_take(s);
	case STEP_NOTHING:
		break;
	}
	return 0;
}

void shepherd_step(struct shepherd *s)
{
	enum shepherd_next next, tried = STEP_NOTHING;

	stops_polled = false;
	while ((next = next_step(s)) != STEP_NOTHING && next != tried) {
		int r = take_step(s, next);

		if (fate_is_pending(s))
			return;
		assert(r == 0);
		if (next == STEP_ORDERED) /* A return that has failed is tried again after the next event. */
			tried = next;
	}
	jobctl_wake(s);
	checkpoints_before_sleep(s);
	if (loans_before_sleep(s) < 0)
		(void)deputy_lost(s, "its files cannot be looked after");
	else if (has_stop_events(s) || (s->link && link_pending(s->link)))
		loop_come_back(s->loop);
}

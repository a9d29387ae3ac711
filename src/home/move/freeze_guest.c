/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Bringing a guest to the stop in which its host gives the image, and letting it go on from there.
 * Promise: each thread learns what became of the call that its deputy was in. If one cannot be interrupted, the guest
 * goes on as if nothing had been asked. Must not: read the image.
 */
#include "freeze_guest.h"
#include "home/checkpoint/undo/undo.h"
#include "home/loan/loans.h"
#include "home/host/messages.h"
#include "home/host/room.h"
#include "home/call/calls.h"
#include "comehome.h"
#include "home/core/deputy.h"
#include "home/transport/link.h"
#include "home/call/partial_io.h"
#include "home/memory/postcopy.h"
#include "home/signal/jobctl.h"
#include "home/call/finish.h"
#include "home/call/stops.h"
#include "home/signal/lent_mask.h"
#include "home/signal/stop.h"

#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "base/fault.h"
#include "wire/reasons.h"

/* Brings one deputy to a stop; the guest's thread learns what became of its call. */
static int stop_deputy(struct deputy *d, struct err *e)
{
	int64_t ret = 0;
	int r;

	if (d->state != DEPUTY_BUSY) {
		r = deputy_stop(d);
		return r < 0 ? r : call_give_back(d);
	}
	r = deputy_settle(d, &ret, e);
	if (r == 0)
		partial_cut(d, &ret);
	/* Stopping alone makes some calls return -EINTR, signal(7); they are made again, unless a handler runs before.
	 */
	if (r == 0 && sysc_did_nothing(d->call.m.nr, ret) && !d->signal && !d->call.cut)
		ret = -ERESTARTNOHAND_;
	if (r == 0 && call_finish(d, ret) < 0)
		return deputy_lost(d->s, "the result cannot be sent");
	return r;
}

/* A thread that waits for its call cannot give its image, and so the guest has given none. */
static bool any_busy(const struct shepherd *s)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		if (s->threads[i]->state == DEPUTY_BUSY || call_waits(s->threads[i]))
			return true;
	}
	return false;
}

/* No step of the move is to meet a deputy that lacks the guest's mask or actions. */
static int await_signals(struct shepherd *s)
{
	while (signal_loan_is_out(s)) {
		struct wire_header h;
		const uint8_t *body;
		int r = shepherd_recv_from(s, s->link, &h, &body);

		if (r < 0)
			return r;
		r = shepherd_frame(s, &h, body);
		if (r <= 0)
			return shepherd_refuse(s, &h, r ? r : -EPROTO);
	}
	return 0;
}

/* A call that was answered in the freeze may have let a signal in, whose handler must begin before the call returns. So
 * the guest stands as after a SIGCONT, until each deputy has taken what waits and holds nothing: signal/jobctl.c. */
int shepherd_thaw_guest(struct shepherd *s)
{
	int r = 0;

	if ((s->lets_signal_in || threads_signal_held(s)) && !shepherd_on_disk(s)) {
		jobctl_begin(s, true);
		r = jobctl_tell_again(s);
	}
	if (fate_is_pending(s))
		return -ECANCELED;
	if (r == -ENOMEM || wire_resume_encode(&(struct wire_resume){0}, link_out(s->link)) < 0)
		return deputy_lost(s, "out of memory");
	return shepherd_send(s);
}

int shepherd_freeze_guest(struct shepherd *s, enum freeze_kind how, struct err *e)
{
	int r;

	s->state = SHEPHERD_MOVES;
	s->lets_signal_in = false;
	room_guest_freezes(s);
	loans_freeze(s);
	prompt_hurry(&s->relaxed, true);
	r = postcopy_settle(s);
	if (r < 0)
		return r;
	s->frozen_ns = clock_mono_ns();
	r = wire_freeze_encode(&(struct wire_freeze){.how = (uint8_t)how}, link_out(s->link));
	if (r < 0)
		return err_set(e, r, "out of memory");
	r = shepherd_send(s);
	if (r < 0)
		return r;
	if (fault_point(FAULT_SHEP_FREEZE_SENT) < 0)
		return deputy_lost(s, "fault point shep-freeze-sent");
	r = await_signals(s);
	if (r < 0)
		return r;
	if (fault_point(FAULT_SHEP_SETTLE) < 0)
		r = err_reason(e, REASON_FAULT, -EIO, "fault point shep-settle");
	/* Calls that are still on their way are answered by call_refuse(). */
	for (size_t i = 0; r == 0 && i < s->threads_n; i++)
		r = stop_deputy(s->threads[i], e);
	if (fate_is_pending(s))
		return -ECANCELED;
	if (shepherd_on_disk(s))
		link_replay(s->link);
	if (r == 0 && shepherd_on_disk(s))
		r = undo_set_masks(s, 0);
	if (r == 0)
		return 0;
	if (e && !e->code)
		(void)err_set(e, r, "the deputy does not stop: %s", strerror(-r));
	/* The guest's thread goes on waiting for its call, as if nothing had been asked. */
	if (!any_busy(s) && shepherd_drain_image(s) < 0)
		return -ECANCELED;
	s->state = SHEPHERD_RUNS;
	if (shepherd_thaw_guest(s) < 0)
		return -ECANCELED;
	if (deputy_idle_all(s) < 0)
		return deputy_lost(s, "a deputy cannot be resumed");
	return r;
}

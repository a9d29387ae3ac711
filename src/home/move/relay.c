/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * From one host to another: the image of the first is passed on to the second.
 * Promise: the first host keeps the guest until the second runs it. Must not: look into the pages.
 *
 * The way by home costs a second link and home's CPU time. In return the first agent knows nothing of the
 * second. The daemon first orders the guest to where it is: that order is answered when all its memory is there.
 */
#include "relay.h"
#include "home/memory/leases.h"
#include "home/host/messages.h"
#include "retry.h"
#include "comehome.h"
#include "home/core/deputy.h"
#include "leave.h"
#include "home/transport/link.h"
#include "home/host/next_host.h"
#include "home/memory/postcopy.h"
#include "home/memory/precopy.h"
#include "home/spill/spill.h"
#include "home/signal/jobctl.h"
#include "freeze_guest.h"
#include "home/signal/signals.h"
#include "home/task/maxrss.h"
#include "home/call/stops.h"
#include "home/core/home_request.h"
#include "home/core/transfer.h"
#include "home/host/status.h"
#include "home/host/watch.h"
#include "home/signal/stop.h"

#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "base/fault.h"
#include "wire/reasons.h"

#define STALL_NS (30 * NSEC_PER_SEC)
#define PIECE (64U << 10) /* goes on at once, so that both links carry the image at the same time */
#define WAITS_MOST (2U << 20) /* bytes, for a second link that is slower */

static int pass_on(struct link *to, const struct wire_header *h, const uint8_t *body, struct err *e)
{
	int r = wire_pass_on(h, body, link_out(to));

	if (r < 0 || link_out(to)->len < PIECE)
		return r;
	if (link_out(to)->len > WAITS_MOST)
		return link_flush_wait(to, clock_mono_ns() + STALL_NS, e);
	r = link_flush(to, e);
	return r == -EAGAIN ? 0 : r;
}

int shepherd_next_part(struct shepherd *s, struct wire_header *h, const uint8_t **body)
{
	int r;

	do {
		r = shepherd_recv_from(s, s->link, h, body);
		if (r < 0)
			return r;
		r = shepherd_frame(s, h, *body);
	} while (r > 0);
	if (r < 0)
		return shepherd_refuse(s, h, r);
	return 0;
}

/* Reads the image to its end even when the second link fails: the first must stay usable. */
static int relay_image(struct shepherd *s, struct link *to, bool *ret_left, struct err *e)
{
	struct capture c = {.t = main_tracee(s), .maps = &s->maps};
	struct wire_header h;
	const uint8_t *body;
	int result = 0;

	do {
		if (shepherd_next_part(s, &h, &body) < 0)
			return -ECANCELED;
		s->move_bytes += h.length;
		*ret_left |= h.type == WIRE_IMAGE_LATER;
		/* Only home has the true vdso. */
		if (result == 0 && h.type == WIRE_IMAGE_END)
			result = capture_send_range(&c, s->maps.vdso_start, s->maps.vdso_end, to, e);
		if (result == 0)
			result = pass_on(to, &h, body, e);
	} while (h.type != WIRE_IMAGE_END);
	if (result == 0)
		result = link_flush_wait(to, clock_mono_ns() + STALL_NS, e);
	if (result == 0 && fault_point(FAULT_SHEP_RELAYED) < 0)
		result = err_reason(e, REASON_FAULT, -EIO, "fault point shep-relayed");
	return result;
}

/* Signals have come while the link was made. The present host can still have them; in the move they would bring the
 * process home. Afterwards idle deputies stand, and take no more. */
static int hand_over_signals(struct shepherd *s)
{
	for (s->mail = true; s->mail;) {
		if (deputy_read_mail(s) < 0)
			return -ECANCELED;
	}
	for (size_t i = 0; i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];

		if (tracee_stands_before(&d->t) && tracee_poll(&d->t) > 0)
			s->stopped = d;
		while (s->stopped) {
			if (deputy_handle_stop(take_ptr(s->stopped)) < 0)
				return -ECANCELED;
		}
		/* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): no thread is nullptr */
		if (d->state == DEPUTY_IDLE && deputy_stop(d) < 0 && fate_is_pending(s))
			return -ECANCELED; /* After any other failure, shepherd_freeze_guest() fails, too. */
	}
	return 0;
}

/* On a host it would run on before the signal has come: home is where it can go now. */
static int take_home_for_signal(struct shepherd *s, struct err *e)
{
	int r = err_reason(e, REASON_SIGNAL, -EAGAIN, "a signal brings process %d home", s->pid);

	shepherd_say_moved(s, e, 0);
	shepherd_want_home(s, REASON_SIGNAL, 0);
	return shepherd_take_home(s, REASON_SIGNAL) < 0 ? -ECANCELED : r;
}

/* A call that does not wait is soon over, and may let a signal in, for which the process would have to come home. */
static bool is_in_call(const struct shepherd *s)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		const struct deputy *d = s->threads[i];

		if (d->awaits_guest || (d->state == DEPUTY_BUSY && !sysc_may_block(d->call.m.nr)))
			return true;
	}
	return false;
}

bool shepherd_may_stop_guest(const struct shepherd *s)
{
	return s->link && !shepherd_on_disk(s) && s->precopy->state == PRECOPY_NONE && !next_host_order(s) &&
	       !next_host_is_awaited(s) && !s->children && !s->lent && !s->shares && !threads_signal_held(s) &&
	       !is_in_call(s);
}

int shepherd_stop_guest(struct shepherd *s, enum freeze_kind how, struct err *e)
{
	int r = hand_over_signals(s);

	return r < 0 ? r : shepherd_freeze_guest(s, how, e);
}

static int stop_for_host(struct shepherd *s, enum freeze_kind how, struct err *e)
{
	int r = shepherd_stop_guest(s, how, e);

	if (r == 0 && shepherd_on_disk(s)) /* A signal that is held would bring it home without a grant. */
		r = shepherd_put_signals_back(s);
	return r == 0 && s->lets_signal_in ? take_home_for_signal(s, e) : r;
}

static void end_move(struct shepherd *s)
{
	s->state = SHEPHERD_RUNS;
	s->heard_ns = clock_mono_ns();
	s->postcopy->drop |= s->precopy->kept; /* this has overtaken an order to come home */
	precopy_forget(s);
}

/* Held at a signal, or called home meanwhile: then home is next. */
static int resume_deputies(struct shepherd *s)
{
	if (!threads_signal_held(s) && !shepherd_home_now(s) && deputy_idle_all(s) < 0)
		return deputy_lost(s, "the deputy cannot be resumed");
	return 0;
}

int shepherd_put_signals_back(struct shepherd *s)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];

		if (d->signal && (tracee_mask_all(&d->t) < 0 || signals_put_back(d) < 0))
			return deputy_lost(s, "a signal cannot be kept for later");
	}
	retry_drop_signal(s);
	return 0;
}

int shepherd_resume_guest(struct shepherd *s)
{
	end_move(s);
	return shepherd_thaw_guest(s) < 0 ? -ECANCELED : resume_deputies(s);
}

/* The agent takes RESUME only after an image, and FREEZE_POSTCOPY asks for the smallest. */
int shepherd_let_stay(struct shepherd *s, struct err *e)
{
	int r = stop_for_host(s, FREEZE_POSTCOPY, e);

	if (r == 0)
		r = shepherd_drain_image(s);
	return r < 0 ? r : shepherd_resume_guest(s);
}

/* left: the first host has kept memory. */
static int change_host(struct shepherd *s, struct link *to, bool left)
{
	struct link *from = s->link;

	loop_remove(s->link_watch);
	s->link = to;
	for (size_t i = 0; i < s->threads_n; i++) {
		s->threads[i]->signals_given = s->threads[i]->signals_answered = 0;
		s->threads[i]->nice_told = -1;
		signals_do_not_count(s->threads[i]); /* the time of a move is not a handler's */
	}
	if (!left) {
		shepherd_kill_guest(from);
		link_free(from);
	} else if (postcopy_keep_host(s, from) < 0) {
		return deputy_lost(s, "out of memory");
	}
	return 0;
}

int relay_connect(struct shepherd *s, const struct wire_helper_move *order, struct link **ret, struct err *e)
{
	int r = leases_take_again(s, e);

	return r < 0 ? r : next_host_link(s, order, ret, e);
}

int relay_move(struct shepherd *s, const struct wire_helper_move *order, struct link *next, struct err *e)
{
	_cleanup_link_ struct link *to = next;
	bool left = false;
	int r = stop_for_host(s, spill_forbids_postcopy(s) ? FREEZE_WHOLE : FREEZE_POSTCOPY, e);

	if (r < 0)
		return r;
	link_be_impatient(to, true); /* a target that falls silent must not hold a frozen guest */
	r = relay_image(s, to, &left, e);
	if (r == 0)
		r = shepherd_start_guest(s, to, e);
	if (fate_is_pending(s))
		return -ECANCELED;
	if (r < 0)
		return shepherd_resume_guest(s) < 0 ? -ECANCELED : r;
	end_move(s);
	r = change_host(s, take_ptr(to), left);
	if (r < 0)
		return r;
	shepherd_note_host(s, order);
	maxrss_moved_on(s);
	if (jobctl_tell_again(s) < 0)
		return deputy_lost(s, "out of memory");
	/* What the first host wished for is done; what the guest itself needs it will ask for again. */
	if (s->retry->timer && !threads_signal_held(s))
		retry_cancel_request(s);
	retry_forget(s);
	r = resume_deputies(s);
	return r < 0 ? r : shepherd_watch_link(s);
}

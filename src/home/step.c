/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What is done next. Handlers note what they find in struct shepherd; when one has returned, shepherd_step() acts.
 * Promise: after each event of the loop all that is due is done, in this order, and nothing of it inside of a handler:
 *
 *   STEP_END      a handler has waited for the deputy and met its end, which the kernel tells only once
 *   STEP_ORDER    godwitd has ordered a move
 *   STEP_LOOK     a deputy has stopped while we waited for it
 *   STEP_MAIL     one may have made the call that was posted to it
 *   STEP_READ     the host's next message has left the socket already; a stream of them pauses for other events
 *   STEP_NEWS     a deputy may have stopped meanwhile: which? A stream of stops pauses likewise
 *   STEP_WAKE     the process is frozen on disk, and has a signal
 *   STEP_HOME     the process must come home, and can
 *   STEP_ORDERED  it was told to, and its memory is there
 *   STEP_PUT_OFF  the order that was put off can be carried out
 *   STEP_STAY     its host has sent it home, where no room is granted
 *   STEP_SPILL    its host is short of memory, and it may spill
 *   STEP_CHECKPOINT  one is due, and nothing else
 *
 * Must not: wait for an event.
 */
#include "step.h"
#include "home/checkpoint/checkpoint.h"
#include "home/checkpoint/disk.h"
#include "home/loan/loans.h"
#include "home/move/retry.h"
#include "home/move/spill.h"
#include "home/move/comehome.h"
#include "home/core/deputy.h"
#include "home/core/end.h"
#include "home/signal/jobctl.h"
#include "home/core/link.h"
#include "home/move/next_host.h"
#include "messages.h"
#include "orders.h"
#include "home/move/postcopy.h"
#include "home/task/preexec.h"
#include "home/move/precopy.h"

#include "wire/reasons.h"

static bool news_taken; /* since the loop's last event */
static size_t news_turn; /* the thread to ask first, modulo their number */

void shepherd_want_home(struct shepherd *s, unsigned reason, unsigned nr)
{
	bool known = s->wish->stands && s->wish->reason == reason; /* asked again after a coming home that failed */

	s->wish->stands = true;
	s->wish->optional = false;
	s->wish->reason = reason;
	s->wish->nr = nr;
	if (known)
		return;
	s->wish->told = reason;
	if ((reason == REASON_CALL_HOME || reason == REASON_FORK || reason == REASON_EXEC) &&
	    nr < ARRAY_SIZE(s->counts))
		s->counts[nr].brought_home++;
}

void shepherd_want_home_now(struct shepherd *s, unsigned reason)
{
	if (!s->wish->stands || s->wish->optional) {
		s->wish->stands = true;
		s->wish->optional = false;
		s->wish->reason = reason;
		s->wish->nr = 0;
	}
	loop_remove(s->retry->timer);
	s->retry->timer = NULL;
}

void shepherd_prefer_home(struct shepherd *s, unsigned reason)
{
	if (s->wish->stands)
		return;
	shepherd_want_home(s, reason, 0);
	s->wish->optional = true;
}

void shepherd_drop_wish(struct shepherd *s)
{
	s->wish->stands = false;
}

bool shepherd_home_now(const struct shepherd *s)
{
	return s->wish->stands && !s->retry->timer && !s->lent && s->link;
}

static bool has_news(const struct shepherd *s)
{
	return s->news || tracee_news_missed();
}

enum shepherd_next shepherd_next(const struct shepherd *s)
{
	if (s->threads_n && s->threads[0]->t.stop == TRACEE_ENDED)
		return STEP_END;
	if (orders_has(s, ORDER_NEW))
		return STEP_ORDER;
	if (s->stopped)
		return STEP_LOOK;
	if (s->mail)
		return STEP_MAIL;
	if (s->link && !shepherd_home_now(s) && link_pending(s->link) && !loop_turn_is_over(s->loop))
		return STEP_READ;
	if (has_news(s) && !(news_taken && loop_turn_is_over(s->loop)))
		return STEP_NEWS;
	if (disk_has_signal(s))
		return STEP_WAKE;
	if (shepherd_home_now(s))
		return STEP_HOME;
	if (s->precopy->state == PRECOPY_READY && !s->precopy->asked && !s->lent && s->link && !next_host_order(s))
		return STEP_ORDERED;
	if (orders_has(s, ORDER_PUT_OFF) && !postcopy_under_way(s) && !preexec_any(s) && !next_host_is_awaited(s))
		return STEP_PUT_OFF;
	if (s->wish->room.stays && s->link && !s->lent && s->precopy->state == PRECOPY_NONE && !next_host_order(s))
		return STEP_STAY;
	if (spill_is_due(s))
		return STEP_SPILL;
	if (!s->wish->stands && !s->wish->room.evicted && checkpoint_is_due(s))
		return STEP_CHECKPOINT;
	return STEP_NOTHING;
}

/* Threads take turns, as the first ones may stop again and again. */
static struct deputy *with_news(const struct shepherd *s)
{
	if (!tracee_any_news())
		return NULL;
	for (size_t i = 0; i < s->threads_n; i++) {
		struct deputy *d = s->threads[news_turn++ % s->threads_n];

		if (tracee_poll(&d->t) > 0)
			return d;
	}
	return NULL;
}

static void come_home(struct shepherd *s, unsigned reason)
{
	if (reason == REASON_SIGNAL || reason == REASON_REQUESTED)
		s->wish->told = reason;
	shepherd_come_home(s, reason);
}

/* The host waits also for the end of the last one. */
static void look_at_children(struct shepherd *s)
{
	bool any = s->children;

	if (preexec_look(s) < 0)
		deputy_lost(s, "a child that it has just made cannot be looked after");
	if (s->link && any)
		(void)!shepherd_send(s);
}

static void take_order(struct shepherd *s, enum order_place which)
{
	if (orders_carry_out(s, which) == ORDER_IS_FOR_HOME)
		come_home(s, REASON_REQUESTED);
}

static enum shepherd_next next_step(struct shepherd *s)
{
	if (s->wish->follows && s->precopy->state == PRECOPY_NONE) {
		s->wish->follows = false;
		shepherd_want_home_now(s, REASON_LEAVING);
	}
	return shepherd_next(s);
}

void shepherd_step(void *arg)
{
	struct shepherd *s = arg;
	enum shepherd_next next, tried = STEP_NOTHING;
	struct deputy *d;

	news_taken = false;
	while ((next = next_step(s)) != STEP_NOTHING && next != tried) {
		switch (next) {
		case STEP_END:
			process_ended(s);
		case STEP_ORDER:
			take_order(s, ORDER_NEW);
			break;
		case STEP_LOOK:
			d = s->stopped;
			s->stopped = NULL;
			deputy_look(d);
			break;
		case STEP_MAIL:
			deputy_read_mail(s);
			break;
		case STEP_READ:
			shepherd_read(s);
			break;
		case STEP_NEWS:
			s->stopped = with_news(s);
			look_at_children(s);
			s->news = s->stopped;
			news_taken = true;
			break;
		case STEP_WAKE:
			disk_wake(s);
			break;
		case STEP_SPILL:
			spill_round(s);
			break;
		case STEP_CHECKPOINT:
			checkpoint_take(s);
			break;
		case STEP_HOME:
			if (room_yields_to_writer(s) &&
			    disk_take(s, "a file that it maps is to be written, and its home has no room"))
				break;
			if (room_admits_wish(s))
				come_home(s, s->wish->reason);
			break;
		case STEP_ORDERED:
			tried = next; /* if it fails, it is tried again after the next event */
			come_home(s, REASON_REQUESTED);
			break;
		case STEP_STAY:
			if (room_wants_disk(s))
				(void)disk_take(s, "godwitd does not answer");
			if (s->wish->room.stays)
				room_stay(s);
			break;
		default:
			take_order(s, ORDER_PUT_OFF);
			break;
		}
	}
	jobctl_wake(s);
	checkpoints_before_sleep(s);
	if (loans_before_sleep(s) < 0)
		deputy_lost(s, "its files cannot be looked after");
	if (has_news(s) || (s->link && link_pending(s->link)))
		loop_come_back(s->loop);
}

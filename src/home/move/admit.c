/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides whether a requested return may start now, by what godwitd has granted: host/room.c.
 * Promise: a process on disk comes home only with a grant. Must not: delay a fatal signal.
 */
#include "admit.h"
#include "home/core/child.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/core/home_request.h"
#include "home/core/transfer.h"
#include "home/host/next_host.h"
#include "home/host/room.h"
#include "home/signal/stop.h"
#include "home/spill/keeper.h"
#include "home/spill/spill.h"
#include "home/transport/fatal_signal.h"
#include "relay.h"
#include "retry.h"

#include <errno.h>

#include "base/clock.h"
#include "base/freezer.h"
#include "base/log.h"
#include "wire/reasons.h"
#include "wire/room.h"

#define THAW_POLL_NS (500 * NSEC_PER_MSEC)
#define POSTPONED_MOST 20

static bool may_freeze_now(const struct shepherd *s)
{
	return !s->shares && !preexec_any(s) && !postcopy_under_way(s) && !next_host_is_awaited(s);
}

/* A failed attempt has had its grant. A new program gives up the memory of the old one. */
static bool waits_for_grant(const struct shepherd *s)
{
	const struct home_request *w = s->request;
	bool is_granted = w->room.may_return || s->retry->failed || w->reason == REASON_EXEC;
	bool may_not_fit = s->rss >= HELPER_ROOM_SMALL_BYTES || w->room.none;

	return !is_granted && may_not_fit && !shepherd_on_disk(s) && !spill_is_on(s);
}

/* The kernel lets the writer continue after 45 s, and a guest would then miss its writes. A process on disk does
 * not. */
bool room_yields_to_writer(const struct shepherd *s)
{
	return s->request->room.yields_to_writer && !shepherd_on_disk(s) && may_freeze_now(s) && !freezer_holds(s->pid);
}

static int postpone_request(struct shepherd *s)
{
	retry_after_thaw(s);
	if (threads_signal_held(s) && deputy_obeys_end(s))
		return deputy_lost(s, "it was ended while it waited for room at home");
	if (!threads_signal_held(s) && deputy_idle_all(s) < 0)
		return deputy_lost(s, "a deputy cannot be resumed");
	return 0;
}

static int await_grant(struct shepherd *s)
{
	struct room *r = &s->request->room;

	if (postpone_request(s) < 0)
		return -ECANCELED;
	r->needed |= r->state == ROOM_CALM;
	if (r->state == ROOM_CALM)
		return room_ask(s);
	return 0;
}

static int cancel_request(struct shepherd *s)
{
	retry_cancel_request(s);
	if (deputy_idle_all(s) < 0) /* The request may have kept the deputies stopped. */
		return deputy_lost(s, "a deputy cannot be resumed");
	return 0;
}

int room_admits_request(struct shepherd *s)
{
	struct room *r = &s->request->room;
	unsigned reason = s->request->reason;
	bool admits = r->may_thaw || !shepherd_on_disk(s);

	/* A guest that the disk does not take comes home regardless, unless that may still change. */
	if (r->yields_to_writer && !room_yields_to_writer(s) && r->postponed++ < POSTPONED_MOST && waits_for_grant(s))
		return postpone_request(s);
	if (waits_for_grant(s) && !r->yields_to_writer)
		return s->request->optional && r->none ? cancel_request(s) : await_grant(s);
	r->may_thaw = r->may_return = r->yields_to_writer = false;
	if (admits)
		return 1;
	if (cancel_request(s) < 0)
		return -ECANCELED;
	return room_evicted(s, reason);
}

/* A keeper on disk would hold up the process whose pages it has. */
static bool belongs_on_disk(const struct shepherd *s)
{
	return s->request->room.answer == ROOM_UNANSWERED && strcmp(s->facts.comm, KEEPER_COMM) != 0;
}

bool room_wants_disk(const struct shepherd *s)
{
	return belongs_on_disk(s) && may_freeze_now(s) && !freezer_holds(s->pid);
}

int room_stay(struct shepherd *s)
{
	struct room *r = &s->request->room;
	unsigned reason = r->evicted;
	struct err e = {0};

	r->stays = false;
	if (freezer_holds(s->pid)) /* A frozen deputy cannot be stopped. */
		return room_await(s, THAW_POLL_NS);
	if (belongs_on_disk(s) && !may_freeze_now(s) && r->postponed++ < POSTPONED_MOST)
		return room_await(s, THAW_POLL_NS);
	log_info("process %d remains on %s although %s: home has granted no room", s->pid, s->host,
		 reason_sentence(reason));
	if (shepherd_let_stay(s, &e) == 0)
		return 0;
	if (fate_is_pending(s))
		return -ECANCELED;
	log_warn("process %d was not let go in order: %s", s->pid, e.text);
	return 0;
}

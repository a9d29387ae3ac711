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

static void postpone_request(struct shepherd *s)
{
	retry_after_thaw(s);
	if (threads_signal_held(s) && deputy_obeys_end(s))
		deputy_lost(s, "it was ended while it waited for room at home");
	if (!threads_signal_held(s) && deputy_idle_all(s) < 0)
		deputy_lost(s, "a deputy cannot be resumed");
}

static void await_grant(struct shepherd *s)
{
	struct room *r = &s->request->room;

	postpone_request(s);
	r->needed |= r->state == ROOM_CALM;
	if (r->state == ROOM_CALM)
		room_ask(s);
}

static void cancel_request(struct shepherd *s)
{
	retry_cancel_request(s);
	if (deputy_idle_all(s) < 0) /* The request may have kept the deputies stopped. */
		deputy_lost(s, "a deputy cannot be resumed");
}

bool room_admits_request(struct shepherd *s)
{
	struct room *r = &s->request->room;
	unsigned reason = s->request->reason;
	bool admits = r->may_thaw || !shepherd_on_disk(s);

	/* A guest that the disk does not take comes home regardless, unless that may still change. */
	if (r->yields_to_writer && !room_yields_to_writer(s) && r->postponed++ < POSTPONED_MOST && waits_for_grant(s)) {
		postpone_request(s);
		return false;
	}
	if (waits_for_grant(s) && !r->yields_to_writer) {
		(s->request->optional && r->none ? cancel_request : await_grant)(s);
		return false;
	}
	r->may_thaw = r->may_return = r->yields_to_writer = false;
	if (admits)
		return true;
	cancel_request(s);
	room_evicted(s, reason);
	return false;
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

void room_stay(struct shepherd *s)
{
	struct room *r = &s->request->room;
	unsigned reason = r->evicted;
	struct err e = {0};

	r->stays = false;
	if (freezer_holds(s->pid)) { /* A frozen deputy cannot be stopped. */
		room_await(s, THAW_POLL_NS);
		return;
	}
	if (belongs_on_disk(s) && !may_freeze_now(s) && r->postponed++ < POSTPONED_MOST) {
		room_await(s, THAW_POLL_NS);
		return;
	}
	log_info("process %d remains on %s although %s: home has granted no room", s->pid, s->host,
		 reason_sentence(reason));
	if (shepherd_let_stay(s, &e) < 0)
		log_warn("process %d was not let go in order: %s", s->pid, e.text);
}

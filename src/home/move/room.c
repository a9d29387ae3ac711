/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A host that is short of memory or shuts down sends its guest home past both daemons, and SIGTERM calls it home. The
 * process itself needs neither, so godwitd is asked whether it fits (node/move/homecoming.c).
 * Promise: a process on disk comes home only with memory that godwitd has granted for it, whoever wants it there. A
 * guest that its host holds is moved or let go in time, whatever godwitd does. A guest that needs home, for a call, a
 * signal or another process, waits for as long as godwitd says. A small one asks only while godwitd says that the small
 * ones would not all fit. Must not: delay a fatal signal, or let a guest run on while a writer waits for its lease.
 *
 * Without an answer, a process on disk waits for one, and an evicted guest is frozen on disk to wait there. Only a
 * guest that SIGTERM calls goes by what godwitd said last: its shepherd is about to be killed, so it cannot wait
 * anywhere.
 *
 *   MEASURES   waits for LINK_PONG, as a guest that outgrows its host is larger than its last figures say
 *   ASKED      waits for HELPER_ROOM
 *   ELSEWHERE  godwitd tries other nodes; waits for its order, or for HELPER_ROOM
 *
 * What a guest allocates during its move is not foreseen.
 */
#include "room.h"
#include "home/core/deputy.h"
#include "home/core/end.h"
#include "home/core/heartbeat.h"
#include "home/memory/leases.h"
#include "home/spill/keeper.h"
#include "home/task/preexec.h"
#include "home/task/threads.h"
#include "next_host.h"
#include "home/orders.h"
#include "postcopy.h"
#include "precopy.h"
#include "relay.h"
#include "retry.h"
#include "spill.h"
#include "home/step.h"

#include <errno.h>
#include <signal.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/freezer.h"
#include "base/log.h"
#include "wire/reasons.h"
#include "wire/room.h"

#define MEASURE_NS NSEC_PER_SEC
#define ANSWER_NS (5 * NSEC_PER_SEC)
#define ELSEWHERE_NS (60 * NSEC_PER_SEC)
#define THAW_LOOK_NS (500 * NSEC_PER_MSEC)
#define DAEMON_NS (300 * NSEC_PER_SEC) /* A guest that was refused waits so long for the next daemon. */
#define POSTPONED_MOST 20
#define SHUTDOWN_NS (20 * NSEC_PER_SEC) /* A daemon that is only restarted is back long before. */

/* After `pkill -u` the process has the signal, too, and may have to save its work soon. So it runs while its memory
 * comes. */
static void call_home(struct shepherd *s)
{
	s->wish->room.may_return = true;
	if (!orders_may_precopy(s) || freezer_holds(s->pid) || next_host_order(s) || next_host_is_awaited(s) ||
	    !precopy_begin(s))
		shepherd_want_home_now(s, REASON_LEAVING);
	else
		s->wish->follows = true;
}

static void decide(struct shepherd *s)
{
	struct room *r = &s->wish->room;
	bool on_disk = shepherd_on_disk(s), granted = r->answer == ROOM_GRANTED;
	bool did_fit = r->answer == ROOM_UNANSWERED && !r->none && !on_disk && !r->evicted;

	loop_remove(take_ptr(r->timer));
	r->state = ROOM_CALM;
	if (r->needed && r->answer == ROOM_REFUSED)
		r->awaits_daemon_until_ns = clock_mono_ns() + DAEMON_NS;
	r->may_return |= (granted && !on_disk) || (r->needed && clock_mono_ns() > r->awaits_daemon_until_ns);
	r->yields_to_writer = r->needed && !r->may_return && leases_any_broken(s);
	if (r->needed && (r->may_return || r->yields_to_writer))
		retry_forget(s);
	r->needed = false;
	r->stays = !granted && r->evicted && !on_disk;
	r->may_thaw = granted && on_disk;
	if (granted && r->evicted && (!s->wish->stands || s->wish->optional))
		shepherd_want_home(s, r->evicted, 0);
	else if ((granted || did_fit) && r->called && s->host[0])
		call_home(s);
	r->called &= on_disk && r->answer == ROOM_UNANSWERED; /* The next daemon is asked. */
}

static void on_late(void *arg);

static void await(struct shepherd *s, uint64_t ns)
{
	struct room *r = &s->wish->room;

	loop_remove(r->timer);
	r->timer = loop_add_timer(s->loop, clock_mono_ns() + ns, on_late, s);
	if (!r->timer)
		decide(s);
}

static void ask(struct shepherd *s)
{
	struct room *r = &s->wish->room;
	bool has_other_way = s->wish->optional || leases_any_broken(s); /* It can stay, or wait on disk. */
	const struct wire_helper_room_ask m = {
	    .bytes = s->rss, .evicted = r->evicted != 0, .needed = r->needed && !has_other_way};
	_cleanup_(buf_release) struct buf b = {0};

	buf_init(&b, 0);
	r->state = ROOM_ASKED;
	r->answer = ROOM_UNANSWERED;
	if (orders_connection(s) >= 0 && wire_helper_room_ask_encode(&m, &b) == 0 && shepherd_say(s, &b) == 0)
		await(s, ANSWER_NS);
	else
		decide(s);
}

static void on_late(void *arg)
{
	struct shepherd *s = arg;
	struct room *r = &s->wish->room;

	r->timer = NULL;
	if (r->state == ROOM_MEASURES) {
		ask(s);
		return;
	}
	if (r->state != ROOM_CALM)
		log_warn("godwitd has not said in time where process %d has room", s->pid);
	if (r->state != ROOM_ASKED || !shepherd_on_disk(s)) /* On disk, a late answer does as well. */
		decide(s);
}

void room_evicted(struct shepherd *s, unsigned reason)
{
	struct room *r = &s->wish->room;

	r->evicted = reason;
	r->postponed = 0;
	r->yields_to_writer = false;
	if (r->state != ROOM_CALM)
		return;
	if (shepherd_on_disk(s)) {
		shepherd_say_status(s); /* godwitd may not know yet where the process is. */
		ask(s);
		return;
	}
	r->state = ROOM_MEASURES;
	r->ping_id = heartbeat_at_once(s);
	await(s, MEASURE_NS);
}

/* Godwit and the process have both been told to end, and no daemon is left to grant the memory for its handler. */
static void on_shutdown_late(void *arg)
{
	struct shepherd *s = arg;
	struct room *r = &s->wish->room;

	r->shutdown_timer = NULL;
	if (!shepherd_on_disk(s) || !r->called)
		return;
	if (orders_connection(s) < 0 && inspect_pending(s->pid, SIGTERM))
		deputy_kill(s, REASON_NO_DAEMON,
			    "it has got SIGTERM, and godwitd is not running to find memory for it");
	r->shutdown_timer = loop_add_timer(s->loop, clock_mono_ns() + SHUTDOWN_NS, on_shutdown_late, s);
}

void room_called(struct shepherd *s)
{
	struct room *r = &s->wish->room;

	r->called = true;
	if (shepherd_on_disk(s) && !r->shutdown_timer)
		r->shutdown_timer = loop_add_timer(s->loop, clock_mono_ns() + SHUTDOWN_NS, on_shutdown_late, s);
	if (r->state == ROOM_CALM)
		ask(s);
}

static bool may_freeze_now(const struct shepherd *s)
{
	return !s->shares && !preexec_any(s) && !postcopy_under_way(s) && !next_host_is_awaited(s);
}

/* A try that has failed had its grant. A new program gives up the memory of the old one. */
static bool waits_for_grant(const struct shepherd *s)
{
	const struct wish *w = s->wish;
	bool is_granted = w->room.may_return || s->retry->failed || w->reason == REASON_EXEC;
	bool may_not_fit = s->rss >= HELPER_ROOM_SMALL_BYTES || w->room.none;

	return !is_granted && may_not_fit && !shepherd_on_disk(s) && !spill_is_on(s);
}

/* The kernel lets the writer go on after 45 s, and a guest would then miss its writes. A process on disk does not. */
bool room_yields_to_writer(const struct shepherd *s)
{
	return s->wish->room.yields_to_writer && !shepherd_on_disk(s) && may_freeze_now(s) && !freezer_holds(s->pid);
}

static void pause_wish(struct shepherd *s)
{
	retry_after_thaw(s);
	if (threads_signal_held(s) && deputy_obeys_end(s))
		deputy_lost(s, "it was ended while it waited for room at home");
	if (!threads_signal_held(s) && deputy_idle_all(s) < 0)
		deputy_lost(s, "a deputy cannot be resumed");
}

static void await_grant(struct shepherd *s)
{
	struct room *r = &s->wish->room;

	pause_wish(s);
	r->needed |= r->state == ROOM_CALM;
	if (r->state == ROOM_CALM)
		ask(s);
}

static void drop_wish(struct shepherd *s)
{
	retry_drop_wish(s);
	if (deputy_idle_all(s) < 0) /* The wish may have kept them stopped. */
		deputy_lost(s, "a deputy cannot be resumed");
}

bool room_admits_wish(struct shepherd *s)
{
	struct room *r = &s->wish->room;
	unsigned reason = s->wish->reason;
	bool admits = r->may_thaw || !shepherd_on_disk(s);

	/* A guest that the disk does not take comes home regardless, unless that may still change. */
	if (r->yields_to_writer && !room_yields_to_writer(s) && r->postponed++ < POSTPONED_MOST && waits_for_grant(s)) {
		pause_wish(s);
		return false;
	}
	if (waits_for_grant(s) && !r->yields_to_writer) {
		(s->wish->optional && r->none ? drop_wish : await_grant)(s);
		return false;
	}
	r->may_thaw = r->may_return = r->yields_to_writer = false;
	if (admits)
		return true;
	drop_wish(s);
	room_evicted(s, reason);
	return false;
}

int room_measure(struct shepherd *s, const uint8_t *body, size_t n)
{
	if (s->link)
		s->wish->room.daemon_ping_id = heartbeat_at_once(s);
	if (shepherd_on_disk(s))
		room_measured(s, UINT64_MAX);
	return 0;
}

void room_measured(struct shepherd *s, uint64_t ping_id)
{
	struct room *r = &s->wish->room;

	if (r->daemon_ping_id && ping_id >= r->daemon_ping_id) {
		_cleanup_(buf_release) struct buf b = {0};

		buf_init(&b, 0);
		r->daemon_ping_id = 0;
		if (wire_helper_measured_encode(&(struct wire_helper_measured){.bytes = s->rss}, &b) == 0)
			(void)shepherd_say_if_room(s, &b); /* else godwitd goes by the last figures */
	}
	if (r->state == ROOM_MEASURES && ping_id >= r->ping_id)
		ask(s);
}

int room_told(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct room *r = &s->wish->room;
	bool waits_on_disk = shepherd_on_disk(s) && r->evicted;
	struct wire_helper_room m;

	if (wire_helper_room_decode(&m, body, n) < 0)
		return -EPROTO;
	r->none = m.room != HELPER_ROOM_YES;
	if (!m.answers || (r->state != ROOM_ASKED && r->state != ROOM_ELSEWHERE && !waits_on_disk))
		return 0;
	r->answer = r->none ? ROOM_REFUSED : ROOM_GRANTED;
	r->state = ROOM_ELSEWHERE;
	if (m.room == HELPER_ROOM_WAIT)
		await(s, ELSEWHERE_NS);
	else
		decide(s);
	return 0;
}

void room_daemon_gone(struct shepherd *s)
{
	struct room *r = &s->wish->room;

	r->daemon_ping_id = 0;
	r->answer = ROOM_UNANSWERED;
	r->awaits_daemon_until_ns = MAX(r->awaits_daemon_until_ns, clock_mono_ns() + SHUTDOWN_NS);
	if (r->state == ROOM_ASKED || r->state == ROOM_ELSEWHERE)
		decide(s);
}

void room_daemon_came(struct shepherd *s)
{
	const struct room *r = &s->wish->room;

	if (shepherd_on_disk(s) && (r->evicted || r->called))
		ask(s);
}

void room_guest_freezes(struct shepherd *s)
{
	struct room *r = &s->wish->room;

	r->evicted = 0;
	r->stays = r->may_thaw = false;
	if (r->called && r->state == ROOM_ASKED)
		return;
	loop_remove(take_ptr(r->timer));
	r->state = ROOM_CALM;
	r->called = false;
}

/* A keeper on disk would hold up the process whose pages it has. */
static bool belongs_on_disk(const struct shepherd *s)
{
	return s->wish->room.answer == ROOM_UNANSWERED && strcmp(s->facts.comm, KEEPER_COMM) != 0;
}

bool room_wants_disk(const struct shepherd *s)
{
	return belongs_on_disk(s) && may_freeze_now(s) && !freezer_holds(s->pid);
}

void room_stay(struct shepherd *s)
{
	struct room *r = &s->wish->room;
	unsigned reason = r->evicted;
	struct err e = {0};

	r->stays = false;
	if (freezer_holds(s->pid)) { /* its deputy cannot be stopped */
		await(s, THAW_LOOK_NS);
		return;
	}
	if (belongs_on_disk(s) && !may_freeze_now(s) && r->postponed++ < POSTPONED_MOST) {
		await(s, THAW_LOOK_NS);
		return;
	}
	log_info("process %d remains on %s although %s: home has granted no room", s->pid, s->host,
		 reason_sentence(reason));
	if (shepherd_let_stay(s, &e) < 0)
		log_warn("process %d was not let go in order: %s", s->pid, e.text);
}

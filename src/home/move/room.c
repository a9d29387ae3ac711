/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A host that is short of memory or shuts down sends its guest home past both daemons, and SIGTERM calls it home. The
 * process itself needs neither, so godwitd is asked whether it fits (node/move/homecoming.c).
 * Promise: a guest that its host holds for that is moved or let go in time, whatever godwitd does. Without an answer,
 * godwitd's last word holds. Must not: delay a process that needs home for a call or a signal.
 *
 *   MEASURES   waits for LINK_PONG, as a guest that outgrows its host is larger than its last figures say
 *   ASKED      waits for HELPER_ROOM
 *   ELSEWHERE  godwitd tries other nodes; waits for its order, or for HELPER_ROOM
 *
 * What a guest allocates during its move is not foreseen.
 */
#include "room.h"
#include "home/core/heartbeat.h"
#include "next_host.h"
#include "home/orders.h"
#include "precopy.h"
#include "relay.h"
#include "home/step.h"

#include <errno.h>

#include "base/clock.h"
#include "base/freezer.h"
#include "base/log.h"
#include "wire/reasons.h"

#define MEASURE_NS NSEC_PER_SEC
#define ANSWER_NS (5 * NSEC_PER_SEC)
#define ELSEWHERE_NS (60 * NSEC_PER_SEC)
#define THAW_LOOK_NS (500 * NSEC_PER_MSEC)

/* After `pkill -u` the process has the signal, too, and may have to save its work soon. So it runs while its memory
 * comes. */
static void call_home(struct shepherd *s)
{
	if (!orders_may_precopy(s) || freezer_holds(s->pid) || next_host_order(s) || next_host_is_awaited(s) ||
	    !precopy_begin(s))
		shepherd_want_home_now(s, REASON_LEAVING);
	else
		s->wish->follows = true;
}

static void decide(struct shepherd *s)
{
	struct room *r = &s->wish->room;

	loop_remove(take_ptr(r->timer));
	r->state = ROOM_CALM;
	r->stays = r->none && r->evicted && !shepherd_on_disk(s);
	if (!r->none && r->evicted && (!s->wish->stands || s->wish->optional))
		shepherd_want_home(s, r->evicted, 0);
	else if (!r->none && r->called && s->host[0])
		call_home(s);
	r->called = false;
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
	const struct wire_helper_room_ask m = {.bytes = s->rss, .evicted = r->evicted != 0};
	_cleanup_(buf_release) struct buf b = {0};

	buf_init(&b, 0);
	r->state = ROOM_ASKED;
	if (r->judged && wire_helper_room_ask_encode(&m, &b) == 0 && shepherd_say(s, &b) == 0)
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
	decide(s);
}

void room_evicted(struct shepherd *s, unsigned reason)
{
	struct room *r = &s->wish->room;

	r->evicted = reason;
	if (r->state != ROOM_CALM)
		return;
	if (shepherd_on_disk(s)) {
		ask(s);
		return;
	}
	r->state = ROOM_MEASURES;
	r->ping_id = heartbeat_at_once(s);
	await(s, MEASURE_NS);
}

void room_called(struct shepherd *s)
{
	s->wish->room.called = true;
	if (s->wish->room.state == ROOM_CALM)
		ask(s);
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
	struct wire_helper_room m;

	if (wire_helper_room_decode(&m, body, n) < 0)
		return -EPROTO;
	r->judged = true;
	r->none = m.room != HELPER_ROOM_YES;
	if (!m.answers || (r->state != ROOM_ASKED && r->state != ROOM_ELSEWHERE))
		return 0;
	r->state = ROOM_ELSEWHERE;
	if (m.room == HELPER_ROOM_WAIT)
		await(s, ELSEWHERE_NS);
	else
		decide(s);
	return 0;
}

void room_daemon_gone(struct shepherd *s)
{
	s->wish->room.judged = false;
	s->wish->room.daemon_ping_id = 0;
	if (s->wish->room.state != ROOM_CALM)
		decide(s);
}

void room_guest_freezes(struct shepherd *s)
{
	struct room *r = &s->wish->room;

	r->evicted = 0;
	r->stays = false;
	if (r->called && r->state == ROOM_ASKED)
		return;
	loop_remove(take_ptr(r->timer));
	r->state = ROOM_CALM;
	r->called = false;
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
	log_info("process %d remains on %s although %s: home has no room", s->pid, s->host, reason_sentence(reason));
	if (shepherd_let_stay(s, &e) < 0)
		log_warn("process %d was not let go in order: %s", s->pid, e.text);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Asks godwitd whether the process fits at home (node/move/homecoming.c). A host that is short of memory or shuts down
 * sends its guest home past both daemons, and SIGTERM calls it home. The process itself needs neither return.
 * move/admit.c applies the answer.
 * Promise: a process on disk comes home only with memory that godwitd has granted for it, whatever the reason for its
 * return. A guest that its host holds is moved or released in time, whatever godwitd does. A guest that needs home, for
 * a call, a signal or another process, waits for as long as godwitd says. A small guest asks only while godwitd says
 * that the small ones would not all fit. Must not: delay a fatal signal, or let a guest keep running while a writer
 * waits for its lease.
 *
 * Without an answer, a process on disk waits for one, and an evicted guest is frozen on disk to wait there. Only a
 * guest that SIGTERM calls goes by what godwitd said last: its shepherd is about to be killed, so it cannot wait
 * anywhere.
 *
 *    MEASURES   waits for LINK_PONG, as a guest that outgrows its host is larger than its last figures say
 *    ASKED      waits for HELPER_ROOM
 *    ELSEWHERE  godwitd tries other nodes; waits for its order, or for HELPER_ROOM
 *
 * What a guest allocates during its move is not foreseen.
 */
#include "room.h"
#include "home/core/daemon.h"
#include "home/core/fate.h"
#include "home/core/home_request.h"
#include "home/memory/leases.h"
#include "home/memory/precopy.h"
#include "home/transport/heartbeat.h"
#include "next_host.h"
#include "status.h"

#include <errno.h>
#include <signal.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/freezer.h"
#include "base/log.h"
#include "wire/reasons.h"

#define MEASURE_NS NSEC_PER_SEC
#define ANSWER_NS (5 * NSEC_PER_SEC)
#define ELSEWHERE_NS (60 * NSEC_PER_SEC)
#define DAEMON_NS (300 * NSEC_PER_SEC) /* A guest that was refused waits so long for the next daemon. */
#define SHUTDOWN_NS (20 * NSEC_PER_SEC) /* A daemon that is only restarted is back long before. */

/* After `pkill -u` the process has the signal, too, and may have to save its work soon. So it runs while its memory
 * comes. */
static int call_home(struct shepherd *s)
{
	bool has_next_host = next_host_order(s) || next_host_is_awaited(s);
	int r = 0;

	s->request->room.may_return = true;
	if (precopy_is_possible(s) && !freezer_holds(s->pid) && !has_next_host)
		r = precopy_start(s);
	if (r == 0)
		shepherd_want_home_now(s, REASON_LEAVING);
	if (r > 0)
		s->request->follows = true;
	return MIN(r, 0);
}

static int decide(struct shepherd *s)
{
	struct room *r = &s->request->room;
	bool on_disk = shepherd_on_disk(s), granted = r->answer == ROOM_GRANTED;
	bool did_fit = r->answer == ROOM_UNANSWERED && !r->none && !on_disk && !r->evicted;
	bool obeys_call = (granted || did_fit) && r->called && s->host[0];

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
	if (granted && r->evicted && (!s->request->pending || s->request->optional))
		shepherd_want_home(s, r->evicted, 0);
	else if (obeys_call && call_home(s) < 0)
		return -ECANCELED;
	r->called &= on_disk && r->answer == ROOM_UNANSWERED; /* The next daemon is asked. */
	return 0;
}

static void on_late(void *arg);

int room_await(struct shepherd *s, uint64_t ns)
{
	struct room *r = &s->request->room;

	loop_remove(r->timer);
	r->timer = loop_add_timer(s->loop, clock_mono_ns() + ns, on_late, s);
	if (!r->timer)
		return decide(s);
	return 0;
}

int room_ask(struct shepherd *s)
{
	struct room *r = &s->request->room;
	bool has_other_way = s->request->optional || leases_any_broken(s); /* The guest can stay, or wait on disk. */
	const struct wire_helper_room_ask m = {
	    .bytes = s->rss, .evicted = r->evicted != 0, .needed = r->needed && !has_other_way};
	_cleanup_(buf_release) struct buf b = {0};

	buf_init(&b, 0);
	r->state = ROOM_ASKED;
	r->answer = ROOM_UNANSWERED;
	if (orders_connection(s) >= 0 && wire_helper_room_ask_encode(&m, &b) == 0 && shepherd_say(s, &b) == 0)
		return room_await(s, ANSWER_NS);
	return decide(s);
}

static void on_late(void *arg)
{
	struct shepherd *s = arg;
	struct room *r = &s->request->room;

	r->timer = nullptr;
	if (r->state == ROOM_MEASURES) {
		(void)room_ask(s);
		return;
	}
	if (r->state != ROOM_CALM)
		log_warn("godwitd has not said in time where process %d has room", s->pid);
	if (r->state != ROOM_ASKED || !shepherd_on_disk(s)) /* On disk, a late answer is just as good. */
		(void)decide(s);
}

int room_evicted(struct shepherd *s, unsigned reason)
{
	struct room *r = &s->request->room;

	r->evicted = reason;
	r->postponed = 0;
	r->yields_to_writer = false;
	if (r->state != ROOM_CALM)
		return 0;
	if (shepherd_on_disk(s)) {
		shepherd_say_status(s); /* godwitd may not know yet where the process is. */
		return room_ask(s);
	}
	r->state = ROOM_MEASURES;
	r->ping_id = heartbeat_at_once(s);
	return room_await(s, MEASURE_NS);
}

/* Godwit and the process have both been told to end, and no daemon is left to grant the memory for its handler. */
static void on_shutdown_late(void *arg)
{
	struct shepherd *s = arg;
	struct room *r = &s->request->room;

	r->shutdown_timer = nullptr;
	if (!shepherd_on_disk(s) || !r->called)
		return;
	if (orders_connection(s) < 0 && inspect_pending(s->pid, SIGTERM))
		(void)deputy_kill(s, REASON_NO_DAEMON,
				  "it has got SIGTERM, and godwitd is not running to find memory for it");
	else
		r->shutdown_timer = loop_add_timer(s->loop, clock_mono_ns() + SHUTDOWN_NS, on_shutdown_late, s);
}

int room_called(struct shepherd *s)
{
	struct room *r = &s->request->room;

	r->called = true;
	if (shepherd_on_disk(s) && !r->shutdown_timer)
		r->shutdown_timer = loop_add_timer(s->loop, clock_mono_ns() + SHUTDOWN_NS, on_shutdown_late, s);
	if (r->state == ROOM_CALM)
		return room_ask(s);
	return 0;
}

int room_measure(struct shepherd *s, const uint8_t *body, size_t n)
{
	if (s->link)
		s->request->room.daemon_ping_id = heartbeat_at_once(s);
	if (shepherd_on_disk(s))
		return room_measured(s, UINT64_MAX);
	return 0;
}

int room_measured(struct shepherd *s, uint64_t ping_id)
{
	struct room *r = &s->request->room;

	if (r->daemon_ping_id && ping_id >= r->daemon_ping_id) {
		_cleanup_(buf_release) struct buf b = {0};

		buf_init(&b, 0);
		r->daemon_ping_id = 0;
		if (wire_helper_measured_encode(&(struct wire_helper_measured){.bytes = s->rss}, &b) == 0)
			(void)shepherd_try_say(s, &b); /* If this is dropped, godwitd goes by the last figures. */
	}
	if (r->state == ROOM_MEASURES && ping_id >= r->ping_id)
		return room_ask(s);
	return 0;
}

int room_told(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct room *r = &s->request->room;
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
		return room_await(s, ELSEWHERE_NS);
	return decide(s);
}

int room_daemon_gone(struct shepherd *s)
{
	struct room *r = &s->request->room;

	r->daemon_ping_id = 0;
	r->answer = ROOM_UNANSWERED;
	r->awaits_daemon_until_ns = MAX(r->awaits_daemon_until_ns, clock_mono_ns() + SHUTDOWN_NS);
	if (r->state == ROOM_ASKED || r->state == ROOM_ELSEWHERE)
		return decide(s);
	return 0;
}

int room_daemon_came(struct shepherd *s)
{
	const struct room *r = &s->request->room;

	if (shepherd_on_disk(s) && (r->evicted || r->called))
		return room_ask(s);
	return 0;
}

void room_guest_freezes(struct shepherd *s)
{
	struct room *r = &s->request->room;

	r->evicted = 0;
	r->stays = r->may_thaw = false;
	if (r->called && r->state == ROOM_ASKED)
		return;
	loop_remove(take_ptr(r->timer));
	r->state = ROOM_CALM;
	r->called = false;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Connects to godwitd, and carries out its orders. core/daemon.c and host/status.c send the reports.
 * Promise: every order is answered by HELPER_MOVED, and a restarted godwitd finds this shepherd again. Must not: depend
 * on godwitd for anything that the process needs while it is away.
 */
#include "orders.h"
#include "home/checkpoint/checkpoint.h"
#include "home/checkpoint/disk.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/child.h"
#include "home/core/fate.h"
#include "home/core/transfer.h"
#include "home/core/tty_notice.h"
#include "home/host/next_host.h"
#include "home/host/room.h"
#include "home/host/status.h"
#include "home/loan/late_errors.h"
#include "home/loan/loans.h"
#include "home/memory/precopy.h"
#include "home/memory/shared_objects.h"
#include "home/move/comehome.h"
#include "home/move/exit.h"
#include "home/move/leave.h"
#include "home/move/pause.h"
#include "home/move/relay.h"
#include "home/spill/rounds.h"
#include "home/spill/spill.h"
#include "home/transport/heartbeat.h"
#include "home/transport/stats.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/sock.h"
#include "wire/reasons.h"

#define RECONNECT_NS (500 * NSEC_PER_MSEC)
/* Estimates assume this speed of a link, and this fixed cost of a move. docs/measurements.md has the measurements. */
#define ESTIMATE_BYTES_PER_US 700
#define ESTIMATE_FIXED_US 5000

static void disconnect(struct orders *o)
{
	loop_remove(take_ptr(o->watch));
	(void)close(take_fd(&o->helper));
	o->mig = 0;
	for (int i = 0; i < ORDER_PLACE__MAX; i++) /* No daemon waits for these orders any more. */
		buf_clear(&o->waiting[i]);
}

void orders_forget(struct shepherd *s)
{
	s->orders->watch = nullptr; /* The epoll instance is shared with the parent's shepherd. */
	disconnect(s->orders);
	stats_forget(s);
}

/* REASON_LINK_LOST means that a process has ended. Here only the link to a new node has failed, before the process had
 * moved there, so the process continues. */
static void target_lost(const struct shepherd *s, const struct wire_helper_move *m, struct err *e)
{
	bool broken = (!e->reason || e->reason == REASON_INTERNAL) && (e->code == -ECONNRESET || e->code == -EPIPE);
	char to[65];

	(void)!wire_str_copy(to, sizeof(to), m->host);
	if (!e->reason && e->code == -ETIMEDOUT) {
		e->reason = REASON_TIMEOUT;
		(void)err_prefix(e, "the move to %s has stalled; process %d stays where it is", to, s->pid);
	}
	if (e->reason != REASON_LINK_LOST && !broken)
		return;
	e->reason = REASON_NODE_UNREACHABLE;
	/* The link's own error is not what the user needs to know first. */
	(void)err_prefix(e, "%s was lost on the way; process %d goes on %s%s", to, s->pid,
			 s->host[0] ? "on " : "at home", s->host);
}

/* Returns 1 if the move has to wait for the next host. */
static int move_to_next_host(struct shepherd *s, const struct wire_helper_move *m, struct err *e)
{
	_cleanup_link_ struct link *to = nullptr;
	int r = relay_connect(s, m, &to, e);

	if (r == 0)
		r = spill_all(s, e);
	return r != 0 ? r : relay_move(s, m, take_ptr(to), e);
}

/* Tries any move except a return home. A dry run only finds out how much would travel. Returns 1 if the move has to
 * wait. */
static int try_move(struct shepherd *s, const struct wire_helper_move *m, struct err *e)
{
	int r = 0;

	if (!m->dry_run && wire_str_equal(m->host, HOST_DISK))
		return disk_freeze(s, e);
	if (!m->dry_run)
		return s->host[0] ? move_to_next_host(s, m, e) : shepherd_leave_home(s, m, e);
	if (!s->host[0])
		r = shepherd_leave_home(s, m, e);
	s->move_bytes = s->host[0] ? s->rss : s->facts.dirty_bytes;
	return r;
}

static int refuse_move(const struct shepherd *s, const struct wire_helper_move *m, struct err *e)
{
	if (fault_point(FAULT_SHEP_ORDERED) < 0)
		return err_reason(e, REASON_FAULT, -EIO, "fault point shep-ordered");
	if (m->dry_run)
		return 0;
	if (pause_refuse_move(s, e) < 0)
		return e->code;
	if (s->host[0] && !s->link)
		return err_reason(e, REASON_BUSY, -EAGAIN, "process %d is just being born on %s", s->pid, s->host);
	if (s->lent || s->shares)
		return err_reason(e, REASON_BUSY, -EAGAIN, "process %d shares its memory with its %s, in vfork()",
				  s->pid, s->lent ? "child" : "parent");
	if (wire_str_equal(m->host, s->host))
		return err_reason(e, REASON_ALREADY_THERE, -EALREADY, "process %d is there already", s->pid);
	/* A return that the guest itself needs waits for the thaw instead. */
	return m->host.len ? 0 : shepherd_refuse_frozen(s, e);
}

static void answer_move(struct shepherd *s, const struct wire_helper_move *m, struct err *e)
{
	uint64_t estimate_ns = (ESTIMATE_FIXED_US + s->move_bytes / ESTIMATE_BYTES_PER_US) * NSEC_PER_USEC;
	/* After a move that got further than the inspection, a pause needs a new shepherd. */
	bool stays_paused = pause_is_ordered(s) && (m->dry_run || s->facts.n);

	target_lost(s, m, e);
	if (m->dry_run) /* The total time is estimated too, instead of the time of the inspection. */
		s->orders->started_ns = clock_mono_ns() - estimate_ns - ESTIMATE_FIXED_US * NSEC_PER_USEC;
	shepherd_say_moved(s, e, m->dry_run ? estimate_ns : s->freeze_ns);
	if (stays_paused) {
		shared_objects_drop(s);
		return;
	}
	if (!s->host[0])
		shepherd_end(s, HELPER_END_HOME, e->reason, "process %d stays home%s%s", s->pid, e->code ? ": " : "",
			     e->code ? e->text : "");
	if (!m->dry_run) /* With the CPU time of the last report, the process would seem idle. */
		shepherd_say_status(s);
}

/* The order replaces any that was postponed earlier, which godwitd has given up. */
static void keep_order(struct shepherd *s, struct buf *order)
{
	struct buf *place = &s->orders->waiting[ORDER_PUT_OFF], earlier = *place;

	*place = *order;
	*order = earlier;
}

/* Postpones an order that cannot be carried out yet. A process that lacks some of its memory would be frozen until the
 * rest has arrived. That wait has no limit, as memory arrives for as long as the link lives. So an order to stay in
 * place tells godwitd when all has arrived. A young child soon has helpers of its own, or has ended. Returns 1 if the
 * order is postponed. */
static int put_off(struct shepherd *s, const struct wire_helper_move *m, struct buf *order)
{
	bool overtakes = next_host_order(s) && next_host_order(s) != m->mig;
	bool must_wait = preexec_any(s) || postcopy_under_way(s) || next_host_is_awaited(s);

	if (m->dry_run || !(must_wait || overtakes))
		return 0;
	if (overtakes)
		next_host_drop(s);
	keep_order(s, order);
	/* Home need not wait for memory that it still has. */
	if (!m->host.len && precopy_is_possible(s) && precopy_start(s) < 0)
		return -ECANCELED;
	return 1;
}

static int start_return(struct shepherd *s)
{
	int r = shepherd_on_disk(s) ? 0 : precopy_start(s);

	if (r < 0)
		return r;
	return r > 0 ? ORDER_IS_TAKEN : ORDER_IS_FOR_HOME;
}

int orders_carry_out(struct shepherd *s, enum order_place which)
{
	_cleanup_(buf_release) struct buf order = s->orders->waiting[which];
	struct wire_helper_move m;
	struct err e = {0};
	int r;

	buf_init(&s->orders->waiting[which], 0);
	(void)!wire_helper_move_decode(&m, buf_head(&order), order.len); /* note_move() has validated the order. */
	if (s->orders->mig != m.mig)
		s->orders->started_ns = clock_mono_ns();
	s->orders->mig = m.mig;
	r = put_off(s, &m, &order);
	if (r != 0)
		return r < 0 ? r : ORDER_IS_TAKEN;
	s->move_bytes = 0;
	s->facts.n = 0;
	(void)!wire_str_copy(s->orders->home, sizeof(s->orders->home), m.home);
	if (!s->host[0]) {
		s->cpu_us = m.cpu_us;
		s->cpu_sys_us = m.cpu_sys_us < m.cpu_us ? m.cpu_sys_us : m.cpu_us;
	}
	r = refuse_move(s, &m, &e);
	if (r == 0 && !m.dry_run && !m.host.len)
		return start_return(s);
	if (r == 0)
		r = try_move(s, &m, &e);
	if (fate_is_pending(s)) /* The rollback or the end answers the order. */
		return -ECANCELED;
	if (r > 0) {
		keep_order(s, &order);
		return ORDER_IS_TAKEN;
	}
	if (r < 0 && !e.code)
		(void)err_set(&e, r, "the move failed: %s", strerror(-r));
	answer_move(s, &m, &e);
	return ORDER_IS_TAKEN;
}

static int note_move(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_helper_move m;
	int r = wire_helper_move_decode(&m, body, n);

	return r < 0 ? r : buf_append(&s->orders->waiting[ORDER_NEW], body, n);
}

static int set_trace(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_helper_trace_on m;
	int r = wire_helper_trace_on_decode(&m, body, n);

	if (r < 0)
		return r;
	s->trace = m.on;
	return stats_trace(s, m.on == TRACE_SERVED);
}

static int tell_sentence(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_helper_tell m;
	char text[401];
	int r = wire_helper_tell_decode(&m, body, n);

	if (r < 0)
		return r;
	(void)!wire_str_copy(text, sizeof(text), m.sentence);
	tty_notice_owner(s->pid, "%s", text);
	if (!s->host[0] && !pause_keeps_shepherd(s))
		shepherd_end(s, HELPER_END_HOME, REASON_NONE, "process %d stays home", s->pid);
	return 0;
}

static int give_up_host(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_helper_give_up m;
	int r = wire_helper_give_up_decode(&m, body, n);

	if (r == 0 && s->host[0] && wire_str_equal(m.node, s->host))
		return host_lost(s, REASON_LINK_LOST, "its host was removed from the cluster");
	return r;
}

static int apply_settings(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_helper_settings m;
	int r = wire_helper_settings_decode(&m, body, n);

	if (r == 0)
		r = heartbeat_configure(s, &m);
	if (r == 0)
		r = loans_allow_direct(s, m.direct, m.loose);
	return r < 0 ? r : loans_allow(s, m.lend);
}

/* What godwitd may send, and which function handles it. */
static const struct order {
	enum wire_type type;
	int (*handler)(struct shepherd *s, const uint8_t *body, size_t n);
} orders[] = {
    {WIRE_HELPER_MOVE, note_move},
    {WIRE_HELPER_TRACE_ON, set_trace},
    {WIRE_HELPER_ROOM, room_told},
    {WIRE_HELPER_PAUSE, pause_ordered},
    {WIRE_HELPER_MEASURE, room_measure},
    {WIRE_HELPER_SETTINGS, apply_settings},
    {WIRE_HELPER_TELL, tell_sentence},
    {WIRE_HELPER_GIVE_UP, give_up_host},
    {WIRE_HELPER_CHECKPOINTS, checkpoints_configure},
    {WIRE_HELPER_CHECKPOINT, checkpoint_wanted},
    {WIRE_HELPER_CHECKPOINT_TURN, checkpoint_turn},
    {WIRE_HELPER_KEEPER, spill_order_keeper},
};

static bool outlives_daemon(const struct shepherd *s)
{
	return s->host[0] || pause_is_ordered(s);
}

static void schedule_reconnect(struct shepherd *s)
{
	if (!loop_add_timer(s->loop, clock_mono_ns() + RECONNECT_NS, shepherd_connect_helper, s))
		log_warn("godwitd will not be looked for again: out of memory");
}

static void on_helper(void *arg, int fd, uint32_t events)
{
	struct shepherd *s = arg;
	struct wire_header h;
	uint8_t msg[4096];
	_cleanup_close_ int passed = -1;
	ssize_t n = sock_recv_fd(fd, msg, sizeof(msg), &passed);
	int r;

	if (n == -EAGAIN || n == -EINTR)
		return;
	if (n < WIRE_HEADER_SIZE) {
		disconnect(s->orders);
		next_host_drop(s);
		(void)room_daemon_gone(s); /* A process that goes back to its checkpoint needs the next daemon, too. */
		checkpoints_daemon_gone(s);
		if (!outlives_daemon(s))
			shepherd_end(s, HELPER_END_HOME, REASON_NO_DAEMON, "godwitd went away; process %d stays home",
				     s->pid);
		schedule_reconnect(s);
		return;
	}
	r = wire_header_decode(msg, &h);
	if (r == 0 && h.length != (size_t)n - WIRE_HEADER_SIZE)
		r = -EPROTO;
	if (r == 0 && h.type == WIRE_HELPER_CHECKPOINTS && passed >= 0)
		undo_set_notifier(s, take_fd(&passed));
	for (size_t i = 0; r == 0 && i < ARRAY_SIZE(orders); i++) {
		if (orders[i].type == h.type)
			r = orders[i].handler(s, msg + WIRE_HEADER_SIZE, h.length);
	}
	if (r < 0 && !fate_is_pending(s))
		log_warn("an order of godwitd is not understood: %s", strerror(-r));
}

static int say_hello(struct shepherd *s, uint64_t link_id)
{
	enum helper_state at_home = pause_is_ordered(s) ? HELPER_PAUSED : HELPER_HOME;
	struct wire_helper_hello m = {.kind = HELPER_SHEPHERD,
				      .state = s->host[0] ? HELPER_AWAY : at_home,
				      .pid = s->pid,
				      .start_time = s->start_time,
				      .home = wire_str(s->orders->home),
				      .host = wire_str(s->host),
				      .link_id = link_id};
	struct buf b;
	int r;

	buf_init(&b, DAEMON_MESSAGE_MAX);
	r = wire_helper_hello_encode(&m, &b);
	return r < 0 ? r : shepherd_say(s, &b);
}

int shepherd_greet(struct shepherd *s, int helper, uint64_t link_id)
{
	int r;

	s->orders->helper = helper;
	s->orders->watch = loop_add_fd(s->loop, helper, EPOLLIN, on_helper, s);
	r = s->orders->watch ? say_hello(s, link_id) : -ENOMEM;
	loans_note_new_daemon(s);
	late_errors_tell_daemon(s);
	(void)room_daemon_came(s); /* The connection is kept for a rollback or the end. */
	return r == -EPIPE || r == -ECONNRESET ? 0 : r; /* on_helper() will see the hangup. */
}

/* A daemon that does not know this shepherd accepts its next connection after this signal: node/move/roster.c. */
static void prove_rights(int connection)
{
	pid_t pid;
	uid_t uid;
	gid_t gid;

	if (sock_peer_cred(connection, &pid, &uid, &gid) == 0 && pid > 0)
		(void)kill(pid, HELPER_PROOF_SIGNAL);
}

void shepherd_connect_helper(void *arg)
{
	struct shepherd *s = arg;
	char path[200];

	(void)snprintf(path, sizeof(path), "%s/helper.sock", s->run_dir);
	s->orders->helper = sock_connect_unix(path, SOCK_SEQPACKET, nullptr);
	if (s->orders->helper >= 0 && outlives_daemon(s))
		prove_rights(s->orders->helper);
	if (s->orders->helper >= 0 && shepherd_greet(s, s->orders->helper, 0) < 0)
		disconnect(s->orders);
	s->status_due |= s->host[0] != '\0'; /* A new daemon needs the figures even of an idle process. */
	if (s->orders->helper >= 0)
		return;
	if (!outlives_daemon(s))
		shepherd_end(s, HELPER_END_HOME, REASON_NO_DAEMON, "godwitd cannot be reached");
	schedule_reconnect(s);
}

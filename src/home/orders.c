/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The conversation with godwitd.
 * Promise: every order is answered by HELPER_MOVED; a godwitd that is restarted finds this shepherd again. Must not:
 * depend on godwitd for anything that the process needs while it is away.
 */
#include "orders.h"
#include "home/checkpoint/checkpoint.h"
#include "home/checkpoint/disk.h"
#include "home/move/spill.h"
#include "home/core/deputy.h"
#include "home/loan/late_errors.h"
#include "home/loan/loans.h"
#include "home/memory/shared_objects.h"
#include "home/move/leave.h"
#include "home/core/link.h"
#include "home/core/undo.h"
#include "home/move/next_host.h"
#include "home/move/pause.h"
#include "home/move/postcopy.h"
#include "home/move/precopy.h"
#include "home/move/relay.h"
#include "home/move/linger.h"
#include "home/core/stats.h"
#include "step.h"
#include "home/core/tty_notice.h"
#include "home/task/preexec.h"
#include "home/core/heartbeat.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/freezer.h"
#include "base/log.h"
#include "base/sock.h"
#include "image/handover.h"
#include "wire/reasons.h"

#define RECONNECT_NS (500 * NSEC_PER_MSEC)
#define LINGER_NS (10 * NSEC_PER_SEC)
#define MESSAGE_MAX ((size_t)128 << 10)
/* For estimates: what a link carries in a second, and what a move costs besides. Measured: docs/measurements.md. */
#define ESTIMATE_BYTES_PER_US 700
#define ESTIMATE_FIXED_US 5000

struct orders {
	int helper; /* connection to godwitd, -1 while it is away */
	struct loop_watch *watch;
	char home[65]; /* this node's name */
	struct buf waiting[ORDER_PLACE__MAX]; /* HELPER_MOVE; empty: none */
	uint64_t mig; /* of the order under way; 0: none */
	uint64_t begun_ns;
};

struct orders *orders_new(void)
{
	struct orders *o = calloc(1, sizeof(*o));

	if (o)
		o->helper = -1;
	return o;
}

static void disconnect(struct orders *o)
{
	loop_remove(take_ptr(o->watch));
	(void)close(take_fd(&o->helper));
	o->mig = 0;
	for (int i = 0; i < ORDER_PLACE__MAX; i++) /* nobody waits for them any more */
		buf_clear(&o->waiting[i]);
}

void orders_forget(struct shepherd *s)
{
	s->orders->watch = NULL; /* its epoll is the maker's, too */
	disconnect(s->orders);
	stats_forget(s);
}

int orders_connection(const struct shepherd *s)
{
	return s->orders->helper;
}

bool orders_has(const struct shepherd *s, enum order_place which)
{
	return s->orders->waiting[which].len;
}

bool orders_want_host(const struct shepherd *s)
{
	const struct buf *b = &s->orders->waiting[ORDER_PUT_OFF];
	struct wire_helper_move m;

	return b->len && wire_helper_move_decode(&m, buf_head(b), b->len) == 0 && m.host.len;
}

int shepherd_say(struct shepherd *s, struct buf *b)
{
	ssize_t n = s->orders->helper >= 0 && b->len ? sock_send_fd(s->orders->helper, buf_head(b), b->len, -1) : 0;

	buf_release(b);
	return n < 0 ? (int)n : 0;
}

bool shepherd_say_if_room(struct shepherd *s, struct buf *b)
{
	bool said = sock_has_room(s->orders->helper, 2 * HANDOVER_ROOM) && shepherd_say(s, b) >= 0;

	buf_release(b);
	return said;
}

/* An order to come home is tried while it is put off. If that fails, it is not carried out a second time. */
static void forget_answered(struct shepherd *s)
{
	struct buf *order = &s->orders->waiting[ORDER_PUT_OFF];
	struct wire_helper_move m;

	if (order->len && wire_helper_move_decode(&m, buf_head(order), order->len) == 0 && m.mig == s->orders->mig)
		buf_clear(order);
	if (next_host_order(s) == s->orders->mig)
		next_host_drop(s);
	s->orders->mig = 0;
}

void shepherd_say_moved(struct shepherd *s, const struct err *e, uint64_t freeze_ns)
{
	struct wire_refusal refusals[INSPECT_REASONS_MAX];
	struct wire_helper_moved m = {.mig = s->orders->mig,
				      .error = e->code,
				      .reason = e->reason,
				      .sentence = wire_str(e->text),
				      .host = wire_str(s->host),
				      .freeze_us = freeze_ns / NSEC_PER_USEC,
				      .total_us = (clock_mono_ns() - s->orders->begun_ns) / NSEC_PER_USEC,
				      .bytes = s->move_bytes};
	struct buf b;

	if (!s->orders->mig)
		return;
	for (size_t i = 0; i < s->facts.n; i++)
		refusals[i] = (struct wire_refusal){.reason = s->facts.reasons[i].reason,
						    .sentence = wire_str(s->facts.reasons[i].sentence)};
	m.refusals = (struct wire_list){.items = refusals, .count = e->code ? (uint32_t)s->facts.n : 0};
	if (!e->code)
		m.sentence.len = 0;
	buf_init(&b, MESSAGE_MAX);
	if (wire_helper_moved_encode(&m, &b) < 0 || shepherd_say(s, &b) < 0)
		log_warn("the result of a move could not be reported");
	forget_answered(s);
}

void shepherd_say_status(struct shepherd *s)
{
	struct wire_call_count counts[ARRAY_SIZE(s->counts)];
	struct wire_served_count served[SERVED_CALLS];
	struct wire_helper_status m = {.pid = s->pid,
				       .host = wire_str(s->host),
				       .state = s->host[0] ? HELPER_AWAY : HELPER_HOME,
				       .stopped = s->host[0] && s->head.stopped,
				       .cpu_us = s->cpu_us,
				       .cpu_sys_us = s->cpu_sys_us,
				       .rss = s->rss,
				       .calls = s->calls,
				       .bytes_in = s->bytes_in,
				       .bytes_out = s->bytes_out,
				       .last_home_reason = s->wish->told};
	uint32_t n = 0;
	struct buf b;

	for (size_t i = 0; i < ARRAY_SIZE(s->counts); i++) {
		if (s->counts[i].forwarded || s->counts[i].brought_home)
			counts[n++] = (struct wire_call_count){.nr = (uint16_t)i,
							       .forwarded = s->counts[i].forwarded,
							       .brought_home = s->counts[i].brought_home};
	}
	m.counts = (struct wire_list){.items = counts, .count = n};
	stats_fill_status(s, &m, served);
	loans_say_channels(s);
	buf_init(&b, MESSAGE_MAX);
	s->status_due = wire_helper_status_encode(&m, &b) == 0 && !shepherd_say_if_room(s, &b);
	buf_release(&b);
}

void shepherd_say_speed(struct shepherd *s, uint32_t mib)
{
	struct buf b;

	buf_init(&b, MESSAGE_MAX);
	if (wire_helper_speed_encode(&(struct wire_helper_speed){.mib = mib}, &b) == 0)
		shepherd_say_if_room(s, &b);
	buf_release(&b);
}

int shepherd_say_silence(struct shepherd *s, uint64_t ns)
{
	const struct wire_helper_silence m = {.ms = (uint32_t)(ns / NSEC_PER_MSEC)}; /* a patience fits */
	struct buf b;
	int r;

	buf_init(&b, MESSAGE_MAX);
	r = wire_helper_silence_encode(&m, &b);
	return r < 0 ? r : shepherd_say(s, &b);
}

bool shepherd_say_writes_lost(struct shepherd *s, const char *sentence)
{
	const struct wire_helper_writes_lost m = {.sentence = wire_str(sentence)};
	_cleanup_(buf_release) struct buf b = {0};

	buf_init(&b, MESSAGE_MAX);
	return s->orders->helper >= 0 && wire_helper_writes_lost_encode(&m, &b) == 0 && shepherd_say(s, &b) == 0;
}

void shepherd_say_call(struct shepherd *s, const struct wire_call *call, uint64_t begun_ns, int64_t ret,
		       struct wire_bytes answer)
{
	uint64_t now = clock_mono_ns();
	char line[1000];
	struct wire_helper_trace m = {.time_ns = clock_real_ns(), .us = (now - begun_ns) / NSEC_PER_USEC};
	struct buf b;

	sysc_decode(call->nr, call->args, call->segments.data, call->segments.len, ret, answer.data, answer.len, line,
		    sizeof(line));
	m.line = wire_str(line);
	buf_init(&b, MESSAGE_MAX);
	if (wire_helper_trace_encode(&m, &b) == 0)
		shepherd_say_if_room(s, &b);
	buf_release(&b);
}

/* godwitd logs a move that is refused, and a dry run is no news. */
static enum log_level level_of_end(const struct shepherd *s, enum helper_end how)
{
	if (how == HELPER_END_LOST)
		return LOG_ERROR_;
	return how == HELPER_END_HOME && !s->link && s->orders->begun_ns ? LOG_DEBUG_ : LOG_INFO_;
}

/* KILL may still wait behind megabytes of a file. Nobody else may have to wait for that, so the shepherd first lets go
 * of godwitd and of the process's files, with their locks and leases. */
static void linger(struct link *link)
{
	unsigned fd = (unsigned)link_fd(link);

	if (fd > 0)
		(void)close_range(0, fd - 1, 0);
	(void)close_range(fd + 1, ~0U, 0);
	link_linger(link, clock_mono_ns() + LINGER_NS);
}

void shepherd_end(struct shepherd *s, enum helper_end how, unsigned reason, const char *fmt, ...)
{
	struct wire_helper_ended m = {.pid = s->pid, .reason = reason, .process = (uint8_t)how};
	char text[400];
	struct buf b;
	va_list ap;

	pause_release(s);
	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	m.sentence = wire_str(text);
	/* What it did since the last figures would be told to nobody. */
	shepherd_say_status(s);
	if (s->orders->mig) {
		struct err e = {0};

		(void)err_reason(&e, how == HELPER_END_DONE ? REASON_NO_SUCH_PROCESS : reason, -ESRCH, "%s", text);
		shepherd_say_moved(s, &e, 0);
	}
	buf_init(&b, MESSAGE_MAX);
	if (wire_helper_ended_encode(&m, &b) == 0)
		(void)!shepherd_say(s, &b);
	log_line(level_of_end(s, how), "%s", text);
	checkpoint_drop(s);
	if (how == HELPER_END_HOME) {
		if (s->orders->helper >= 0)
			(void)close(s->orders->helper); /* nobody has to wait for what is left to do */
		linger_finish(s);
	}
	if (s->link && how != HELPER_END_LOST && link_is_backed_up(s->link))
		linger(s->link);
	_exit(how == HELPER_END_LOST);
}

/* LINK_LOST is for the end of a process. What failed here was only the way to another node, before the process had gone
 * there: the process goes on. */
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
	/* What the link said is not what its user wants to know first. */
	(void)err_prefix(e, "%s was lost on the way; process %d goes on %s%s", to, s->pid,
			 s->host[0] ? "on " : "at home", s->host);
}

/* Any move but that home. A dry run only finds out how much would travel. 1: not yet. */
static int try_move(struct shepherd *s, const struct wire_helper_move *m, struct err *e)
{
	int r = 0;

	if (!m->dry_run && wire_str_equal(m->host, HOST_DISK))
		return disk_freeze(s, e);
	if (!m->dry_run)
		return s->host[0] ? shepherd_go_on(s, m, e) : shepherd_leave_home(s, m, e);
	if (!s->host[0])
		r = shepherd_leave_home(s, m, e);
	s->move_bytes = s->host[0] ? s->rss : s->facts.dirty_bytes;
	return r;
}

int orders_refuse_frozen(const struct shepherd *s, struct err *e)
{
	return freezer_holds(s->pid)
		   ? err_reason(e, REASON_FROZEN, -EBUSY, "process %d cannot come home: " FREEZER_WORDS, s->pid)
		   : 0;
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
	/* What the guest itself needs at home waits for the thaw instead. */
	return m->host.len ? 0 : orders_refuse_frozen(s, e);
}

static void answer_move(struct shepherd *s, const struct wire_helper_move *m, struct err *e)
{
	uint64_t estimate_ns = (ESTIMATE_FIXED_US + s->move_bytes / ESTIMATE_BYTES_PER_US) * NSEC_PER_USEC;
	/* After a move that got further than the inspection, a pause needs a new shepherd. */
	bool stays_paused = pause_is_ordered(s) && (m->dry_run || s->facts.n);

	target_lost(s, m, e);
	if (m->dry_run) /* an estimate of the whole, too, instead of the time that looking took */
		s->orders->begun_ns = clock_mono_ns() - estimate_ns - ESTIMATE_FIXED_US * NSEC_PER_USEC;
	shepherd_say_moved(s, e, m->dry_run ? estimate_ns : s->freeze_ns);
	if (stays_paused) {
		shared_objects_drop(s);
		return;
	}
	if (!s->host[0])
		shepherd_end(s, HELPER_END_HOME, e->reason, "process %d stays home%s%s", s->pid, e->code ? ": " : "",
			     e->code ? e->text : "");
	if (!m->dry_run) /* with the CPU time of the last report it would seem to rest */
		shepherd_say_status(s);
}

/* In the place of one that was put off earlier, which godwitd has given up. */
static void keep_order(struct shepherd *s, struct buf *order)
{
	struct buf *place = &s->orders->waiting[ORDER_PUT_OFF], earlier = *place;

	*place = *order;
	*order = earlier;
}

bool orders_may_precopy(const struct shepherd *s)
{
	return !preexec_any(s) && s->link && !shepherd_on_disk(s) && !s->lent && !s->shares;
}

/* A process that has not got all its memory yet would stand still for the rest of it. However long that takes: the
 * memory comes as long as the link lives. So an order to be where it is tells godwitd when all is there. A young child
 * has helpers of its own in a moment, or has ended. */
static bool put_off(struct shepherd *s, const struct wire_helper_move *m, struct buf *order)
{
	bool overtakes = next_host_order(s) && next_host_order(s) != m->mig;

	if (m->dry_run || (!preexec_any(s) && !postcopy_under_way(s) && !overtakes && !next_host_is_awaited(s)))
		return false;
	if (overtakes)
		next_host_drop(s);
	keep_order(s, order);
	/* Home need not wait for what it still has. */
	if (!m->host.len && orders_may_precopy(s))
		(void)precopy_begin(s);
	return true;
}

enum order_result orders_carry_out(struct shepherd *s, enum order_place which)
{
	_cleanup_(buf_release) struct buf order = s->orders->waiting[which];
	struct wire_helper_move m;
	struct err e = {0};
	int r;

	buf_init(&s->orders->waiting[which], 0);
	(void)!wire_helper_move_decode(&m, buf_head(&order), order.len); /* note_move() has understood it */
	if (s->orders->mig != m.mig)
		s->orders->begun_ns = clock_mono_ns();
	s->orders->mig = m.mig;
	if (put_off(s, &m, &order))
		return ORDER_IS_TAKEN;
	s->move_bytes = 0;
	s->facts.n = 0;
	(void)!wire_str_copy(s->orders->home, sizeof(s->orders->home), m.home);
	if (!s->host[0]) {
		s->cpu_us = m.cpu_us;
		s->cpu_sys_us = m.cpu_sys_us < m.cpu_us ? m.cpu_sys_us : m.cpu_us;
	}
	r = refuse_move(s, &m, &e);
	if (r == 0 && !m.dry_run && !m.host.len)
		return !shepherd_on_disk(s) && precopy_begin(s) ? ORDER_IS_TAKEN : ORDER_IS_FOR_HOME;
	if (r == 0)
		r = try_move(s, &m, &e);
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
		host_lost(s, REASON_LINK_LOST, "its host was removed from the cluster");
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

/* What godwitd may send. */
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

static void look_for_daemon(struct shepherd *s)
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
		room_daemon_gone(s);
		checkpoints_daemon_gone(s);
		if (!outlives_daemon(s))
			shepherd_end(s, HELPER_END_HOME, REASON_NO_DAEMON, "godwitd went away; process %d stays home",
				     s->pid);
		look_for_daemon(s);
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
	if (r < 0)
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

	buf_init(&b, MESSAGE_MAX);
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
	room_daemon_came(s);
	return r == -EPIPE || r == -ECONNRESET ? 0 : r; /* on_helper() is next */
}

/* The daemon may not know us, and then takes the next connection: node/move/roster.c. */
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
	s->orders->helper = sock_connect_unix(path, SOCK_SEQPACKET, NULL);
	if (s->orders->helper >= 0 && outlives_daemon(s))
		prove_rights(s->orders->helper);
	if (s->orders->helper >= 0 && shepherd_greet(s, s->orders->helper, 0) < 0)
		disconnect(s->orders);
	s->status_due |= s->host[0] != '\0'; /* a new daemon knows nothing, not even of one that rests */
	if (s->orders->helper >= 0)
		return;
	if (!outlives_daemon(s))
		shepherd_end(s, HELPER_END_HOME, REASON_NO_DAEMON, "godwitd cannot be reached");
	look_for_daemon(s);
}

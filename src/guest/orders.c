/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The conversation with godwitd: it orders a guest, passes the link, and hears what the guest uses.
 * Promise: a guest that runs survives a godwitd that is restarted. Must not: accept a second guest.
 */
#include "orders.h"
#include "guest/core/forward.h"
#include "guest/loan/loans.h"
#include "guest/time/cputime.h"
#include "guest/task/cpu_hiding.h"
#include "guest/task/family.h"
#include "guest/core/link.h"
#include "guest/task/nice.h"
#include "guest/move/postcopy.h"
#include "guest/move/spill.h"
#include "guest/move/prepare.h"
#include "guest/core/stats.h"
#include "guest/task/stops.h"
#include "guest/core/threads.h"
#include "guest/time/futex_timeout.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/file.h"
#include "base/log.h"
#include "base/sock.h"
#include "image/ending.h"
#include "image/inspect.h"
#include "wire/reasons.h"

#define RECONNECT_NS (500 * NSEC_PER_MSEC)
#define MESSAGE_MAX 65536
#define TRIP_BYTES (16U << 10) /* travel in the time of a call */

struct orders {
	int helper; /* connection to godwitd, -1 while it is away */
	struct loop_watch *watch;
	char host[65]; /* this node's name */
	bool unwanted; /* somebody here has sent a signal */
	bool asks; /* that connection is not greeted, and only serves to get the first link */
	int early; /* a signal that came while the guest could not be sent home; or 0 */
	unsigned signals; /* that were found pending in the guest */
	uint64_t call_us; /* what a call took that does not sleep, when the guest last made some */
};

struct orders *orders_new(void)
{
	struct orders *o = calloc(1, sizeof(*o));

	if (o)
		o->helper = -1;
	return o;
}

void orders_forget(struct agent *a)
{
	(void)close(take_fd(&a->orders->helper));
	a->orders->watch = NULL; /* gone with the loop */
	a->orders->signals = 0;
	a->orders->early = 0;
	a->orders->unwanted = false;
	a->evicted = REASON_NONE;
	stats_forget_maker(a);
}

int orders_connection(const struct agent *a)
{
	return a->orders->helper;
}

/* Any step may fail for a guest that has just been killed here. Home would take that for the end of this node. */
static void tell_if_killed(struct agent *a)
{
	struct err e = {0};

	if (a->link && a->state >= AGENT_READY && a->threads_n && ending_thread(main_tracee(a)->pid) &&
	    wire_guest_died_encode(&(struct wire_guest_died){.status = SIGKILL}, link_out(a->link)) == 0)
		(void)!link_flush(a->link, &e);
}

void agent_end(struct agent *a, int status, const char *fmt, ...)
{
	char text[400];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	a = a->maker ? a->maker : a;
	family_leave(a);
	if (status)
		tell_if_killed(a);
	if (a->orders->helper >= 0 && !a->orders->asks) {
		struct wire_helper_ended m = {.pid = a->home_pid,
					      .sentence = wire_str(text),
					      .process = status ? HELPER_END_LOST : HELPER_END_HOME};
		struct buf b;

		buf_init(&b, MESSAGE_MAX);
		if (wire_helper_ended_encode(&m, &b) == 0)
			(void)!sock_send_fd(a->orders->helper, buf_head(&b), b.len, -1);
		buf_release(&b);
	}
	log_line(status ? LOG_WARN_ : a->home[0] ? LOG_INFO_ : LOG_DEBUG_, "%s", text); /* a trial has no home */
	/* The guest goes with us: PTRACE_O_EXITKILL. Its namespace's init hears that the last agent has gone. */
	_exit(status);
}

static int send_helper(struct agent *a, struct buf *b)
{
	ssize_t n = sock_send_fd(a->orders->helper, buf_head(b), b->len, -1);

	buf_release(b);
	return n < 0 ? (int)n : 0;
}

static int say_hello(struct agent *a)
{
	struct wire_helper_hello m = {.kind = HELPER_AGENT,
				      .state = a->state >= AGENT_RUNNING || a->family->born ? HELPER_AWAY
											    : HELPER_PREPARING,
				      .pid = a->home_pid,
				      .home = wire_str(a->home),
				      .host = wire_str(a->orders->host),
				      .mig = a->mig,
				      .link_id = a->link_id};
	struct buf b;
	int r;

	buf_init(&b, MESSAGE_MAX);
	r = wire_helper_hello_encode(&m, &b);
	return r < 0 ? r : send_helper(a, &b);
}

static int say_prepared(struct agent *a, const struct err *drawback, const struct err *e)
{
	struct wire_helper_prepared m = {.mig = a->mig,
					 .error = e->code,
					 .reason = e->code && !e->reason ? REASON_NODE_NO_KERNEL : e->reason,
					 .sentence = wire_str(e->code ? e->text : drawback->text)};
	struct buf b;
	int r;

	buf_init(&b, MESSAGE_MAX);
	r = wire_helper_prepared_encode(&m, &b);
	return r < 0 ? r : send_helper(a, &b);
}

/* The calls of a guest do not count against its stay while the files that it reads here would cost more at home. */
static uint8_t treat_here(struct agent *a)
{
	bool drawn = loans_direct_bytes(a) / TRIP_BYTES > a->answered;

	return drawn && a->treat == TREAT_AUTO ? TREAT_CPU : a->treat;
}

void agent_say_status(struct agent *a)
{
	uint64_t call_us;
	struct agent_use use;
	struct buf b;

	if (a->orders->helper < 0 || a->state < AGENT_RUNNING)
		return;
	if (a->answered)
		a->orders->call_us = a->answered_ns / a->answered / NSEC_PER_USEC;
	call_us = stats_call_us(a, a->orders->call_us);
	struct wire_helper_status m = {.pid = a->home_pid,
				       .host = wire_str(a->orders->host),
				       .state = HELPER_AWAY,
				       .calls = a->seq - a->spins.calls + stats_as_calls(a, call_us),
				       .call_us = call_us,
				       .spin_us = a->spins.ns / NSEC_PER_USEC,
				       .last_home_reason = a->orders->unwanted   ? REASON_EVICTED
							   : a->postcopy->spills ? REASON_SPILLS
										 : 0,
				       .treat = treat_here(a),
				       .stopped = a->b.head.stopped};

	a->answered_ns = a->answered = 0;
	use = agent_use(a);
	m.cpu_us = use.cpu_us;
	m.rss = use.rss;
	buf_init(&b, MESSAGE_MAX);
	if (wire_helper_status_encode(&m, &b) < 0 || send_helper(a, &b) < 0)
		log_debug("godwitd does not take the figures");
	buf_release(&b);
}

void agent_say_speed(struct agent *a, uint32_t mib)
{
	struct buf b;

	buf_init(&b, MESSAGE_MAX);
	if (wire_helper_speed_encode(&(struct wire_helper_speed){.mib = mib}, &b) == 0)
		(void)!send_helper(a, &b);
	buf_release(&b);
}

static int prepare_guest(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_helper_guest m;
	struct err drawback = {0}, e = {0};
	int r = wire_helper_guest_decode(&m, body, n);

	if (r < 0 || a->state != AGENT_IDLE || m.mig != a->mig || m.psk.len > sizeof(a->psk) || m.pid <= 1)
		return -EPROTO;
	if (cpu_hiding_configure(m.cpu_features) < 0)
		return -EPROTO;
	a->link_id = m.link_id;
	memcpy(a->psk, m.psk.data, m.psk.len);
	a->psk_len = m.psk.len;
	(void)!wire_str_copy(a->home, sizeof(a->home), m.home);
	(void)!wire_str_copy(a->orders->host, sizeof(a->orders->host), m.host);
	a->home_pid = (pid_t)m.pid;
	a->waits->ahead_ns = m.mono_ahead_ns;
	r = fault_point(FAULT_GUEST_ORDERED) < 0 ? err_reason(&e, REASON_FAULT, -EIO, "fault point guest-ordered")
						 : agent_prepare(a, &drawback, &e);
	if (r == 0 && fault_point(FAULT_GUEST_PREPARED) < 0)
		r = err_reason(&e, REASON_FAULT, -EIO, "fault point guest-prepared");
	a->state = AGENT_PREPARED;
	if (r < 0 && !e.code)
		(void)err_set(&e, r, "the agent cannot prepare: %s", strerror(-r));
	if (say_prepared(a, &drawback, &e) < 0 || r < 0)
		agent_end(a, 1, "%s", e.code ? e.text : "godwitd is gone");
	return 0;
}

static void connect_anew(struct agent *a, uint64_t pause_ns)
{
	loop_remove(take_ptr(a->orders->watch));
	if (a->orders->helper >= 0)
		(void)close(take_fd(&a->orders->helper));
	if (!loop_add_timer(a->loop, clock_mono_ns() + pause_ns, orders_connect, a))
		agent_end(a, 1, "out of memory");
}

static int take_link(struct agent *a, const uint8_t *body, size_t n, int fd)
{
	struct wire_helper_link m;
	struct err e = {0};
	int r = wire_helper_link_decode(&m, body, n);

	if (r < 0 || fd < 0 || a->state != AGENT_PREPARED || a->link || m.link_id != a->link_id) {
		if (fd >= 0)
			(void)close(fd);
		return -EPROTO;
	}
	if (agent_link_start(a, fd, &e) < 0)
		agent_end(a, 1, "the link from %s cannot be opened: %s", a->home, e.text);
	if (a->orders->asks)
		connect_anew(a, 0);
	return 0;
}

static int note_eviction(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_helper_evict m;
	int r = wire_helper_evict_decode(&m, body, n);

	if (r == 0)
		a->evicted = m.reason;
	if (r == 0 && m.reason == REASON_HOST_MEMORY)
		spill_host_is_short(a);
	return r;
}

int orders_evict(struct agent *a)
{
	unsigned reason = a->evicted;

	a->evicted = REASON_NONE;
	/* First of all: it must not grow until home answers, nor take the pages that we need to ask. */
	if (reason == REASON_HOST_MEMORY)
		agent_interrupt_all(a);
	return agent_bring_home(a, NULL, reason, 0, reason_sentence(reason));
}

void orders_signalled(struct agent *a, int sig)
{
	a->orders->early = a->state != AGENT_RUNNING ? sig : 0;
	if (a->state != AGENT_RUNNING) /* it has yet to begin, or is in a move, which may fail */
		return;
	log_info("guest %d of %s is sent home: somebody here has sent SIG%s", a->home_pid, a->home, sigabbrev_np(sig));
	a->orders->unwanted = true;
	agent_say_status(a);
	if (agent_bring_home(a, NULL, REASON_EVICTED, 0, reason_sentence(REASON_EVICTED)) < 0)
		agent_end(a, 1, "the link failed");
}

/* The guest blocks them all, so one stays pending, and counts once. */
void orders_look_for_signal(struct agent *a)
{
	char text[32];
	unsigned fresh;

	if (a->state != AGENT_RUNNING || proc_read_status(main_tracee(a)->pid, "ShdPnd", text, sizeof(text)) < 0)
		return;
	fresh = (unsigned)strtoull(text, NULL, 16) & ORDERS_SIGNALS & ~a->orders->signals;
	a->orders->signals |= fresh;
	if (fresh || a->orders->early)
		orders_signalled(a, fresh ? __builtin_ctz(fresh) + 1 : a->orders->early);
}

static void on_helper(void *arg, int fd, uint32_t events)
{
	struct agent *a = arg;
	static uint8_t msg[MESSAGE_MAX]; /* on the stack it would be cleared each time */
	struct wire_header h;
	int passed = -1;
	ssize_t n = sock_recv_fd(fd, msg, sizeof(msg), &passed);
	int r;

	(void)events;
	if (n == -EAGAIN || n == -EINTR)
		return;
	if (n < WIRE_HEADER_SIZE) {
		/* godwitd is gone. A move that has not begun never will, but a child that was made here has run. */
		if (a->state < AGENT_RECEIVING && !a->family->born)
			agent_end(a, 1, "godwitd went away before the process came");
		connect_anew(a, RECONNECT_NS);
		return;
	}
	r = wire_header_decode(msg, &h);
	if (r == 0 && h.length != (size_t)n - WIRE_HEADER_SIZE)
		r = -EPROTO;
	if (r == 0 && h.type == WIRE_HELPER_GUEST) {
		r = prepare_guest(a, msg + WIRE_HEADER_SIZE, h.length);
	} else if (r == 0 && h.type == WIRE_HELPER_LINK) {
		r = take_link(a, msg + WIRE_HEADER_SIZE, h.length, passed);
		passed = -1;
	} else if (r == 0 && h.type == WIRE_HELPER_EVICT) {
		r = note_eviction(a, msg + WIRE_HEADER_SIZE, h.length);
	} else if (r == 0 && h.type == WIRE_HELPER_BUDGET) {
		r = spill_budget_told(a, msg + WIRE_HEADER_SIZE, h.length);
	} else if (r == 0 && h.type == WIRE_HELPER_NICE && a->state == AGENT_RUNNING) {
		nice_look(a);
	} else if (r == 0 && h.type == WIRE_HELPER_HOLD) {
		a->hold_due = true;
	} else if (r == 0 && h.type == WIRE_HELPER_CROWDING) {
		r = stats_crowding_told(a, msg + WIRE_HEADER_SIZE, h.length);
	} else if (r == 0 && h.type == WIRE_HELPER_NO_DIRECT) {
		loans_bar_direct(a);
	} else if (r == 0 && h.type == WIRE_HELPER_GIVE_UP) {
		agent_end(a, 1, "its home was removed from the cluster");
	}
	if (passed >= 0)
		(void)close(passed);
	if (r < 0)
		agent_end(a, 1, "order %s of godwitd cannot be obeyed: %s", wire_type_name(h.type), strerror(-r));
}

/* A daemon that has not seen the birth knows of no link to come. It passes one on as it would after a failure. */
static int ask_for_link(struct agent *a)
{
	struct wire_helper_again m = {.link_id = a->link_id, .node = wire_str(a->home)};
	struct buf b;
	int r;

	buf_init(&b, MESSAGE_MAX);
	r = wire_helper_again_encode(&m, &b);
	return r < 0 ? r : send_helper(a, &b);
}

static int begin_connection(struct agent *a, int helper, bool asks)
{
	int r;

	a->orders->helper = helper;
	a->orders->asks = asks;
	a->orders->watch = loop_add_fd(a->loop, helper, EPOLLIN, on_helper, a);
	if (!a->orders->watch)
		return -ENOMEM;
	r = asks ? ask_for_link(a) : say_hello(a);
	return r == -EPIPE || r == -ECONNRESET ? 0 : r; /* on_helper() is next */
}

int agent_greet(struct agent *a, int helper)
{
	return begin_connection(a, helper, false);
}

void orders_connect(void *arg)
{
	struct agent *a = arg;
	char path[200];
	int fd;

	(void)snprintf(path, sizeof(path), "%s/helper.sock", a->run_dir);
	fd = sock_connect_unix(path, SOCK_SEQPACKET, NULL);
	if (fd < 0 || begin_connection(a, fd, a->family->born && !a->link) < 0)
		connect_anew(a, RECONNECT_NS);
	agent_say_status(a);
}

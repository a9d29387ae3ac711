/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The orders of the host's godwitd: it announces a guest, passes the link, and may evict the guest.
 * Promise: a running guest survives a restart of godwitd. Must not: accept a second guest.
 */
#include "orders.h"
#include "heartbeat.h"
#include "guest/core/bring_home.h"
#include "guest/core/daemon.h"
#include "guest/core/family.h"
#include "guest/core/link.h"
#include "guest/core/stats.h"
#include "guest/core/threads.h"
#include "guest/loan/loans.h"
#include "guest/move/prepare.h"
#include "guest/spill/spill.h"
#include "guest/task/cpu_hiding.h"
#include "guest/task/nice.h"
#include "guest/task/status.h"
#include "guest/time/futex_timeout.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/file.h"
#include "base/log.h"
#include "base/sock.h"
#include "wire/reasons.h"

static constexpr uint64_t RECONNECT_NS = 500 * NSEC_PER_MSEC;

struct orders {
	struct loop_watch *watch;
	int early; /* This signal arrived while the guest could not be sent home. It is 0 without such a signal. */
	unsigned signals; /* These signals have been found pending in the guest. */
};

struct orders *orders_new(void)
{
	return calloc(1, sizeof(struct orders));
}

void orders_forget(struct agent *a)
{
	*a->orders = (struct orders){0}; /* The watch goes with the maker's loop. */
	a->evicted = REASON_NONE;
}

static int say_hello(struct agent *a)
{
	bool has_run = a->state >= AGENT_RUNNING || a->family->born;
	struct wire_helper_hello m = {.kind = HELPER_AGENT,
				      .state = has_run ? HELPER_AWAY : HELPER_PREPARING,
				      .pid = a->guest.home_pid,
				      .home = wire_str(a->home),
				      .host = wire_str(a->daemon->node),
				      .mig = a->mig,
				      .link_id = a->link_id};
	struct buf b;
	int r;

	buf_init(&b, DAEMON_MESSAGE_MAX);
	r = wire_helper_hello_encode(&m, &b);
	return r < 0 ? r : daemon_send(a, &b);
}

static int say_prepared(struct agent *a, const struct err *drawback, const struct err *e)
{
	struct wire_helper_prepared m = {.mig = a->mig,
					 .error = e->code,
					 .reason = e->code && !e->reason ? REASON_NODE_NO_KERNEL : e->reason,
					 .sentence = wire_str(e->code ? e->text : drawback->text)};
	struct buf b;
	int r;

	buf_init(&b, DAEMON_MESSAGE_MAX);
	r = wire_helper_prepared_encode(&m, &b);
	return r < 0 ? r : daemon_send(a, &b);
}

static int prepare_guest(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_helper_guest m;
	struct err drawback = {0}, e = {0};
	int r = wire_helper_guest_decode(&m, body, n);

	if (r < 0 || a->state != AGENT_IDLE || m.mig != a->mig)
		return -EPROTO;
	if (m.psk.len > sizeof(a->psk) || m.pid <= 1 || cpu_hiding_configure(m.cpu_features) < 0)
		return -EPROTO;
	a->link_id = m.link_id;
	memcpy(a->psk, m.psk.data, m.psk.len);
	a->psk_len = m.psk.len;
	(void)!wire_str_copy(a->home, sizeof(a->home), m.home);
	(void)!wire_str_copy(a->daemon->node, sizeof(a->daemon->node), m.host);
	a->guest.home_pid = (pid_t)m.pid;
	a->waits->ahead_ns = m.mono_ahead_ns;
	if (fault_point(FAULT_GUEST_ORDERED) < 0)
		r = err_reason(&e, REASON_FAULT, -EIO, "fault point guest-ordered");
	else
		r = agent_prepare(a, &drawback, &e);
	if (r == 0 && fault_point(FAULT_GUEST_PREPARED) < 0)
		r = err_reason(&e, REASON_FAULT, -EIO, "fault point guest-prepared");
	a->state = AGENT_PREPARED;
	if (r < 0 && !e.code)
		(void)err_set(&e, r, "the agent cannot prepare: %s", strerror(-r));
	if (say_prepared(a, &drawback, &e) < 0 || r < 0)
		agent_end(a, 1, "%s", e.code ? e.text : "godwitd is gone");
	return 0;
}

static void reconnect(struct agent *a, uint64_t pause_ns)
{
	loop_remove(take_ptr(a->orders->watch));
	if (a->daemon->fd >= 0)
		(void)close(take_fd(&a->daemon->fd));
	if (!loop_add_timer(a->loop, clock_mono_ns() + pause_ns, orders_connect, a))
		agent_end(a, 1, "out of memory");
}

static int take_link(struct agent *a, const uint8_t *body, size_t n, int fd)
{
	struct wire_helper_link m;
	struct err e = {0};
	bool awaits_link = a->state == AGENT_PREPARED && !a->link;
	int r = wire_helper_link_decode(&m, body, n);

	if (r < 0 || fd < 0 || !awaits_link || m.link_id != a->link_id) {
		if (fd >= 0)
			(void)close(fd);
		return -EPROTO;
	}
	if (agent_link_start(a, fd, &e) < 0)
		agent_end(a, 1, "the link from %s cannot be opened: %s", a->home, e.text);
	heartbeat_start(a);
	if (a->daemon->link_only)
		reconnect(a, 0);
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

	assert(reason != REASON_NONE && a->state == AGENT_RUNNING);
	a->evicted = REASON_NONE;
	/* The guest is stopped first. It must not grow until home answers, or take the pages that the request needs. */
	if (reason == REASON_HOST_MEMORY)
		agent_interrupt_all(a);
	return agent_bring_home(a, nullptr, reason, 0, reason_sentence(reason));
}

void orders_signalled(struct agent *a, int sig)
{
	if (a->state != AGENT_RUNNING) { /* The guest has yet to start, or is in a move that may fail. */
		a->orders->early = sig;
		return;
	}
	a->orders->early = 0;
	log_info("guest %d of %s is sent home: somebody here has sent SIG%s", a->guest.home_pid, a->home,
		 sigabbrev_np(sig));
	a->daemon->unwanted = true;
	status_report(a);
	if (agent_bring_home(a, nullptr, REASON_EVICTED, 0, reason_sentence(REASON_EVICTED)) < 0)
		agent_end(a, 1, "the link failed");
}

/* The guest blocks all signals, so a signal stays pending, and must count only once. */
void orders_check_signals(struct agent *a)
{
	char text[32];
	unsigned fresh;

	if (a->state != AGENT_RUNNING || proc_read_status(main_tracee(a)->pid, "ShdPnd", text, sizeof(text)) < 0)
		return;
	fresh = (unsigned)strtoull(text, nullptr, 16) & ORDERS_SIGNALS & ~a->orders->signals;
	a->orders->signals |= fresh;
	if (fresh || a->orders->early)
		orders_signalled(a, fresh ? __builtin_ctz(fresh) + 1 : a->orders->early);
}

/* Only HELPER_LINK takes the descriptor that came with the message. Unknown orders are ignored. */
static int obey_order(struct agent *a, const struct wire_header *h, const uint8_t *body, int *passed)
{
	switch (h->type) {
	case WIRE_HELPER_GUEST:
		return prepare_guest(a, body, h->length);
	case WIRE_HELPER_LINK:
		return take_link(a, body, h->length, take_fd(passed));
	case WIRE_HELPER_EVICT:
		return note_eviction(a, body, h->length);
	case WIRE_HELPER_BUDGET:
		return spill_budget_told(a, body, h->length);
	case WIRE_HELPER_NICE:
		if (a->state == AGENT_RUNNING)
			nice_look(a);
		return 0;
	case WIRE_HELPER_HOLD:
		a->hold_due = true;
		return 0;
	case WIRE_HELPER_CROWDING:
		return stats_crowding_told(a, body, h->length);
	case WIRE_HELPER_NO_DIRECT:
		loans_bar_direct(a);
		return 0;
	case WIRE_HELPER_GIVE_UP:
		agent_end(a, 1, "its home was removed from the cluster");
	default:
		return 0;
	}
}

static void on_order(void *arg, int fd, uint32_t events)
{
	struct agent *a = arg;
	static uint8_t msg[DAEMON_MESSAGE_MAX]; /* On the stack, the buffer would be zeroed at each call. */
	struct wire_header h;
	int passed = -1;
	ssize_t n = sock_recv_fd(fd, msg, sizeof(msg), &passed);
	int r;

	if (n == -EAGAIN || n == -EINTR)
		return;
	if (n < WIRE_HEADER_SIZE) {
		/* godwitd is gone. A move that has not started never will, but a child forked here has already run. */
		if (a->state < AGENT_RECEIVING && !a->family->born)
			agent_end(a, 1, "godwitd went away before the process came");
		reconnect(a, RECONNECT_NS);
		return;
	}
	r = wire_header_decode(msg, &h);
	if (r == 0 && h.length != (size_t)n - WIRE_HEADER_SIZE)
		r = -EPROTO;
	if (r == 0)
		r = obey_order(a, &h, msg + WIRE_HEADER_SIZE, &passed);
	if (passed >= 0)
		(void)close(passed);
	if (r < 0)
		agent_end(a, 1, "order %s of godwitd cannot be obeyed: %s", wire_type_name(h.type), strerror(-r));
}

/* A daemon that has not seen the fork does not expect a link. It passes one on as it would after a failed connection.
 */
static int ask_for_link(struct agent *a)
{
	struct wire_helper_again m = {.link_id = a->link_id, .node = wire_str(a->home)};
	struct buf b;
	int r;

	buf_init(&b, DAEMON_MESSAGE_MAX);
	r = wire_helper_again_encode(&m, &b);
	return r < 0 ? r : daemon_send(a, &b);
}

static int open_connection(struct agent *a, int fd, bool link_only)
{
	int r;

	a->daemon->fd = fd;
	a->daemon->link_only = link_only;
	a->orders->watch = loop_add_fd(a->loop, fd, EPOLLIN, on_order, a);
	if (!a->orders->watch)
		return -ENOMEM;
	r = link_only ? ask_for_link(a) : say_hello(a);
	return r == -EPIPE || r == -ECONNRESET ? 0 : r; /* on_order() will see that the connection is closed. */
}

int orders_greet(struct agent *a, int fd)
{
	return open_connection(a, fd, false);
}

void orders_connect(void *arg)
{
	struct agent *a = arg;
	char path[200];
	int fd;

	(void)snprintf(path, sizeof(path), "%s/helper.sock", a->run_dir);
	fd = sock_connect_unix(path, SOCK_SEQPACKET, nullptr);
	if (fd < 0 || open_connection(a, fd, a->family->born && !a->link) < 0)
		reconnect(a, RECONNECT_NS);
	status_report(a);
}

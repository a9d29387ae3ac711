/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The agent's end of the link.
 * Promise: when the link is lost, the guest ends at once. A shepherd that is only stalled, for example by a disk, is
 * waited for as long as its daemon vouches for it. Must not: know what a message means.
 */
#include "link.h"
#include "stats.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/log.h"

static constexpr uint64_t SLICE_NS = NSEC_PER_SEC / 2;

struct link_end {
	const struct link_reader *reader;
	struct loop_watch *watch;
	uint64_t timeout_ns;
	uint64_t logged_ns; /* The silence that started then has been logged. */
};

struct link_end *agent_link_new(const struct link_reader *reader)
{
	struct link_end *end = calloc(1, sizeof(*end));

	if (end)
		end->reader = reader;
	return end;
}

void agent_link_forget(struct agent *a)
{
	link_forget(take_ptr(a->link));
	a->link_end->watch = nullptr; /* The watch goes with the maker's loop. */
	a->link_end->logged_ns = 0;
}

/* ---- timeouts -------------------------------------------------------------------------------------------------- */

void agent_link_set_timeout(struct agent *a, uint64_t ns)
{
	a->link_end->timeout_ns = ns;
	link_be_patient(a->link, ns);
}

uint64_t agent_link_timeout_ns(const struct agent *a)
{
	return a->link_end->timeout_ns;
}

uint64_t agent_link_frozen_timeout_ns(const struct agent *a)
{
	return MAX(agent_link_timeout_ns(a), LINK_PATIENCE_NS);
}

uint64_t agent_link_current_timeout_ns(const struct agent *a)
{
	return a->state == AGENT_FROZEN ? agent_link_frozen_timeout_ns(a) : agent_link_timeout_ns(a);
}

uint64_t agent_link_extend(struct agent *a, uint64_t deadline_ns)
{
	uint64_t vouched = link_vouched_ns(a->link);

	if (vouched <= a->link_heard_ns)
		return deadline_ns;
	if (a->link_end->logged_ns != a->link_heard_ns)
		log_info("guest %d waits for its shepherd on %s, which stands still", a->guest.home_pid, a->home);
	a->link_end->logged_ns = a->link_heard_ns;
	return MAX(deadline_ns, vouched + agent_link_current_timeout_ns(a));
}

/* Returns the deadline of a wait for home that starts now. */
static uint64_t wait_deadline(const struct agent *a)
{
	return clock_mono_ns() + agent_link_current_timeout_ns(a);
}

/* The guest's other threads keep running while the agent waits outside the event loop, and the machine may want to
 * suspend. So such a wait is cut into slices. */
static uint64_t slice_end(uint64_t deadline)
{
	uint64_t end = clock_mono_ns() + SLICE_NS;

	return MIN(end, deadline);
}

/* Returns true if the slice that ended at `end` with result `r` is to be followed by another. A link that has failed
 * by a timeout of its own returns -ETIMEDOUT before the slice is over. */
static bool keep_waiting(struct agent *a, int r, uint64_t end, uint64_t *deadline)
{
	if (r != -ETIMEDOUT || clock_mono_ns() < end)
		return false;
	*deadline = agent_link_extend(a, *deadline);
	if (end == *deadline)
		return false;
	a->link_end->reader->still_waiting(a);
	return true;
}

/* ---- sending and receiving ------------------------------------------------------------------------------------- */

int agent_send(struct agent *a)
{
	struct err e;
	int r = link_flush(a->link, &e);

	if (r == -EAGAIN) {
		uint64_t since = clock_mono_ns(), deadline = wait_deadline(a), end;

		do {
			end = slice_end(deadline);
			r = link_flush_wait(a->link, end, &e);
		} while (keep_waiting(a, r, end, &deadline));
		if (a->state == AGENT_RUNNING)
			stats_waited(a, clock_mono_ns() - since);
	}
	if (r < 0)
		agent_end(a, 1, "the link to %s was lost: %s", a->home, e.text);
	return 0;
}

int agent_receive(struct agent *a, uint64_t deadline_ns, struct wire_header *h, const uint8_t **body)
{
	struct err e = {0};
	uint64_t end;
	int r;

	if (deadline_ns) {
		do {
			end = slice_end(deadline_ns);
			r = link_recv_wait(a->link, end, h, body, &e);
		} while (keep_waiting(a, r, end, &deadline_ns));
	} else {
		r = link_recv(a->link, h, body, &e);
	}
	if (r == -EPIPE && a->state < AGENT_RUNNING)
		agent_end(a, 1, "%s has broken off the move", a->home);
	if (r < 0)
		agent_end(a, 1, "the link to %s was lost: %s", a->home, e.code ? e.text : strerror(-r));
	if (r == 0)
		return 0;
	a->link_heard_ns = clock_mono_ns();
	a->link_heard_bytes += h->length;
	return r;
}

void agent_await_page(struct agent *a)
{
	struct wire_header h;
	const uint8_t *body;

	do {
		(void)!agent_receive(a, wait_deadline(a), &h, &body);
		a->link_end->reader->message_while_waiting(a, &h, body);
	} while (h.type != WIRE_PAGE_REPLY && h.type != WIRE_POSTCOPY_REPLY);
}

/* ---- the connection -------------------------------------------------------------------------------------------- */

static void on_link(void *arg, int fd, uint32_t events)
{
	struct agent *a = arg;

	if (events & EPOLLOUT) { /* An error is ignored here, as the next read reports it again. */
		(void)!link_flush(a->link, nullptr);
		(void)!loop_set_events(a->link_end->watch, link_events(a->link));
	}
	a->link_end->reader->readable(a);
}

/* The watch includes EPOLLOUT while data that an earlier connection lost must be sent again. A home that waits for
 * those data sends no ping whose answer would flush them. */
static void watch_socket(void *arg)
{
	struct agent *a = arg;

	loop_remove(a->link_end->watch);
	a->link_end->watch = loop_add_fd(a->loop, link_fd(a->link), link_events(a->link), on_link, a);
	if (!a->link_end->watch)
		agent_end(a, 1, "out of memory");
}

int agent_link_last(struct agent *a)
{
	const struct link_way way = {
	    .run_dir = a->run_dir, .node = a->home, .guest = true, .anew = watch_socket, .arg = a};
	struct err e;

	return link_last(a->link, &way, &e);
}

int agent_link_start(struct agent *a, int fd, struct err *e)
{
	char identity[20];
	int r;

	assert(!a->link);
	(void)snprintf(identity, sizeof(identity), "%016" PRIx64, a->link_id);
	r = link_new_psk(&a->link, fd, true, identity, a->psk, a->psk_len, e);
	if (r < 0) {
		(void)close(fd);
		return r;
	}
	link_offer_compression(a->link, a->run_dir);
	r = link_handshake_wait(a->link, clock_mono_ns() + LINK_FIRST_NS, e);
	if (r < 0)
		return r;
	link_set_accept(a->link, WIRE_FROM_SHEPHERD);
	a->link_heard_ns = clock_mono_ns();
	watch_socket(a);
	return 0;
}

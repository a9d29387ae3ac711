/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The agent's end of the link.
 * Promise: when the link is lost, so is the guest, at once. Must not: know what a message means.
 */
#include "link.h"
#include "heartbeat.h"
#include "stats.h"
#include "guest/loan/loans.h"
#include "guest/messages.h"
#include "guest/task/suspend.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/prompt.h"

#define SLICE_NS (NSEC_PER_SEC / 2)

struct link_end {
	struct loop_watch *watch;
};

struct link_end *agent_link_new(void)
{
	return calloc(1, sizeof(struct link_end));
}

void agent_link_forget(struct agent *a)
{
	link_forget(take_ptr(a->link));
	*a->link_end = (struct link_end){0};
}

/* The guest's other threads go on while we wait outside of the loop, and the machine may want to sleep. So such a wait
 * is cut into slices. */
static uint64_t slice_end(uint64_t deadline)
{
	uint64_t end = clock_mono_ns() + SLICE_NS;

	return end < deadline ? end : deadline;
}

/* After a slice. A link that has failed by a time limit gives that error at once. */
static bool waits_on(struct agent *a, int r, uint64_t end, uint64_t *deadline)
{
	if (r != -ETIMEDOUT || clock_mono_ns() < end)
		return false;
	*deadline = heartbeat_prolong(a, *deadline);
	if (end == *deadline)
		return false;
	loans_mind_term(a);
	suspend_look(a);
	return true;
}

int agent_send(struct agent *a)
{
	struct err e;
	int r = link_flush(a->link, &e);

	if (r == -EAGAIN) {
		uint64_t since = clock_mono_ns(), deadline = heartbeat_deadline(a), end;

		do
			r = link_flush_wait(a->link, end = slice_end(deadline), &e);
		while (waits_on(a, r, end, &deadline));
		if (a->state == AGENT_RUNNING)
			stats_waited(a, clock_mono_ns() - since);
	}
	if (r < 0)
		agent_end(a, 1, "the link to %s was lost: %s", a->home, e.text);
	return 0;
}

static void on_link(void *arg, int fd, uint32_t events)
{
	struct agent *a = arg;

	(void)fd;
	if (events & EPOLLOUT) { /* an error shows again when it is read */
		(void)!link_flush(a->link, NULL);
		(void)!loop_set_events(a->link_end->watch, link_events(a->link));
	}
	agent_read(a);
}

/* What an earlier connection has lost goes out by itself: a home that waits for it sends no ping to answer. */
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

int agent_receive(struct agent *a, uint64_t deadline_ns, struct wire_header *h, const uint8_t **body)
{
	struct err e = {0};
	uint64_t end = 0;
	int r;

	do
		r = deadline_ns ? link_recv_wait(a->link, end = slice_end(deadline_ns), h, body, &e)
				: link_recv(a->link, h, body, &e);
	while (deadline_ns && waits_on(a, r, end, &deadline_ns));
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
	struct agent *all = a->maker ? a->maker : a;
	struct wire_header h;
	const uint8_t *body;

	do {
		(void)!agent_receive(all, heartbeat_deadline(a), &h, &body);
		agent_handle_or_keep(all, &h, body);
	} while (h.type != WIRE_PAGE_REPLY && h.type != WIRE_POSTCOPY_REPLY);
}

int agent_link_start(struct agent *a, int fd, struct err *e)
{
	char identity[20];
	int r;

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
	heartbeat_begin(a);
	return 0;
}

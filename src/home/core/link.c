/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The shepherd's end of the link to the present host.
 * Promise: a link that is lost or silent ends the guest, with a sentence in the log. Must not: know what a message
 * means.
 */
#include "link.h"
#include "deputy.h"
#include "heartbeat.h"
#include "home/memory/exclusive_shm.h"
#include "home/messages.h"
#include "home/move/postcopy.h"
#include "stats.h"

#include <errno.h>
#include <stdio.h>
#include <sys/epoll.h>

#include "base/clock.h"
#include "base/log.h"
#include "wire/direct.h"
#include "wire/reasons.h"

#define LOOK_NS NSEC_PER_SEC

/* Its owner is told what he can understand; the log has the rest. */
[[noreturn]] static void lose_link(struct shepherd *s, const struct err *e);
static void lose_link(struct shepherd *s, const struct err *e)
{
	log_info("the link of process %d to %s: %s", s->pid, s->host, e->text);
	if (shepherd_on_disk(s))
		deputy_lost_for(s, REASON_INTERNAL, e->text);
	heartbeat_blame_home(s);
	host_lost(s, REASON_LINK_LOST, "the machine was switched off or cut off, or Godwit was killed there");
}

/* The host does not answer yet. Whoever ends the process meanwhile need not wait for it. */
static void be_patient(struct shepherd *s, const struct link *link, int r, uint64_t since_ns, const struct err *e)
{
	heartbeat_awaits_host(s, since_ns);
	exclusive_shm_attend(s);
	if (r == -ETIMEDOUT && clock_mono_ns() - since_ns <= heartbeat_wait_ns(s) && !deputy_ends(s) &&
	    !deputy_obeys_end(s))
		return;
	if (link == s->postcopy->from)
		postcopy_lost(s, e->text);
	if (r == -ETIMEDOUT)
		heartbeat_give_up(s);
	lose_link(s, e);
}

void shepherd_send_to(struct shepherd *s, struct link *to)
{
	uint64_t since = clock_mono_ns();
	struct err e;
	int r;

	while ((r = link_flush_wait(to, clock_mono_ns() + LOOK_NS, &e)) < 0)
		be_patient(s, to, r, since, &e);
}

int shepherd_send(struct shepherd *s)
{
	shepherd_send_to(s, s->link);
	return 0;
}

void shepherd_recv_from(struct shepherd *s, struct link *from, struct wire_header *h, const uint8_t **body)
{
	uint64_t since = clock_mono_ns();
	struct err e;
	int r;

	while ((r = link_recv_wait(from, clock_mono_ns() + LOOK_NS, h, body, &e)) < 0) {
		be_patient(s, from, r, since, &e);
		if (from == s->link)
			heartbeat_heard_nothing(s, since);
	}
	if (from == s->link)
		heartbeat_heard(s);
}

void shepherd_kill_guest(struct link *link)
{
	struct err e;

	if (wire_kill_encode(&(struct wire_kill){0}, link_out(link)) == 0)
		(void)!link_flush_wait(link, clock_mono_ns() + NSEC_PER_SEC, &e);
}

bool shepherd_receive(struct shepherd *s, struct wire_header *h, const uint8_t **body)
{
	struct err e = {0};
	int r = link_recv(s->link, h, body, &e);

	if (r < 0)
		lose_link(s, &e);
	return r > 0;
}

static void on_link(void *arg, int fd, uint32_t events)
{
	struct shepherd *s = arg;

	(void)fd;
	(void)events;
	shepherd_read(s);
}

static void watch_socket(void *arg)
{
	struct shepherd *s = arg;
	const char *address = link_found_at(s->link, &s->port);

	if (address) /* the shepherds of its children connect there */
		(void)snprintf(s->address, sizeof(s->address), "%s", address);
	loop_remove(s->link_watch);
	s->link_watch = loop_add_fd(s->loop, link_fd(s->link), EPOLLIN, on_link, s);
	if (!s->link_watch || postcopy_watch(s) < 0)
		deputy_lost(s, "out of memory");
}

static void connected_anew(void *arg)
{
	struct shepherd *s = arg;

	s->address_in_doubt = true;
	watch_socket(s);
}

void shepherd_watch_link(struct shepherd *s)
{
	const struct link_way way = {.run_dir = s->run_dir, .node = s->host, .anew = connected_anew, .arg = s};
	bool first = !s->link_watch;
	struct err e;

	s->heard_ns = clock_mono_ns();
	watch_socket(s);
	if (link_last(s->link, &way, &e) < 0)
		deputy_lost(s, e.text);
	if (stats_tell_host(s) < 0)
		deputy_lost(s, "out of memory");
	if (first)
		heartbeat_begin(s);
	else /* another host, which has yet to learn how fast its counter goes */
		heartbeat_soon(s);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The shepherd's end of the link to the present host.
 * Promise: a lost or silent link ends the guest, with a sentence in the log. Must not: know what a message means.
 */
#include "link.h"
#include "fatal_signal.h"
#include "heartbeat.h"
#include "home/core/fate.h"
#include "home/core/transfer.h"
#include "home/shm/exclusive_shm.h"

#include <errno.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/log.h"
#include "wire/reasons.h"

#define POLL_NS NSEC_PER_SEC

/* The process's owner gets a plain explanation, and the log has the details. */
[[noreturn]] static void lose_link(struct shepherd *s, const struct err *e);
static void lose_link(struct shepherd *s, const struct err *e)
{
	log_info("the link of process %d to %s: %s", s->pid, s->host, e->text);
	if (shepherd_on_disk(s))
		deputy_lost_for(s, REASON_INTERNAL, e->text);
	heartbeat_blame_home(s);
	host_lost(s, REASON_LINK_LOST, "the machine was switched off or cut off, or Godwit was killed there");
}

/* Returns if the wait for the host may continue. A signal that ends the process meanwhile does not wait for the
 * host. */
static void keep_waiting(struct shepherd *s, const struct link *link, int r, uint64_t since_ns, const struct err *e)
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

	while ((r = link_flush_wait(to, clock_mono_ns() + POLL_NS, &e)) < 0)
		keep_waiting(s, to, r, since, &e);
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

	while ((r = link_recv_wait(from, clock_mono_ns() + POLL_NS, h, body, &e)) < 0) {
		keep_waiting(s, from, r, since, &e);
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

void postcopy_lost(struct shepherd *s, const char *why)
{
	char text[ERR_TEXT_MAX];

	(void)snprintf(text, sizeof(text), "the node that it has left still had some of its memory, and was lost (%s)",
		       why);
	host_lost(s, REASON_LINK_LOST, text);
}

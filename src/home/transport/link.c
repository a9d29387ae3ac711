/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The shepherd's end of the link to the present host.
 * Promise: a lost or silent link is an error that ends the guest, with a sentence in the log. Nothing is sent or
 * received while a fate is pending. Must not: know what a message means.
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
static int lose_link(struct shepherd *s, const struct err *e)
{
	log_info("the link of process %d to %s: %s", s->pid, s->host, e->text);
	if (shepherd_on_disk(s))
		return deputy_lost_for(s, REASON_INTERNAL, e->text);
	if (heartbeat_blame_home(s) < 0)
		return -ECANCELED;
	return host_lost(s, REASON_LINK_LOST, "the machine was switched off or cut off, or Godwit was killed there");
}

/* Returns 0 if the wait for the host may continue. A signal that ends the process meanwhile does not wait for the
 * host. */
static int keep_waiting(struct shepherd *s, const struct link *link, int r, uint64_t since_ns, const struct err *e)
{
	heartbeat_awaits_host(s, since_ns);
	exclusive_shm_attend(s);
	if (r == -ETIMEDOUT && clock_mono_ns() - since_ns <= heartbeat_wait_ns(s) && !deputy_ends(s) &&
	    !deputy_obeys_end(s))
		return 0;
	if (link == s->postcopy->from)
		return postcopy_lost(s, e->text);
	if (r == -ETIMEDOUT)
		return heartbeat_give_up(s);
	return lose_link(s, e);
}

int shepherd_send_to(struct shepherd *s, struct link *to)
{
	uint64_t since = clock_mono_ns();
	struct err e;
	int r;

	if (fate_is_pending(s))
		return -ECANCELED;
	while ((r = link_flush_wait(to, clock_mono_ns() + POLL_NS, &e)) < 0) {
		r = keep_waiting(s, to, r, since, &e);
		if (r < 0)
			return r;
	}
	return 0;
}

int shepherd_send(struct shepherd *s)
{
	return shepherd_send_to(s, s->link);
}

int shepherd_recv_from(struct shepherd *s, struct link *from, struct wire_header *h, const uint8_t **body)
{
	uint64_t since = clock_mono_ns();
	struct err e;
	int r;

	if (fate_is_pending(s))
		return -ECANCELED;
	while ((r = link_recv_wait(from, clock_mono_ns() + POLL_NS, h, body, &e)) < 0) {
		r = keep_waiting(s, from, r, since, &e);
		if (r < 0)
			return r;
		if (from == s->link)
			heartbeat_heard_nothing(s, since);
	}
	if (from == s->link)
		heartbeat_heard(s);
	return 0;
}

void shepherd_kill_guest(struct link *link)
{
	struct err e;

	if (wire_kill_encode(&(struct wire_kill){0}, link_out(link)) == 0)
		(void)!link_flush_wait(link, clock_mono_ns() + NSEC_PER_SEC, &e);
}

int shepherd_receive(struct shepherd *s, struct wire_header *h, const uint8_t **body)
{
	struct err e = {0};
	int r;

	if (fate_is_pending(s))
		return -ECANCELED;
	r = link_recv(s->link, h, body, &e);
	if (r < 0)
		return lose_link(s, &e);
	return r > 0;
}

int postcopy_lost(struct shepherd *s, const char *why)
{
	char text[ERR_TEXT_MAX];

	(void)snprintf(text, sizeof(text), "the node that it has left still had some of its memory, and was lost (%s)",
		       why);
	return host_lost(s, REASON_LINK_LOST, text);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Opens the link to a new agent, and reads its first answers.
 * Promise: every wait has a deadline, and a failure leaves the process where it is. Must not: touch the link to the
 * present host.
 */
#include "connect.h"
#include "home/core/deputy.h"
#include "home/loan/loans.h"
#include "home/memory/per_cpu.h"
#include "home/transport/heartbeat.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/sock.h"
#include "wire/direct.h"
#include "wire/reasons.h"

#define CONNECT_NS (5 * NSEC_PER_SEC)

/* A move that times out leaves the process where it is, but a child that was made on the host has no other place. */
uint64_t shepherd_answer_deadline(const struct shepherd *s)
{
	return clock_mono_ns() + (s->threads_n && s->threads[0]->awaits_guest ? LINK_FIRST_NS : CONNECT_NS);
}

int shepherd_recv(struct link *link, struct wire_header *h, const uint8_t **body, uint64_t deadline_ns, struct err *e)
{
	int r = link_recv_wait(link, deadline_ns, h, body, e);

	if (r == -ETIMEDOUT)
		return err_reason(e, REASON_TIMEOUT, r, "the other node did not answer in time");
	if (r < 0 && e)
		e->reason = REASON_LINK_LOST;
	return r < 0 ? r : 0;
}

static int send_preamble(int fd, uint64_t id, struct err *e)
{
	struct wire_preamble p = {.version = WIRE_PROTOCOL, .kind = WIRE_KIND_LINK, .id = id};
	uint8_t bytes[WIRE_PREAMBLE_SIZE];

	wire_preamble_encode(&p, bytes);
	if (send(fd, bytes, sizeof(bytes), MSG_NOSIGNAL) != sizeof(bytes))
		return err_reason(e, REASON_NODE_UNREACHABLE, -EIO, "the first bytes cannot be sent");
	return 0;
}

int shepherd_check_host(struct shepherd *s, struct err *e)
{
	/* A child that was made on the host has only the mappings of its parent. */
	return s->threads_n && s->threads[0]->awaits_guest ? 0 : per_cpu_check(s, e);
}

static int exchange_hello(struct shepherd *s, struct link *link, uint64_t mig, struct err *e)
{
	struct cpu_layout here;
	struct wire_link_hello mine = {.protocol = WIRE_PROTOCOL, .mig = mig, .xlayout = {(void *)&here, sizeof(here)}};
	struct wire_link_welcome theirs;
	uint64_t deadline = shepherd_answer_deadline(s);
	struct wire_header h;
	const uint8_t *body;
	int r;

	cpu_layout_here(&here);
	r = wire_link_hello_encode(&mine, link_out(link));
	if (r == 0)
		r = link_flush_wait(link, deadline, e);
	if (r == 0)
		r = shepherd_recv(link, &h, &body, deadline, e);
	if (r < 0)
		return r;
	if (h.type != WIRE_LINK_WELCOME || wire_link_welcome_decode(&theirs, body, h.length) < 0)
		return err_reason(e, REASON_PROTOCOL, -EPROTO, "the agent answers with something unexpected");
	per_cpu_hello(s, &theirs);
	loans_hello(s, link, theirs.boot.len == DIRECT_BOOT ? (const char *)theirs.boot.data : nullptr);
	if (heartbeat_say_patience(s, link) < 0)
		return err_set(e, -ENOMEM, "out of memory");
	return shepherd_check_host(s, e);
}

int shepherd_open_link(struct shepherd *s, const struct wire_helper_move *order, struct link **ret, struct err *e)
{
	uint64_t deadline = shepherd_answer_deadline(s);
	_cleanup_link_ struct link *link = nullptr;
	_cleanup_close_ int fd = -1;
	char address[65], identity[20];
	int r;

	(void)!wire_str_copy(address, sizeof(address), order->address);
	(void)snprintf(identity, sizeof(identity), "%016" PRIx64, order->link_id);
	fd = sock_connect_tcp(address, order->port, clock_mono_ns() + CONNECT_NS, e);
	if (fd < 0) {
		if (e)
			e->reason = REASON_NODE_UNREACHABLE;
		return fd;
	}
	r = send_preamble(fd, order->link_id, e);
	if (r < 0)
		return r;
	r = link_new_psk(&link, fd, false, identity, order->psk.data, order->psk.len, e);
	if (r < 0)
		return r;
	(void)take_fd(&fd);
	link_offer_compression(link, s->run_dir);
	link_set_accept(link, WIRE_FROM_AGENT);
	link_be_patient(link, LINK_PATIENCE_NS);
	r = link_handshake_wait(link, deadline, e);
	if (r == 0)
		r = exchange_hello(s, link, order->mig, e);
	if (r < 0)
		return r;
	*ret = take_ptr(link);
	return 0;
}

int shepherd_judge_built(const struct wire_header *h, const uint8_t *body, unsigned wanted, struct err *e)
{
	struct wire_image_fail fail;
	char text[401];

	if (h->type == wanted)
		return 0;
	if (h->type != WIRE_IMAGE_FAIL || wire_image_fail_decode(&fail, body, h->length) < 0)
		return err_reason(e, REASON_PROTOCOL, -EPROTO, "the agent answers the image with %s",
				  wire_type_name(h->type));
	(void)!wire_str_copy(text, sizeof(text), fail.sentence);
	return err_reason(e, fail.reason, -EIO, "the process cannot be built there: %s", text);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends messages to godwitd. orders.c makes the connection, and receives.
 * Promise: while godwitd is away, messages are dropped. Must not: fill the connection with figures or traces.
 */
#include "daemon.h"

#include <assert.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/sock.h"
#include "image/handover.h"

struct orders *orders_new(void)
{
	struct orders *o = calloc(1, sizeof(*o));

	if (o)
		o->helper = -1;
	return o;
}

int orders_connection(const struct shepherd *s)
{
	return s->orders->helper;
}

bool orders_has(const struct shepherd *s, enum order_place which)
{
	assert(which < ORDER_PLACE__MAX);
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

bool shepherd_try_say(struct shepherd *s, struct buf *b)
{
	bool said = sock_has_room(s->orders->helper, 2 * HANDOVER_ROOM) && shepherd_say(s, b) >= 0;

	buf_release(b);
	return said;
}

void shepherd_say_speed(struct shepherd *s, uint32_t mib)
{
	struct buf b;

	buf_init(&b, DAEMON_MESSAGE_MAX);
	if (wire_helper_speed_encode(&(struct wire_helper_speed){.mib = mib}, &b) == 0)
		shepherd_try_say(s, &b);
	buf_release(&b);
}

int shepherd_say_silence(struct shepherd *s, uint64_t ns)
{
	/* Any patience fits into 32 bits. */
	const struct wire_helper_silence m = {.ms = (uint32_t)(ns / NSEC_PER_MSEC)};
	struct buf b;
	int r;

	buf_init(&b, DAEMON_MESSAGE_MAX);
	r = wire_helper_silence_encode(&m, &b);
	return r < 0 ? r : shepherd_say(s, &b);
}

bool shepherd_say_writes_lost(struct shepherd *s, const char *sentence)
{
	const struct wire_helper_writes_lost m = {.sentence = wire_str(sentence)};
	_cleanup_(buf_release) struct buf b = {0};

	buf_init(&b, DAEMON_MESSAGE_MAX);
	return s->orders->helper >= 0 && wire_helper_writes_lost_encode(&m, &b) == 0 && shepherd_say(s, &b) == 0;
}

void shepherd_say_call(struct shepherd *s, const struct wire_call *call, uint64_t started_ns, int64_t ret,
		       struct wire_bytes answer)
{
	uint64_t now = clock_mono_ns();
	char line[1000];
	struct wire_helper_trace m = {.time_ns = clock_real_ns(), .us = (now - started_ns) / NSEC_PER_USEC};
	struct buf b;

	sysc_decode(call->nr, call->args, call->segments.data, call->segments.len, ret, answer.data, answer.len, line,
		    sizeof(line));
	m.line = wire_str(line);
	buf_init(&b, DAEMON_MESSAGE_MAX);
	if (wire_helper_trace_encode(&m, &b) == 0)
		shepherd_try_say(s, &b);
	buf_release(&b);
}

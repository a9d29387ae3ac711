/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The part of a file that the host has: a ring that home fills at one end while the guest reads at the other.
 * Promise: what is added never covers a byte between begin and end. Must not: know where the bytes come from.
 */
#include "content.h"

#include <string.h>

#define BEHIND (64U << 10) /* that much stays of what was read: line by line, some go back to where the line ended */
#define AHEAD_FIRST (16U << 10)
#define AHEAD_MOST (RING_BYTES - BEHIND)

static uint64_t least(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

void content_begin(struct content *c, uint64_t at)
{
	c->begin = c->end = c->asked = at;
	c->ahead = AHEAD_FIRST;
}

static uint64_t plan_until(const struct content *c, uint64_t wanted, uint64_t size)
{
	return least(least(wanted + c->ahead, c->begin + RING_BYTES), size);
}

uint64_t content_plan(struct content *c, uint64_t at, uint64_t want, uint64_t size)
{
	uint64_t until;

	if (at < c->begin || at > c->asked)
		content_begin(c, at);
	if (least(at, c->end) > c->begin + BEHIND)
		c->begin = least(at, c->end) - BEHIND;
	until = plan_until(c, at + want, size);
	/* Asking costs the same for little as for much. */
	if (until <= c->asked || (c->asked > at + want && until - c->asked < c->ahead / 4 && until < size))
		return c->asked;
	/* A guest that has got so far without asking is past the first small steps. */
	if (at - c->begin > c->ahead)
		c->ahead = at - c->begin;
	until = plan_until(c, at + want, size);
	c->ahead = least(c->ahead * 4, AHEAD_MOST);
	return until;
}

struct iovec content_span(const struct content *c, uint64_t at, uint64_t until)
{
	return (struct iovec){c->ring + at % RING_BYTES, least(until - at, RING_BYTES - at % RING_BYTES)};
}

void content_add(struct content *c, uint64_t at, const uint8_t *bytes, size_t n)
{
	while (at <= c->end && c->end < least(at + n, c->asked)) {
		struct iovec to = content_span(c, c->end, least(at + n, c->asked));

		memcpy(to.iov_base, bytes + (c->end - at), to.iov_len);
		c->end += to.iov_len;
	}
}

struct window_view content_view(const struct content *c, uint64_t until, uint64_t size)
{
	uint64_t end = least(c->end, until);

	return (struct window_view){.ring = c->ring, .begin = c->begin, .end = end, .last = end == size};
}

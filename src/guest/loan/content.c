/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The part of a file that the host has: a ring that home fills at one end while the guest reads at the other.
 * For a guest that jumps about in the file, the ring is as large as the file, and is filled from its beginning.
 * Promise: what is added never covers a byte between begin and end. Must not: know where the bytes come from.
 */
#include "content.h"

#include "base/buf.h"

#define BEHIND (64U << 10) /* that much stays of what was read: line by line, some go back to where the line ended */
#define AHEAD_FIRST (16U << 10)
#define AHEAD_MOST (RING_BYTES - BEHIND)
#define BACK_MOST (RING_BYTES / 4)

static uint64_t least(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

void content_begin(struct content *c, uint64_t at)
{
	c->begin = c->end = c->asked = at;
	c->ahead = AHEAD_FIRST;
	c->round++;
}

void content_release(struct agent *a, const struct content *c)
{
	ring_release(a, c->ring, c->whole ? c->whole : RING_BYTES);
}

bool content_keep_all(struct agent *a, struct content *c, uint64_t size)
{
	uint8_t *ring = size <= RING_MOST ? ring_take(a, size) : nullptr;

	if (!ring)
		return false;
	content_release(a, c);
	*c = (struct content){.ring = ring, .whole = size, .round = c->round + 1};
	return true;
}

/* What is on its way holds up any other answer of home. */
static uint64_t plan_whole(const struct content *c, uint64_t wanted)
{
	bool due = wanted + AHEAD_MOST / 2 > c->asked && c->asked - c->end < AHEAD_MOST / 2;

	return due ? least(c->end + AHEAD_MOST, c->whole) : c->asked;
}

static uint64_t plan_until(const struct content *c, uint64_t wanted, uint64_t size)
{
	return least(least(wanted + c->ahead, c->begin + RING_BYTES), size);
}

/* It may jump again at once. One that has jumped to just before what is here goes backwards, as tac does. */
static uint64_t plan_jump(struct content *c, uint64_t at, uint64_t want, uint64_t size)
{
	bool backwards = at < c->begin && c->begin - at <= BEHIND + want && want <= BACK_MOST;

	c->back = backwards ? least(c->back ? c->back * 4 : AHEAD_FIRST, BACK_MOST) : 0;
	content_begin(c, at - least(c->back, at));
	c->calm = at + want + AHEAD_FIRST / 2;
	return plan_until(c, at + want, size);
}

uint64_t content_plan(struct content *c, uint64_t at, uint64_t want, uint64_t size)
{
	uint64_t until;

	if (c->whole)
		return plan_whole(c, at + want);
	if (at < c->begin || at > c->asked)
		return plan_jump(c, at, want, size);
	if (at + want <= least(c->calm, c->asked))
		return c->asked;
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
	uint64_t place = at & ring_wrap(c->whole);

	return (struct iovec){c->ring + place, least(until - at, ring_wrap(c->whole) + 1 - place)};
}

void content_add(struct content *c, uint64_t at, const uint8_t *bytes, size_t n)
{
	while (at <= c->end && c->end < least(at + n, c->asked)) {
		struct iovec to = content_span(c, c->end, least(at + n, c->asked));

		buf_copy(to.iov_base, bytes + (c->end - at), to.iov_len);
		c->end += to.iov_len;
	}
}

void content_confirm(struct content *c, uint64_t at, size_t n)
{
	if (at <= c->end && c->end < at + n)
		c->end = least(at + n, c->asked);
}

struct window_view content_view(const struct content *c, uint64_t until, uint64_t size)
{
	uint64_t end = c->whole ? c->end : least(c->end, until);

	return (struct window_view){
	    .ring = c->ring, .whole = c->whole, .begin = c->begin, .end = end, .last = end == size};
}

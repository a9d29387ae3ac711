/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The part of a file that the host has, and how far it reads ahead. */
#ifndef GODWIT_GUEST_CONTENT_H
#define GODWIT_GUEST_CONTENT_H

#include <sys/uio.h>

#include "guest/stub/windows.h"

struct content {
	uint8_t *ring; /* RING_BYTES; a byte lies at its position in the file, modulo that */
	uint64_t whole; /* not 0: the ring has room for so many bytes instead, and nothing leaves it */
	uint64_t begin, end; /* what is here */
	uint64_t asked; /* up to where more is on its way; never more than the ring holds */
	uint64_t ahead; /* so much more than the guest reads is fetched */
	uint64_t calm; /* after a jump, nothing is fetched or dropped until it reads beyond this */
	uint32_t round; /* another one whenever what was asked for is forgotten */
	uint64_t back; /* so much before its place was fetched at the last jump */
};

void content_begin(struct content *c, uint64_t at); /* empty, from there on */
/* Empty, with room for all of a file of that size. False: there is none, and nothing has changed. */
bool content_keep_all(struct agent *a, struct content *c, uint64_t size);
void content_release(struct agent *a, const struct content *c); /* its ring */
/* The guest reads `want` bytes at `at` of a file of that size. Makes room, so the guest must be kept out of the
 * window. Returns up to where the caller is to fetch, from c->asked on. */
uint64_t content_plan(struct content *c, uint64_t at, uint64_t want, uint64_t size);
void content_add(struct content *c, uint64_t at, const uint8_t *bytes, size_t n); /* drops what is not awaited */
void content_confirm(struct content *c, uint64_t at, size_t n); /* as content_add() of what lies in the ring already */
struct iovec content_span(const struct content *c, uint64_t at, uint64_t until); /* as much as lies in one piece */
struct window_view content_view(const struct content *c, uint64_t until,
				uint64_t size); /* up to until, or all of a whole one */
static inline bool content_reaches(const struct content *c, uint64_t at)
{
	return at >= c->begin && at <= c->end;
}

#endif

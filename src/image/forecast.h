/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which memory a process will touch next, by the places where it has had to wait for some.
 * Promise: pure data. A process that goes up, down or by steps of one length is foreseen from its third wait on, and
 * so is one that goes up through several arrays at once, or with small gaps. One that touches its memory at random is
 * known as such. Must not: know of a task or the link.
 */
#ifndef GODWIT_IMAGE_FORECAST_H
#define GODWIT_IMAGE_FORECAST_H

#include <stdint.h>

#define FORECAST_BLOCK (16 * 4096ULL) /* bytes, and where they begin: what is got at once for who waits */

#define FORECAST_STREAMS 6

struct forecast {
	struct forecast_stream { /* waits that go up; the latest comes first */
		int64_t last;
		unsigned waits;
	} streams[FORECAST_STREAMS];
	int64_t last; /* the block of the last wait */
	int64_t before; /* how far that was from the one before */
	int64_t step; /* how it goes on; 0: nobody knows */
	int64_t next; /* the block that it will want */
};

/* The process waits for the page at addr. */
void forecast_note(struct forecast *f, uint64_t addr);
/* The next address to have memory from before it is asked for, each time another one. False: nobody knows. */
bool forecast_next(struct forecast *f, uint64_t *ret);

#endif

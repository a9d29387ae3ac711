/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See forecast.h. */
#include "forecast.h"

#include <string.h>

#define NEAR 3 /* blocks, between the first waits of a stream */
#define WAITS 3 /* make one */
#define AHEAD 64 /* steps; who waits further on than that has not gone there step by step */

/* Has it gone on as foreseen? It waits only where it was quicker than the memory came. */
static bool goes_on(const struct forecast *f, int64_t by)
{
	return by == 0 || (f->step && by % f->step == 0 && by / f->step > 0 && by / f->step <= AHEAD);
}

static bool belongs(const struct forecast_stream *s, int64_t block)
{
	return s->waits && block >= s->last && block - s->last <= (s->waits < WAITS ? NEAR : AHEAD);
}

/* True: the wait is one of a stream. */
static bool note_stream(struct forecast *f, int64_t block)
{
	struct forecast_stream now = {block, 1};
	size_t i = 0;

	while (i + 1 < FORECAST_STREAMS && !belongs(&f->streams[i], block))
		i++;
	if (belongs(&f->streams[i], block))
		now.waits = f->streams[i].waits + (block != f->streams[i].last && f->streams[i].waits < WAITS);
	memmove(f->streams + 1, f->streams, i * sizeof(now));
	f->streams[0] = now;
	return now.waits == WAITS;
}

void forecast_note(struct forecast *f, uint64_t addr)
{
	int64_t block = (int64_t)(addr / FORECAST_BLOCK), by = block - f->last;

	if (!goes_on(f, by))
		f->step = by == f->before ? by : 0;
	if (note_stream(f, block) && !f->step)
		f->step = 1;
	if (by)
		f->before = by;
	f->last = block;
	f->next = block + f->step;
}

bool forecast_next(struct forecast *f, uint64_t *ret)
{
	if (!f->step || f->next < 0)
		return false;
	*ret = (uint64_t)f->next * FORECAST_BLOCK;
	f->next += f->step;
	return true;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See worth.h. */
#include "worth.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "../base/clock.h"
#include "path.h"

#define SAMPLE_NS NSEC_PER_MSEC
#define SAMPLES_LEAST 3
#define FAST 200000000 /* bytes per second: text is compressed no faster */
#define SAVED_LEAST 0.125
#define SAVED_COUNTS 0.5 /* the other end needs time, too */
#define SKIPS_MOST 64U /* then a part is tried in any case: data and load change */

static int by_size(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

/* The median counts, as a late acknowledgement makes the network seem slow, and the burst of a traffic shaper fast. */
void worth_sample(struct worth *w, uint64_t rate, uint64_t trip_ns)
{
	uint64_t sorted[WORTH_RATES];
	size_t n = MIN(w->samples + 1, WORTH_RATES);

	w->rates[w->samples++ % WORTH_RATES] = rate;
	memcpy(sorted, w->rates, sizeof(sorted));
	qsort(sorted, n, sizeof(*sorted), by_size);
	w->rate = n < SAMPLES_LEAST ? 0 : sorted[n / 2];
	w->trip_ns = trip_ns;
}

void worth_look(struct worth *w, int fd)
{
	uint64_t now = clock_mono_ns();
	struct path path;

	if (now < w->sampled_ns + SAMPLE_NS)
		return;
	w->sampled_ns = now;
	path = path_of(fd);
	worth_sample(w, path.rate, path.trip_ns);
}

bool worth_is_slow(const struct worth *w)
{
	return w->rate && w->rate < FAST;
}

bool worth_compressing(struct worth *w, size_t bytes, size_t queued)
{
	double wire_ns, busy_ns, byte_ns;

	if (!worth_is_slow(w))
		return false;
	if (w->skips++ < w->rest)
		return false;
	wire_ns = (double)NSEC_PER_SEC / (double)w->rate;
	busy_ns = MAX((double)queued * wire_ns - (double)w->trip_ns, 0);
	byte_ns = MIN(w->byte_ns[0], w->byte_ns[1]); /* the other may include a wait for a processor */
	return w->skips > SKIPS_MOST || (double)bytes * (byte_ns - SAVED_COUNTS * w->saved * wire_ns) <= busy_ns;
}

void worth_learn(struct worth *w, size_t bytes, size_t shrunk, uint64_t took_ns)
{
	w->byte_ns[1] = w->byte_ns[0];
	w->byte_ns[0] = (double)took_ns / (double)bytes;
	w->saved = 1 - (double)MIN(shrunk, bytes) / (double)bytes;
	w->rest = w->saved < SAVED_LEAST ? MIN(2 * w->rest + 1, SKIPS_MOST) : 0;
	w->skips = 0;
}

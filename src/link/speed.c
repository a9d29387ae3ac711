/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The best of several stretches counts, as a helper that waits for a processor makes a link seem slow.
 * Promise: in doubt the link is said to be faster than it is. Must not: be news for each stretch.
 *
 * Memory that compresses well makes a link seem faster. The daemons log a speed below half of bandwidth_mib.
 */
#include "speed.h"

#include <sys/param.h>

#include "../base/clock.h"

#define STRETCH_BYTES (1U << 20) /* four times what is under way on a short link */
#define STRETCHES_LEAST 3
#define FULL_BYTES (32U << 10) /* a shorter answer says more of gaps in the memory than of the link */
#define NEWS_PART 8

bool speed_note(struct speed *s, uint64_t bytes, uint64_t now_ns)
{
	uint64_t mib;

	if (bytes < FULL_BYTES || !s->since_ns) {
		s->since_ns = now_ns;
		s->bytes = 0;
		return false;
	}
	s->bytes += bytes;
	if (s->bytes < STRETCH_BYTES)
		return false;
	mib = (s->bytes * NSEC_PER_SEC / (now_ns - s->since_ns + 1) >> 20) + 1;
	s->best_mib = MAX(s->best_mib, (uint32_t)MIN(mib, UINT32_MAX));
	s->since_ns = now_ns;
	s->bytes = 0;
	if (++s->stretches < STRETCHES_LEAST || s->best_mib - s->told_mib <= s->told_mib / NEWS_PART)
		return false;
	s->told_mib = s->best_mib;
	return true;
}

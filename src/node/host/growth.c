/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the host's own processes will take; see growth.h. */
#include <sys/param.h>
#include "base/clock.h"
#include "growth.h"

#define RATE_MS 100 /* notes that follow each other sooner are left out */
#define TRUST 4 /* times what was taken lately is the most that is expected */

void growth_note(struct growth *g, uint64_t left, uint64_t now_ns, uint64_t span_ms)
{
	uint64_t ms = (now_ns - g->noted_ns) / NSEC_PER_MSEC;

	if (g->noted_ns && ms < RATE_MS)
		return;
	if (g->noted_ns) {
		g->rate = left < g->left ? (g->left - left) * 1000 / ms : 0;
		g->taken = g->taken / (span_ms + ms) * span_ms + g->left;
		g->taken -= MIN(left, g->taken);
	}
	g->left = left;
	g->noted_ns = now_ns;
}

uint64_t growth_expected(const struct growth *g, uint64_t span_ms)
{
	return MIN(g->rate / 1000 * span_ms, TRUST * g->taken);
}

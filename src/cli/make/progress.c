/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What godwit make says during a build. Promise: a message never mixes with the progress line. */
#include <stdlib.h>
#include "base/loop.h"
#include "make.h"
#include "cli/core/out.h"

#define PROGRESS_NS (NSEC_PER_SEC / 2)

void make_hide_progress(struct build *b)
{
	if (b->shown)
		(void)fprintf(stderr, "\r%*s\r", (int)b->shown, "");
	b->shown = 0;
}

void make_say(struct build *b, const char *node, const char *text, const char *then)
{
	_cleanup_free_ char *safe = out_safe(text);

	make_hide_progress(b);
	(void)fprintf(stderr, "godwit make: %s%s%s; %s\n", node, *node ? ": " : "", safe ? safe : "", then);
}

static void progress(void *arg)
{
	struct build *b = arg;
	unsigned running = 0, nodes = 0;
	uint64_t cpu_us = 0;
	int n;

	for (unsigned i = 0; i < b->nodes.n; i++) {
		running += b->nodes.list[i].running;
		nodes += b->nodes.list[i].running > 0;
		cpu_us += b->nodes.list[i].cpu_us;
	}
	make_hide_progress(b);
	n = fprintf(stderr, "%u running on %u nodes, %zu done, %.1f s of CPU time elsewhere", running, nodes,
		    b->history.n, (double)cpu_us / 1e6);
	(void)fflush(stderr);
	b->shown = n > 0 ? (size_t)n : 0;
	make_show_progress(b);
}

void make_show_progress(struct build *b)
{
	(void)loop_add_timer(b->loop, clock_mono_ns() + PROGRESS_NS, progress, b);
}

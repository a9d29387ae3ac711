/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A timer that follows a guest's speed; see pace.h. */
#include "pace.h"

#include <sys/param.h>

bool pace_set(struct pace *p, struct loop *loop, uint64_t ns, loop_timer_fn fn, void *arg)
{
	loop_remove(p->timer);
	p->every_ns = ns;
	p->since_ns = clock_mono_ns();
	p->timer = loop_add_timer(loop, p->since_ns + ns, fn, arg);
	p->latest_ns = p->since_ns + 2 * ns;
	return p->timer;
}

void pace_shift(struct pace *p)
{
	uint64_t due;

	if (!p->timer)
		return;
	due = MIN(clock_mono_ns() + PACE_FASTEST_NS, p->latest_ns);
	p->every_ns = due - p->since_ns;
	loop_set_deadline(p->timer, due);
}

uint64_t pace_next(const struct pace *p, uint64_t bytes, uint64_t wanted, uint64_t most_ns)
{
	uint64_t ns = MIN(p->every_ns * wanted / MAX(bytes, wanted / 2), most_ns);

	return MAX(ns - ns % PACE_FASTEST_NS, PACE_FASTEST_NS);
}

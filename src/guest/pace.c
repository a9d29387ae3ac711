/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A timer that follows a guest's speed; see pace.h. */
#include "pace.h"

#include <sys/param.h>

bool pace_set(struct pace *p, struct loop *loop, uint64_t ns, loop_timer_fn fn, void *arg)
{
	loop_remove(p->timer);
	p->every_ns = ns;
	p->timer = loop_add_timer(loop, clock_mono_ns() + ns, fn, arg);
	return p->timer;
}

uint64_t pace_next(const struct pace *p, uint64_t bytes, uint64_t wanted, uint64_t most_ns)
{
	uint64_t ns = MIN(p->every_ns * wanted / MAX(bytes, wanted / 2), most_ns);

	return MAX(ns - ns % PACE_FASTEST_NS, PACE_FASTEST_NS);
}

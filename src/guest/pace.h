/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A timer that comes as often as a guest's speed needs it, for moving its windows. */
#ifndef GODWIT_GUEST_PACE_H
#define GODWIT_GUEST_PACE_H

#include "../base/clock.h"
#include "../base/loop.h"

#define PACE_FASTEST_NS NSEC_PER_MSEC /* the loop knows no less */

struct pace {
	struct loop_watch *timer; /* NULL: none. Its function clears this. */
	uint64_t every_ns;
};

/* Has fn called once after that time, instead of when it was due. False: out of memory. */
bool pace_set(struct pace *p, struct loop *loop, uint64_t ns, loop_timer_fn fn, void *arg);
/* The time that the guest will take for `wanted` bytes, if it has done `bytes` in the last. It grows by doubling. */
uint64_t pace_next(const struct pace *p, uint64_t bytes, uint64_t wanted, uint64_t most_ns);

#endif

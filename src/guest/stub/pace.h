/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A timer that comes as often as a guest's speed needs it, for moving its windows. */
#ifndef GODWIT_GUEST_PACE_H
#define GODWIT_GUEST_PACE_H

#include "base/clock.h"
#include "base/loop.h"

#define PACE_FASTEST_NS NSEC_PER_MSEC

struct pace {
	struct loop_watch *timer; /* nullptr: none. Its function clears this. */
	uint64_t since_ns, every_ns; /* it is due at their sum */
	uint64_t latest_ns; /* to which it may be shifted */
};

/* Has fn called once after that time, instead of when it was due. False: out of memory. */
bool pace_set(struct pace *p, struct loop *loop, uint64_t ns, loop_timer_fn fn, void *arg);
/* A timer that is set becomes due in PACE_FASTEST_NS, but at most twice as late as it was set for. */
void pace_shift(struct pace *p);
/* The time that the guest will take for `wanted` bytes, if it has done `bytes` in the last. It grows by doubling. */
uint64_t pace_next(const struct pace *p, uint64_t bytes, uint64_t wanted, uint64_t most_ns);

#endif

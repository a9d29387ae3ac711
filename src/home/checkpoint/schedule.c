/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A process earns a share of its age as credit, from which its checkpoints are paid. One that takes longer than was
 * expected leaves a debt.
 * Promise: at 2 %, a process gets none in its first 30 s, and one that holds is renewed after five minutes at the
 * earliest. Both times shrink as the share grows.
 */
#include "schedule.h"

#include <sys/param.h>

#include "base/clock.h"

#define FIRST_CREDIT_NS (600 * NSEC_PER_MSEC)
#define RENEWAL_CREDIT_NS (6 * NSEC_PER_SEC)
#define SAVED_MOST 2 /* checkpoints */
#define DOUBLINGS_MOST 5
#define FIXED_NS (5 * NSEC_PER_MSEC) /* of a freeze */
#define USUAL_MIB 100U /* 1 Gbit/s */
#define FASTEST_MIB 400U /* with the writing of the file */

static uint64_t time_to_earn(const struct schedule *c, uint64_t credit_ns)
{
	return credit_ns / c->percent * 100;
}

uint64_t schedule_cost_ns(const struct schedule *c, uint64_t bytes, uint32_t mib)
{
	uint64_t more = bytes - MIN(bytes, c->bytes);

	return (c->cost_ns ?: FIXED_NS) + (more >> 10) * (NSEC_PER_SEC >> 10) / MIN(mib ?: USUAL_MIB, FASTEST_MIB);
}

uint64_t schedule_next_ns(const struct schedule *c, uint64_t cost_ns)
{
	uint64_t grown_ns = c->born_ns + time_to_earn(c, FIRST_CREDIT_NS);

	return MAX(MAX(grown_ns, c->not_before_ns), MAX(c->paid_ns, c->born_ns) + time_to_earn(c, cost_ns));
}

uint64_t schedule_renewal_ns(const struct schedule *c, uint64_t taken_ns)
{
	return taken_ns + time_to_earn(c, MAX(RENEWAL_CREDIT_NS, SAVED_MOST * c->cost_ns));
}

void schedule_note_taken(struct schedule *c, uint64_t now_ns, uint64_t cost_ns, uint64_t bytes)
{
	uint64_t earn_ns = c->percent ? time_to_earn(c, cost_ns) : 0;

	c->paid_ns = MAX(MAX(c->paid_ns, c->born_ns), now_ns - MIN(now_ns, SAVED_MOST * earn_ns)) + earn_ns;
	c->cost_ns = cost_ns;
	c->bytes = bytes;
}

void schedule_note_ended(struct schedule *c, uint64_t now_ns, uint64_t held_ns)
{
	c->in_vain = held_ns < c->cost_ns ? MIN(c->in_vain + 1, DOUBLINGS_MOST) : 0;
	c->not_before_ns = c->in_vain && c->percent ? now_ns + (time_to_earn(c, c->cost_ns) << (c->in_vain - 1)) : 0;
}

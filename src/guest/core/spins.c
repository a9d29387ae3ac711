/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See spins.h. At home such a process would wait just as long, so the balancer must not count these trips against it.
 * Promise: a program that works between its polls, or that polls for what never comes, pays for each of them. Must not:
 * change or delay an answer.
 *
 * The gaps are measured in CPU time, as ranks yield to each other on a crowded node. Until one spin has ended with a
 * ready descriptor, the polls count as ordinary calls.
 */
#include "spins.h"
#include "threads.h"

#include <time.h>

#include "base/clock.h"

#define SPIN_POLLS 4
#define GAP_NS (15 * NSEC_PER_USEC)

static uint64_t guest_cpu_ns(struct agent *a)
{
	struct timespec used;
	clockid_t clock;

	if (clock_getcpuclockid(main_tracee(a)->pid, &clock) != 0 || clock_gettime(clock, &used) < 0)
		return 0;
	return (uint64_t)used.tv_sec * NSEC_PER_SEC + (uint64_t)used.tv_nsec;
}

bool spins_note(struct guest_thread *g, int64_t ret)
{
	struct spins *all = &g->a->spins;
	struct spin *s = &g->spin;
	bool polls = sysc_polls(g->call.nr, g->call.args);
	uint64_t cpu_ns;

	if (!polls || ret != 0) {
		all->ended |= polls && ret > 0 && s->polls >= SPIN_POLLS;
		s->polls = 0;
		return false;
	}
	cpu_ns = guest_cpu_ns(g->a);
	s->polls = cpu_ns && cpu_ns - s->cpu_ns <= GAP_NS ? s->polls + (s->polls < SPIN_POLLS) : 1;
	s->cpu_ns = cpu_ns;
	if (s->polls < SPIN_POLLS || !all->ended)
		return false;
	all->calls++;
	all->ns += clock_mono_ns() - g->call.since_ns;
	return true;
}

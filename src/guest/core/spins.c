/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See spins.h. At home such a process would wait just as long, so the balancer must not count these round trips against
 * it.
 * Promise: a program that works between its polls, or polls for something that never comes, pays for each poll.
 * Must not: change or delay an answer.
 *
 * The gaps are measured in CPU time, as ranks yield to each other on a crowded node. Until a spin has ended with a
 * ready descriptor, the polls count as ordinary calls.
 */
#include "spins.h"
#include "threads.h"

#include <sys/param.h>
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

static bool note_poll(struct guest_thread *g, bool polls, int64_t ret)
{
	struct spins *all = &g->a->spins;
	struct spin *s = &g->spin;
	uint64_t before = s->cpu_ns;
	bool follows_closely;

	if (!polls || ret != 0) {
		all->ended |= polls && ret > 0 && s->polls >= SPIN_POLLS;
		s->polls = 0;
		return false;
	}
	s->cpu_ns = guest_cpu_ns(g->a);
	follows_closely = s->cpu_ns && s->cpu_ns - before <= GAP_NS;
	if (!follows_closely)
		s->polls = 1;
	else if (s->polls < SPIN_POLLS)
		s->polls++;
	if (s->polls < SPIN_POLLS || !all->ended)
		return false;
	all->cpu_ns += s->cpu_ns - before;
	return true;
}

bool spins_note(struct guest_thread *g, int64_t ret)
{
	if (!note_poll(g, sysc_polls(g->call.nr, g->call.args), ret))
		return false;
	g->a->spins.calls++;
	g->a->spins.ns += clock_mono_ns() - g->call.since_ns;
	return true;
}

bool spins_note_here(struct guest_thread *g, bool polls, int64_t ret)
{
	uint64_t last = g->spin.ns, cpu_before = g->spin.cpu_ns;

	g->spin.ns = polls ? clock_mono_ns() : 0;
	if (!note_poll(g, polls, ret))
		return false;
	last += g->spin.cpu_ns - cpu_before;
	g->a->spins.ns += MIN(g->spin.ns - MIN(last, g->spin.ns), GAP_NS);
	return true;
}

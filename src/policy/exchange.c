/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether a process that streams on a host should change places with one that only computes at its home.
 * Promise: an exchange leaves the loads of both nodes as they were, and saves more CPU time than its two moves take.
 * Must not: choose a process that the balancer would have to leave alone.
 *
 * What a guest reads and writes is copied, encrypted and sent at one end, and received at the other. That hardly delays
 * the guest, but on a node without a free CPU it takes the time from all that compute there.
 *
 * The streaming process must exceed the threshold both in its last second and over its stay. The stand-in may lose at
 * most min_gain_percent by its calls. Content in the host's cache does not count as carried; at home all reads and
 * writes count, even of files that would be direct on a host.
 */
#include "internal.h"

#define HELPER_MILLI 500 /* of a CPU must be free, or a helper displaces other work */
#define UNEQUAL_MILLI 500 /* by so much the two may differ in the CPUs that they want */

/* CPU time of both nodes for each unit of the process's own, milli. */
static uint64_t burden_milli(const struct policy_params *par, uint64_t bytes_per_s)
{
	return ((bytes_per_s < BYTES_MAX ? bytes_per_s : BYTES_MAX) >> 20) * par->carry_us / 1000;
}

bool policy_streams(const struct policy_params *par, uint64_t bytes_per_s)
{
	return burden_milli(par, bytes_per_s) > par->min_gain_percent * 10;
}

/* CPU time that others will lose to its helpers, less what they may lose to those of a stand-in. */
static uint64_t loss_us(const struct policy *p, const struct here *here, const struct hot *host,
			const struct policy_away *a)
{
	unsigned full = !cpu_free(here->raw, HELPER_MILLI, p->self.cpus_milli) +
			!cpu_free((uint64_t)host->raw_milli + host->out_milli, HELPER_MILLI, host->cpus_milli);
	uint64_t burden = burden_milli(&p->par, a->bytes_per_s) * full / 2, least = p->par.min_gain_percent * 10;
	uint64_t horizon_ms = p->par.horizon_ms, ms = a->expected_us / 1000;

	if (burden <= 2 * least)
		return 0;
	return (ms < horizon_ms ? ms : horizon_ms) * ((burden < SLOW_MAX ? burden : SLOW_MAX) - least);
}

/* Home hears only what a guest gets, not what it wants. */
static uint64_t demand_of(const struct hot *host, const struct policy_away *a)
{
	return a->cpu_milli * policy_slowdown(host->raw_milli, host->cpus_milli, POLICY_SPEED_STANDARD) / 1000;
}

static bool may_stand_in(const struct policy *p, const struct proc *pr, uint32_t slot, uint64_t demand)
{
	uint64_t shunned = shunned_now(p, &pr->misfits) | shunned_now(p, &pr->barred), own = pr->last.demand_milli;
	int64_t v, t;

	return !pr->home_hash && !(pr->last.flags & POLICY_PROC_STREAMS) && !(shunned & slot_bit(slot)) &&
	       own <= demand + UNEQUAL_MILLI && demand <= own + UNEQUAL_MILLI &&
	       calls_slow(p, pr, &p->hot[slot]) <= p->par.min_gain_percent * 10 &&
	       proc_check(p, pr, 0, NULL, NULL) == POLICY_WHY_NONE &&
	       node_check(p, &p->hot[slot], pr->last.rss, &v, &t) == POLICY_WHY_NONE;
}

/* The one that will last longest, of those whose move takes less than most_us. NULL: there is none. */
static const struct proc *find_stand_in(const struct policy *p, uint32_t slot, uint64_t demand, uint64_t most_us)
{
	const struct proc *best = NULL;

	for (const struct proc *pr = p->proc; pr < p->proc + p->procs.high; pr++) {
		if (pr->used && (!best || pr->last.cpu_age_us > best->last.cpu_age_us) &&
		    may_stand_in(p, pr, slot, demand) && move_cost_us(p, pr->last.rss, &p->hot[slot]) < most_us)
			best = pr;
	}
	return best;
}

bool policy_stand_in(const struct policy *p, const struct policy_away *a, struct policy_id *ret)
{
	uint32_t slot = node_find(p, a->host);
	const struct proc *pr;
	uint64_t loss, back_us;
	struct here here;

	if (slot == NONE || p->self.state & (POLICY_STAY | POLICY_LEAVING) || p->n_moves >= p->par.max_moves ||
	    a->rss > BYTES_MAX || admit_room(p, true) < (int64_t)a->rss || memory_missing(p, a->rss))
		return false;
	here = load_here(p);
	loss = loss_us(p, &here, &p->hot[slot], a);
	back_us = move_cost_us(p, a->rss, &p->hot[slot]);
	pr = loss > back_us ? find_stand_in(p, slot, demand_of(&p->hot[slot], a), loss - back_us) : NULL;
	if (pr)
		*ret = pr->last.id;
	return pr;
}

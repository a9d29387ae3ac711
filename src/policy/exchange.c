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
static uint64_t loss_us(const struct policy *p, const struct here *here, const struct hot *host, const struct task *t)
{
	unsigned full = !cpu_free(here->raw, HELPER_MILLI, p->self.cpus_milli) +
			!cpu_free((uint64_t)host->raw_milli + host->out_milli, HELPER_MILLI, host->cpus_milli);
	uint64_t burden = burden_milli(&p->par, t->stay.stream_bytes) * full / 2, least = p->par.min_gain_percent * 10;
	uint64_t horizon_ms = p->par.horizon_ms, ms = task_remaining_us(p, t) / 1000;

	if (burden <= 2 * least)
		return 0;
	return (ms < horizon_ms ? ms : horizon_ms) * ((burden < SLOW_MAX ? burden : SLOW_MAX) - least);
}

/* Home hears only what a guest gets, not what it wants. */
static uint64_t demand_of(const struct hot *host, const struct task *t)
{
	return (uint64_t)t->last.cpu_milli * policy_slowdown(host->raw_milli, host->cpus_milli, POLICY_SPEED_STANDARD) /
	       1000;
}

static bool may_stand_in(const struct policy *p, const struct proc *pr, uint32_t slot, uint64_t demand)
{
	uint64_t shunned = shunned_now(p, &pr->misfits) | shunned_now(p, &pr->barred), own = pr->last.demand_milli;
	int64_t v, t;

	return !pr->home_hash && !(pr->last.flags & POLICY_PROC_STREAMS) && !(shunned & slot_bit(slot)) &&
	       own <= demand + UNEQUAL_MILLI && demand <= own + UNEQUAL_MILLI &&
	       calls_slow(p, pr, &p->hot[slot]) <= p->par.min_gain_percent * 10 &&
	       proc_check(p, pr, 0, nullptr, nullptr) == POLICY_WHY_NONE &&
	       node_check(p, &p->hot[slot], pr->last.rss, &v, &t) == POLICY_WHY_NONE;
}

/* The one that will last longest, of those whose move takes less than most_us. nullptr: there is none. */
static const struct proc *find_stand_in(const struct policy *p, uint32_t slot, uint64_t demand, uint64_t most_us)
{
	const struct proc *best = nullptr;

	for (const struct proc *pr = p->proc; pr < p->proc + p->procs.high; pr++) {
		if (pr->used && (!best || pr->last.cpu_age_us > best->last.cpu_age_us) &&
		    may_stand_in(p, pr, slot, demand) && move_cost_us(p, pr->last.rss, &p->hot[slot]) < most_us)
			best = pr;
	}
	return best;
}

static void send_stand_in(struct policy *p, const struct task *t, struct policy_actions *ret)
{
	const struct hot *host = &p->hot[t->host];
	struct here here = load_here(p);
	uint64_t loss = loss_us(p, &here, host, t), back_us = move_cost_us(p, t->last.rss, host);
	const struct proc *pr = loss > back_us ? find_stand_in(p, t->host, demand_of(host, t), loss - back_us)
					       : nullptr;
	struct task *stand_in = pr ? task_find(p, pr->last.id.pid) : nullptr;

	if (stand_in && task_is_free(p, stand_in) && task_order(p, stand_in, t->host, POLICY_STAND_IN, ret))
		stand_in->relieves = t->last.pid;
}

static bool may_come_home(const struct policy *p, const struct task *t)
{
	return t->host != NONE && t->stay.is_chosen && !t->last.treat && task_is_free(p, t) &&
	       task_fits_at_home(p, t) && !memory_missing(p, t->last.rss);
}

/* The stand-in goes first, so nothing changes if it cannot. One exchange is under way at a time. */
void exchange_plan(struct policy *p, struct policy_actions *ret)
{
	FOR_EACH_TASK (p, stand_in) {
		struct task *t = stand_in->relieves ? task_find(p, stand_in->relieves) : nullptr;

		if (stand_in->relieves && !stand_in->order) {
			stand_in->relieves = 0;
			if (t && stand_in->host == t->host && may_come_home(p, t))
				(void)task_order(p, t, NONE, POLICY_STREAMS, ret);
		}
		if (t || stand_in->order == POLICY_STREAMS)
			return;
	}
	if (p->self.state & (POLICY_STAY | POLICY_LEAVING) || p->n_moves)
		return;
	FOR_EACH_TASK (p, t)
		if (!p->n_moves && may_come_home(p, t) && policy_streams(&p->par, t->stay.stream_bytes))
			send_stand_in(p, t, ret);
}

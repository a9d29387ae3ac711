/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See host_memory.h. Promise: the guest whose growth has caused a shortage leaves first, and otherwise the largest; no
 * further guest leaves while those on their way will give back enough. Must not: choose a process of the host itself.
 */
#include "host_memory.h"

#include <errno.h>
#include "internal.h"

constexpr unsigned SPILL_PERCENT = 6;
constexpr uint64_t SPILL_LEAST = 48 * MIB;
constexpr unsigned MARK_PERCENT = 2;
constexpr uint64_t MARK_LEAST = 20 * MIB;
constexpr unsigned BOUND_PERCENT = 1;
constexpr uint64_t BOUND_LEAST = 16 * MIB;
constexpr uint64_t BUDGET_LEAST = 16 * MIB;
constexpr uint64_t GROWTH_LEAST = 8 * MIB; /* A guest that has taken less lately does not count as growing. */

static uint64_t part_of(const struct policy_host *host, unsigned percent, uint64_t least)
{
	return MAX(host->total / 100 * percent, least);
}

/* The mark rises with the growth of the host's own processes, to half of the memory at most. */
uint64_t policy_host_mark(const struct policy_host *host)
{
	uint64_t mark = part_of(host, MARK_PERCENT, MARK_LEAST);

	return host->growth ? MIN(mark + host->growth, host->total / 2) : mark;
}

uint64_t policy_host_bound(const struct policy_host *host, uint64_t used_by_guests)
{
	uint64_t kept = part_of(host, BOUND_PERCENT, BOUND_LEAST);

	return used_by_guests + (host->free > 2 * kept ? host->free - kept : host->free / 2);
}

static uint64_t growth_of(const struct policy_guest *g)
{
	return g->bytes > g->earlier_bytes + GROWTH_LEAST ? g->bytes - g->earlier_bytes : 0;
}

/* A waiting guest that finds no place in the list is reported again at the next look. One that grows does find one. */
int host_note_guest(struct policy *p, const struct policy_guest *reported)
{
	struct guest_survey *all = &p->plan.guests;
	struct policy_guest g = *reported;

	if (!g.pid || g.bytes > BYTES_MAX || g.earlier_bytes > BYTES_MAX)
		return -EINVAL;
	if (growth_of(&g) > growth_of(&all->fastest))
		all->fastest = g;
	if (g.is_leaving) {
		all->leaving_bytes = MIN(all->leaving_bytes + g.bytes, BYTES_MAX);
		return 0;
	}
	if (!all->largest.pid || g.bytes > all->largest.bytes)
		all->largest = g;
	if (g.waits && all->n_waiting < WAITING_GUESTS_MAX)
		all->waiting[all->n_waiting++] = g;
	else if (g.waits && growth_of(&g))
		all->waiting[WAITING_GUESTS_MAX - 1] = g;
	return 0;
}

static void evict(const struct policy_guest *g, struct policy_actions *ret)
{
	struct policy_action *a = action_add(ret, POLICY_DO_EVICT);

	assert(a && !g->is_leaving);
	a->job.pid = g->pid;
	a->job.value = (int64_t)g->bytes;
}

/* The guest that has grown most is the cause, even if it is leaving already, unless the host's own processes take more.
 */
void host_relieve(struct policy *p, const struct policy_host *host, struct policy_actions *ret)
{
	const struct guest_survey *all = &p->plan.guests;
	bool has_cause = growth_of(&all->fastest) > host->growth, is_explained = has_cause || host->is_being_freed;
	const struct policy_guest *first = has_cause && !all->fastest.is_leaving ? &all->fastest : &all->largest;
	uint64_t mark = policy_host_mark(host), missing = mark - MIN(mark, host->free);
	bool first_leaves;

	if (host->is_at_bound)
		missing = MAX(missing, part_of(host, MARK_PERCENT, MARK_LEAST));
	first_leaves = first->pid && all->leaving_bytes < missing && !host->is_being_freed;
	if (first_leaves)
		evict(first, ret);
	for (const struct policy_guest *g = all->waiting; g < all->waiting + all->n_waiting; g++)
		if (host->is_at_bound && (!is_explained || growth_of(g)) && !(first_leaves && g->pid == first->pid))
			evict(g, ret);
	p->plan.guests = (struct guest_survey){0};
}

/* Guests that spill share what is free, but each of them gives back all that is missing. */
uint64_t policy_spill_budget(const struct policy_host *host, uint64_t has, uint64_t most, uint64_t sharers)
{
	uint64_t kept = part_of(host, SPILL_PERCENT, SPILL_LEAST);
	uint64_t budget = host->free > kept ? has + (host->free - kept) / MAX(sharers, 1)
					    : MAX(has - MIN(has, kept - host->free), BUDGET_LEAST);

	return MIN(budget, MAX(most - most / 8, BUDGET_LEAST)); /* A guest spills before it is at its limit. */
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See host_memory.h. Promise: the guest whose growth has caused a shortage leaves first, and otherwise the largest; no
 * further guest leaves while those on their way will give back enough. Must not: choose a process of the host itself.
 */
#include "host_memory.h"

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

/* Returns the guest that has grown most, which may be leaving already, unless the host's own processes take more. */
static struct policy_guest *find_cause(const struct policy_host *host, struct policy_guest *guests, size_t n)
{
	struct policy_guest *cause = nullptr;

	for (struct policy_guest *g = guests; g < guests + n; g++)
		if (growth_of(g) > (cause ? growth_of(cause) : host->growth))
			cause = g;
	return cause;
}

void policy_host_evict(const struct policy_host *host, struct policy_guest *guests, size_t n)
{
	struct policy_guest *cause = find_cause(host, guests, n), *largest = nullptr;
	uint64_t mark = policy_host_mark(host), missing = mark - MIN(mark, host->free), going = 0;
	bool is_explained = cause || host->is_being_freed;

	if (host->is_at_bound)
		missing = MAX(missing, part_of(host, MARK_PERCENT, MARK_LEAST));
	for (struct policy_guest *g = guests; g < guests + n; g++) {
		g->is_evicted = host->is_at_bound && g->waits && !g->is_leaving && (!is_explained || growth_of(g));
		if (g->is_leaving)
			going += g->bytes;
		else if (!largest || g->bytes > largest->bytes)
			largest = g;
	}
	if (largest && going < missing && !host->is_being_freed)
		(cause && !cause->is_leaving ? cause : largest)->is_evicted = true;
}

/* Guests that spill share what is free, but each of them gives back all that is missing. */
uint64_t policy_spill_budget(const struct policy_host *host, uint64_t has, uint64_t most, uint64_t sharers)
{
	uint64_t kept = part_of(host, SPILL_PERCENT, SPILL_LEAST);
	uint64_t budget = host->free > kept ? has + (host->free - kept) / MAX(sharers, 1)
					    : MAX(has - MIN(has, kept - host->free), BUDGET_LEAST);

	return MIN(budget, MAX(most - most / 8, BUDGET_LEAST)); /* A guest spills before it is at its limit. */
}

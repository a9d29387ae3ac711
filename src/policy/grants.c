/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The reservations that this node has granted to the jobs of other homes.
 * Promise: the node grants no more than it has beside its own jobs, its guests and earlier grants. A grant ends after
 * offer_ms unless its home renews it. Must not: refuse a renewal, whose job is here already.
 */
#include <errno.h>
#include "internal.h"

static uint64_t hash_of(const struct policy *p, const char *home, int64_t job)
{
	return hash_number(hash_string(p->hash_seed, home), (uint64_t)job);
}

const struct grant *grant_find(const struct policy *p, const char *home, int64_t job)
{
	const struct table *all = &p->plan.grants;
	uint64_t hash = hash_of(p, home, job);

	for (uint32_t i = all->bucket[hash & all->mask]; i != NONE; i = all->next[i])
		if (p->plan.grant[i].hash == hash)
			return &p->plan.grant[i];
	return nullptr;
}

static void end_grant(struct policy *p, const struct grant *g)
{
	uint32_t slot = (uint32_t)(g - p->plan.grant);

	p->plan.granted_bytes -= g->bytes;
	p->plan.granted_milli -= g->cpus_milli;
	p->plan.grant[slot].used = false;
	table_drop(&p->plan.grants, g->hash, slot);
}

static enum policy_why check_request(struct policy *p, uint64_t bytes, int64_t cpus_milli)
{
	const struct row *own = ledger_row(p, NONE);

	if (p->self.state & POLICY_BLOCK)
		return POLICY_WHY_NODE_BLOCKED;
	if (p->expelling || p->self.state & POLICY_LEAVING)
		return POLICY_WHY_NODE_LEAVING;
	if (p->plan.grants.count == p->plan.grants.max)
		return POLICY_WHY_OFFERS;
	if (MIN(own->room, admit_room(p, false)) < (int64_t)bytes)
		return POLICY_WHY_NODE_MEMORY;
	return cpus_milli && ledger_free_cpus(own) < cpus_milli ? POLICY_WHY_CROWDED : POLICY_WHY_NONE;
}

int grant_request(struct policy *p, const struct policy_reservation *r, struct policy_actions *ret)
{
	const struct grant *old = name_ok(r->node, sizeof(r->node)) ? grant_find(p, r->node, r->job) : nullptr;
	const struct row *own = ledger_row(p, NONE);
	uint64_t bytes = MIN(r->bytes, p->self.mem_total + 1);
	enum policy_why why = POLICY_WHY_NONE;
	uint32_t cpus_milli, slot = NONE;

	if (!name_ok(r->node, sizeof(r->node)))
		return -EINVAL;
	if (old)
		end_grant(p, old);
	jobs_tally(p);
	ledger_build(p);
	cpus_milli = r->cpus_milli <= own->threads ? (uint32_t)MIN(r->cpus_milli, own->slots)
						   : (uint32_t)own->slots + 1;
	if (r->asks) {
		struct policy_action *a = action_add(ret, POLICY_DO_ADMIT);

		a->admit.why = why = check_request(p, bytes, cpus_milli);
		a->admit.accept = why == POLICY_WHY_NONE;
	}
	if (why == POLICY_WHY_NONE && (bytes || cpus_milli))
		slot = table_take(&p->plan.grants, hash_of(p, r->node, r->job));
	if (slot != NONE) {
		p->plan.grant[slot] = (struct grant){true, hash_of(p, r->node, r->job), bytes, p->now, cpus_milli};
		p->plan.granted_bytes += bytes;
		p->plan.granted_milli += cpus_milli;
	}
	load_publish(p);
	if (p->plan.waiting)
		plan_soon(p);
	return 0;
}

void grants_expire(struct policy *p)
{
	for (const struct grant *g = p->plan.grant; g < p->plan.grant + p->plan.grants.high; g++)
		if (g->used && p->now >= g->since_ns + p->par.offer_ms * MS)
			end_grant(p, g);
}

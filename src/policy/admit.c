/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The answer to a node that wants to send a process here.
 * Promise: a place that was promised counts at once in the exported load and the free memory. A process that comes
 * home is refused only for missing features, and for memory if it comes for its speed. Must not: trust the sender's
 * judgement.
 */
#include <errno.h>
#include <string.h>
#include "internal.h"

static struct in *in_find(struct policy *p, uint64_t mig, bool used)
{
	struct in *i;

	for (i = p->in; i < p->in + IN_MAX; i++)
		if (i->used == used && (!used || i->mig == mig))
			return i;
	return nullptr;
}

/* A guest that has come shows in the free memory. */
uint64_t admit_promised(const struct policy *p)
{
	uint64_t sum = 0;
	unsigned i;

	for (i = 0; i < IN_MAX; i++)
		if (p->in[i].used && !p->in[i].came)
			sum += p->in[i].bytes;
	return sum;
}

uint64_t admit_expected_milli(const struct policy *p)
{
	uint64_t sum = 0;

	for (const struct in *i = p->in; i < p->in + IN_MAX; i++)
		sum += i->used ? i->demand_milli : 0;
	return sum;
}

uint64_t admit_arrived(const struct policy *p)
{
	uint64_t sum = 0;
	unsigned i;

	for (i = 0; i < IN_MAX; i++)
		if (p->in[i].used && p->in[i].came)
			sum += p->in[i].bytes;
	return sum;
}

/* Bytes beyond the reserve and what was promised. A process that has just come home may be in no sample yet. */
int64_t admit_room(const struct policy *p, bool returning)
{
	uint64_t free = p->plan.memory.total ? MIN(p->mem_now, p->plan.memory.free) : p->mem_now;

	return (int64_t)free - (int64_t)(p->self.mem_total / 100 * p->par.reserve_percent) -
	       (int64_t)(admit_promised(p) + p->plan.granted_bytes + p->plan.reserved_bytes) -
	       (returning ? (int64_t)admit_arrived(p) : 0);
}

/* Would the guest be better off where it is? A free CPU here is always good. Otherwise several nodes may have chosen
 * this one at the same time, and only as many may come as keep it below them. */
static bool crowded(const struct policy *p, const struct policy_offer *o, int64_t *value, int64_t *threshold)
{
	uint64_t raw = p->export_q / SCALE + load_promised(p);
	uint32_t demand = o->demand_milli ? o->demand_milli : 1000;
	uint32_t from = node_find(p, o->from);

	if ((from == NONE && !o->from_load_milli) || cpu_free(raw, demand, p->self.cpus_milli))
		return false;
	*value = (int64_t)policy_load(raw, p->self.cpus_milli, p->self.speed) +
		 (int64_t)p->own_one * p->par.stable_percent / 100;
	/* What gossip says may be older than the burst that this guest comes from. */
	*threshold = o->from_load_milli ? o->from_load_milli : p->hot[from].export_milli;
	return *value >= *threshold;
}

uint32_t policy_offer_load(const struct policy *p)
{
	return p->self.export_milli < POLICY_LOAD_MAX ? p->self.export_milli : POLICY_LOAD_MAX;
}

static enum policy_why offer_check(struct policy *p, const struct policy_offer *o, int64_t *value, int64_t *threshold)
{
	const struct grant *g = o->job && !o->returning ? grant_find(p, o->home, o->job) : nullptr;
	int64_t room = admit_room(p, o->returning) + (g ? (int64_t)g->bytes : 0);
	bool has_processors = g && g->cpus_milli;

	*value = *threshold = 0;
	if (!o->features_ok)
		return POLICY_WHY_FEATURES;
	if (!in_find(p, 0, false))
		return POLICY_WHY_OFFERS;
	if (o->returning && !o->automatic)
		return POLICY_WHY_NONE;
	if (!o->returning && p->self.state & POLICY_BLOCK)
		return POLICY_WHY_NODE_BLOCKED;
	if (!o->returning && (p->expelling || p->self.state & POLICY_LEAVING))
		return POLICY_WHY_NODE_LEAVING;
	/* A job of unknown size may still grow. A guest that could stay away leaves it up to its own size for that. */
	if (o->returning)
		room -= MIN(ledger_row(p, NONE)->doubt, (int64_t)o->bytes);
	*value = room > 0 ? room / (1 << 20) : 0;
	*threshold = (int64_t)(o->bytes >> 20);
	if (room < (int64_t)o->bytes)
		return POLICY_WHY_NODE_MEMORY;
	if (o->automatic && !o->returning && !has_processors && crowded(p, o, value, threshold))
		return POLICY_WHY_CROWDED;
	return POLICY_WHY_NONE;
}

int admit_offer(struct policy *p, const struct policy_offer *offer, struct policy_actions *ret)
{
	struct policy_offer o = *offer;
	struct policy_action *a;
	struct in *in;

	if (!text_ok(o.from, sizeof(o.from)) || !text_ok(o.home, sizeof(o.home)) || in_find(p, o.mig, true))
		return -EINVAL;
	if (o.bytes > BYTES_MAX)
		o.bytes = BYTES_MAX;
	if (o.demand_milli > 1000000)
		o.demand_milli = 1000000;
	if (o.returning && o.automatic) /* It must still fit when it has grown. */
		o.bytes = MAX(o.bytes, policy_task_bytes(p, o.job));
	a = action_add(ret, POLICY_DO_ADMIT);
	a->admit.mig = o.mig;
	a->admit.why = offer_check(p, &o, &a->admit.value, &a->admit.threshold);
	a->admit.accept = a->admit.why == POLICY_WHY_NONE;
	if (!a->admit.accept)
		return 0;
	in = in_find(p, 0, false);
	*in = (struct in){.used = true,
			  .mig = o.mig,
			  .bytes = o.bytes,
			  .since_ns = p->now,
			  .demand_milli = o.demand_milli ? o.demand_milli : 1000};
	load_publish(p);
	return 0;
}

int admit_done(struct policy *p, uint64_t mig, bool ok, struct policy_actions *ret)
{
	struct in *in = in_find(p, mig, true);

	if (!in)
		return -ENOENT;
	if (ok) {
		in->came = true;
		in->since_ns = p->now;
	} else {
		in->used = false;
	}
	load_publish(p);
	if (!ok && in->came)
		gossip_freed(p, ret);
	return 0;
}

void admit_expire(struct policy *p)
{
	struct in *i;

	for (i = p->in; i < p->in + IN_MAX; i++)
		if (i->used && p->now - i->since_ns >= p->par.offer_ms * MS)
			i->used = false;
}

/* A guest that has come is seen in the load once a sample began after its coming. */
void admit_sampled(struct policy *p, uint64_t from_ns)
{
	struct in *i;

	for (i = p->in; i < p->in + IN_MAX; i++)
		if (i->used && i->came && from_ns >= i->since_ns)
			i->used = false;
}

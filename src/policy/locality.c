/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moves a task to the node whose files it reads through /mfs, where it reads them directly.
 * Promise: the decision does not wait for the next second, in which a search may be over. Must not: move a task that
 * the balancer would have to leave alone.
 */
#include <errno.h>
#include "internal.h"

constexpr uint64_t PAUSE_NS = 5000 * MS; /* without reads, after which the count starts again */
constexpr uint64_t AGAIN_NS = 30'000 * MS; /* A busy node may send the task away, and must not get it back at once. */
constexpr unsigned TRIPS_PER_FILE = 4; /* to find it, to open it, for its ticket, and to close it */

static bool may_follow(const struct policy *p, const struct task *t, uint32_t slot)
{
	return slot != NONE && slot != t->host && task_is_free(p, t) && !(t->last.treat & POLICY_PROC_IO) &&
	       p->now >= t->reads.not_before_ns;
}

int locality_note(struct policy *p, const struct policy_remote_reads *r)
{
	struct task *t = task_find(p, r->pid);
	uint32_t slot;

	if (!name_ok(r->node, sizeof(r->node)))
		return -EINVAL;
	slot = node_find(p, r->node);
	if (!t || !may_follow(p, t, slot))
		return -ENOENT;
	if (!t->reads.heard_ns || p->now > t->reads.heard_ns + PAUSE_NS)
		t->reads = (struct remote_reads){.slot = slot};
	if (t->reads.slot != slot)
		return -ENOENT;
	t->reads.heard_ns = p->now;
	t->reads.bytes = MIN(t->reads.bytes + MIN(r->bytes, BYTES_MAX), BYTES_MAX);
	t->reads.opens += MIN(r->opens, UINT32_MAX);
	return 0;
}

/* The task is expected to go on for as long as it has read so far. */
void locality_counted(struct policy *p, const struct policy_task *e, struct policy_actions *ret)
{
	struct task *t = task_find(p, e->pid);
	struct remote_reads *seen = t ? &t->reads : nullptr;
	struct policy_reads r;
	struct policy_io io;

	if (!seen || !seen->heard_ns || p->now > seen->heard_ns + PAUSE_NS || !may_follow(p, t, seen->slot))
		return;
	if (!seen->cpu_us) {
		*seen = (struct remote_reads){
		    .slot = seen->slot, .heard_ns = seen->heard_ns, .cpu_us = MAX(t->last.cpu_us, 1), .io = e->io};
		return;
	}
	io = io_since(&seen->io, &e->io);
	r = (struct policy_reads){.bytes = seen->bytes,
				  .other_bytes = io.read_bytes - MIN(io.read_bytes, seen->bytes) + io.written_bytes,
				  .cpu_us = t->last.cpu_us - MIN(t->last.cpu_us, seen->cpu_us),
				  .rss = t->last.rss};
	io.reads = io.read_bytes = 0;
	r.trips = seen->opens * TRIPS_PER_FILE + policy_trips(&p->par, &io);
	if (r.bytes && r.other_bytes >= r.bytes) /* The task may read more from another node. */
		seen->heard_ns = 0;
	else if (policy_drawn(p, t->last.host, p->node[seen->slot].name, &r) &&
		 task_order(p, t, seen->slot, POLICY_DATA, ret))
		seen->not_before_ns = p->now + AGAIN_NS;
}

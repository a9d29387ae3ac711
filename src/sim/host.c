/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The part of a node's daemon that watches the memory of its guests, as src/node/host/guest_memory.c does where they
 * have a control group. Promise: it looks when free memory reaches the mark and when guests reach their bound, and a
 * guest that is evicted stops growing at once. Must not: decide.
 */
#include <math.h>
#include <sys/param.h>
#include "internal.h"

constexpr uint64_t LOOK_LEAST_NS = MSEC;

static struct policy_host host_of(const struct node *n)
{
	return (struct policy_host){.total = n->mem_total, .free = n->mem_total - MIN(n->mem_total, n->mem_used)};
}

static bool grows(const struct job *j)
{
	return job_computes(j) && j->rss < j->full_rss;
}

static uint64_t guest_bytes(const struct sim *s, uint32_t node)
{
	const struct node *n = &s->nodes[node];
	uint64_t bytes = 0;

	for (uint32_t i = 0; i < n->n_jobs; i++)
		bytes += s->jobs[n->jobs[i]].home != node ? s->jobs[n->jobs[i]].rss : 0;
	return bytes;
}

/* Returns the bytes that the node's processes take in a second at most. */
static double growth_of(const struct sim *s, const struct node *n)
{
	double growth = 0;

	for (uint32_t i = 0; i < n->n_jobs; i++) {
		const struct job *j = &s->jobs[n->jobs[i]];

		growth += grows(j) ? j->growth * j->threads * n->one : 0;
	}
	return growth;
}

static void evict(struct sim *s, uint32_t job)
{
	struct job *j = &s->jobs[job];

	s->tally.evicted++;
	j->is_evicted = true;
	node_rates(s, j->node);
	home_take_evicted(s, job, POLICY_RETURN_ELSEWHERE);
}

static void report_shortage(struct sim *s, uint32_t node, const struct policy_host *host)
{
	const struct node *n = &s->nodes[node];
	struct policy_event ev = {.type = POLICY_EV_GUEST};
	struct policy_actions act;

	for (uint32_t i = 0; i < n->n_jobs; i++) {
		const struct job *j = &s->jobs[n->jobs[i]];

		if (j->home == node)
			continue;
		ev.resident = (struct policy_guest){.pid = n->jobs[i] + 1,
						    .bytes = j->rss,
						    .earlier_bytes = j->earlier_rss,
						    .is_leaving = j->is_evicted || j->state == JOB_FROZEN,
						    .waits = host->is_at_bound && grows(j)};
		step(s, node, &ev, &act);
	}
	step(s, node, &(struct policy_event){.type = POLICY_EV_SHORTAGE, .host = *host}, &act);
	for (unsigned i = 0; i < act.n; i++)
		evict(s, (uint32_t)act.a[i].job.pid - 1);
}

/* The memory of the guests that are on their way counts as used. */
static void look(struct sim *s, uint32_t node)
{
	struct node *n = &s->nodes[node];
	struct policy_host host = host_of(n);
	uint64_t used = guest_bytes(s, node), mark = policy_host_mark(&host), left;
	double growth;

	if (!used)
		return;
	s->tally.fullest_host = fmax(s->tally.fullest_host, (double)used / (double)n->mem_total);
	used += n->arriving_bytes;
	host.free -= MIN(host.free, n->arriving_bytes);
	host.is_at_bound = used >= n->bound_bytes && growth_of(s, n) > 0;
	if (host.free < mark || host.is_at_bound)
		report_shortage(s, node, &host);
	left = MIN(n->bound_bytes - MIN(used, n->bound_bytes), host.free >= mark ? host.free - mark : UINT64_MAX);
	growth = growth_of(s, n);
	if ((double)left < growth) /* Otherwise the next second comes sooner. */
		host_look_at(s, node, s->now + MAX(ns_of((double)left / growth), LOOK_LEAST_NS));
}

void host_look_at(struct sim *s, uint32_t node, uint64_t ns)
{
	struct node *n = &s->nodes[node];

	if (n->memory_look_ns && n->memory_look_ns <= ns)
		return;
	n->memory_look_ns = ns;
	put(s, ns, (struct event){.type = EV_MEMORY, .a = node});
}

void on_memory_look(struct sim *s, uint32_t node)
{
	struct node *n = &s->nodes[node];

	if (n->memory_look_ns != s->now)
		return;
	n->memory_look_ns = 0;
	if (!n->policy)
		return;
	node_advance(s, node);
	look(s, node);
}

void host_second(struct sim *s, uint32_t node)
{
	struct node *n = &s->nodes[node];
	const struct policy_host host = host_of(n);

	for (uint32_t i = 0; i < n->n_jobs; i++) {
		struct job *j = &s->jobs[n->jobs[i]];

		j->earlier_rss += (j->rss - j->earlier_rss) / 8;
	}
	n->bound_bytes = policy_host_bound(&host, guest_bytes(s, node));
	look(s, node);
}

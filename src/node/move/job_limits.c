/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Each host gets a part of the job's processors, by the number of the job's guests that it has, and its kernel enforces
 * that (src/launch/quotas.c). Guests come home while together they have more memory than the job has left, and home's
 * kernel then enforces the limit.
 * Promise: a host that has missed its part is told again within AGAIN_NS. Must not: change the job's own control group.
 */
#include "job_limits.h"

#include <stdlib.h>
#include <string.h>
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "node/process/helpers.h"
#include "node/core/node.h"
#include "node/cluster/peers.h"
#include "node/core/planner.h"
#include "node/process/sample.h"
#include "shared_pages.h"

#define AGAIN_NS (10 * NSEC_PER_SEC)
#define CHECK_NS (4 * NSEC_PER_SEC)

/* ---- processors -------------------------------------------------------------------------------------------------- */

struct guests {
	struct tracked **v;
	size_t n;
};

static void gather_limits(struct node *n, struct tracked *t, void *arg)
{
	struct guests *g = arg;

	if (!tracked_has_host(t) || !t->job.name[0])
		return;
	if (g->v)
		g->v[g->n] = t;
	g->n++;
}

static int by_job_and_host(const void *a, const void *b)
{
	const struct tracked *x = *(struct tracked *const *)a, *y = *(struct tracked *const *)b;
	int r = strcmp(x->job.name, y->job.name);

	return r ? r : strcmp(x->host, y->host);
}

/* Returns the processes that are away and have a limit, sorted by job and host, or none if memory is short. The caller
 * frees v. */
static struct guests limited_guests(struct node *n)
{
	struct guests g = {0};

	tracked_each(n, gather_limits, &g);
	g = (struct guests){.v = g.n ? calloc(g.n, sizeof(struct tracked *)) : nullptr};
	if (!g.v)
		return g;
	tracked_each(n, gather_limits, &g);
	qsort(g.v, g.n, sizeof(struct tracked *), by_job_and_host);
	return g;
}

static uint32_t part_of(const struct job *j, size_t there, size_t all)
{
	return (uint32_t)((uint64_t)j->cpu_milli * there / all);
}

static void tell_limits(struct peer *p, const struct job *j, uint32_t part)
{
	struct wire_peer_job w = {.job = wire_str(j->name), .cpu_milli = part};

	if (p)
		(void)!peer_send(p, NODE_FRAME(p->node, peer_job, &w), nullptr);
}

void job_limits_offer(struct tracked *t, const struct peer *p, struct wire_peer_offer *offer)
{
	size_t there = 1, all = 1;
	struct guests g;

	job_find(&t->job, t->node->name, t->pid);
	if (!t->job.name[0])
		return;
	g = limited_guests(t->node);
	for (size_t i = 0; i < g.n; i++) {
		if (g.v[i] == t || strcmp(g.v[i]->job.name, t->job.name) != 0)
			continue;
		all++;
		there += strcmp(g.v[i]->host, p->name) == 0;
	}
	free(g.v);
	offer->job = wire_str(t->job.name);
	offer->job_milli = part_of(&t->job, there, all);
}

/* Shares a job's processors among the hosts of its n guests, which are in v. */
static void share_out(struct node *node, struct tracked **v, size_t n)
{
	uint64_t now = clock_mono_ns();

	for (size_t first = 0, end; first < n; first = end) {
		struct tracked *t = v[first];
		uint32_t part;

		for (end = first + 1; end < n && strcmp(v[end]->host, t->host) == 0;)
			end++;
		part = part_of(&t->job, end - first, n);
		if (part == t->job_told.cpu_milli && now - t->job_told.ns < AGAIN_NS && t->arrived_ns < t->job_told.ns)
			continue;
		tell_limits(peer_find(node, t->host), &t->job, part);
		for (size_t i = first; i < end; i++) {
			v[i]->job_told.cpu_milli = part;
			v[i]->job_told.ns = now;
		}
	}
}

/* ---- memory ------------------------------------------------------------------------------------------------------ */

/* Returns the guest's memory that home does not count. Until that has followed the guest, the deputy has it too, and
 * the job's group counts it. Pages that the guest would share with its parent count only for the parent, since bringing
 * the guest home would only copy them. */
static uint64_t only_away(const struct tracked *t)
{
	uint64_t all = t->shepherd->rss, here = 0;
	struct proc_stat st;

	if (proc_read_stat(t->pid, &st) == 0 && st.rss_pages > 0)
		here = (uint64_t)st.rss_pages * (uint64_t)t->node->sampler->page_size;
	here += shared_pages_with_parent(t);
	return all > here ? all - here : 0;
}

struct sum {
	uint64_t group, bytes;
	bool exact; /* If this is false, the sum is an upper bound, for which no file is read. */
};

static void add_memory(struct node *n, struct tracked *t, void *arg)
{
	struct sum *s = arg;

	if (tracked_has_host(t) && t->shepherd && t->job.memory_group == s->group)
		s->bytes += s->exact ? only_away(t) : t->shepherd->rss;
}

static uint64_t memory_away(const struct tracked *t, bool exact)
{
	struct sum s = {.group = t->job.memory_group, .exact = exact};

	tracked_each(t->node, add_memory, &s);
	return s.bytes;
}

void job_limits_check(struct tracked *t)
{
	struct policy_event ev = {.type = POLICY_EV_GROUP, .now_ns = clock_mono_ns(), .group.pid = t->pid};

	job_find(&t->job, t->node->name, t->pid);
	t->job_checked_ns = ev.now_ns;
	if (!t->shepherd || !t->job.memory_group || memory_away(t, false) <= t->job.memory)
		return;
	ev.group.away_bytes = memory_away(t, true);
	ev.group.room = t->job.memory;
	(void)policy_event(t->node, &ev, nullptr);
}

/* ---- each second ------------------------------------------------------------------------------------------------- */

/* A guest that sleeps has no new figures, but its job may have grown. */
static void check_again(struct node *n, struct tracked *t, void *arg)
{
	if (tracked_has_host(t) && !t->move && (t->job.memory_group || t->job.name[0]) &&
	    clock_mono_ns() - t->job_checked_ns > CHECK_NS)
		job_limits_check(t);
}

void job_limits_second(struct node *n)
{
	struct guests g;

	tracked_each(n, check_again, nullptr);
	g = limited_guests(n);
	for (size_t first = 0, end; first < g.n; first = end) {
		for (end = first + 1; end < g.n && strcmp(g.v[end]->job.name, g.v[first]->job.name) == 0;)
			end++;
		share_out(n, g.v + first, end - first);
	}
	free(g.v);
}

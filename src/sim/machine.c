/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Processors and memory of the nodes: processor sharing.
 * The threads of a node share its CPUs equally; none gets more than one. A unit of work (a second of a standard CPU)
 * takes S = max(1 / speed, R / (CPUs * speed)) seconds of running or waiting for a CPU, R being the average number of
 * jobs that do that, and besides w seconds of waiting for something else: waits_away() when
 * the job is away from home, and w = thrash * overcommitted part of the memory. So the job advances by 1 / (S + w) and
 * is runnable for S / (S + w) of the time; R is the sum of these parts, which is solved for. Promise: between two
 * changes of a node everything is linear, so that only changes are events. Must not: decide.
 */
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include "internal.h"

#define LEFT 1e-9 /* s of work: less counts as done */
#define NEVER_S 1e9 /* later than any run ends, and early enough for 64 bits of nanoseconds */

static double waits_away(const struct sim *s, const struct node *n, const struct job *j);

static void grow(struct sim *s, struct node *n, struct job *j)
{
	uint64_t rss = (uint64_t)fmin(fmax((j->work - j->left) * j->growth, (double)j->rss), (double)j->full_rss);

	n->mem_used += rss - j->rss;
	j->rss = rss;
	s->tally.fullest = fmax(s->tally.fullest, (double)n->mem_used / (double)n->mem_total);
}

void node_advance(struct sim *s, uint32_t node)
{
	struct node *n = &s->nodes[node];
	double dt = (double)(s->now - n->last_ns) * 1e-9;
	uint32_t i;

	n->last_ns = s->now;
	for (i = 0; i < n->n_jobs && dt > 0; i++) {
		struct job *j = &s->jobs[n->jobs[i]];

		if (j->state != JOB_RUNS)
			continue;
		j->left -= j->rate * dt;
		j->cpu_s += j->share * dt;
		j->run_area += j->part * dt;
		j->cpu_area += j->share * dt;
		j->work_area += j->rate * dt;
		if (j->home != node) {
			j->away_work += j->rate * dt;
			j->lost_s += j->rate * dt * waits_away(s, n, j) / j->threads;
		}
		if (j->rss < j->full_rss)
			grow(s, n, j);
	}
}

/* Its bytes travel while it computes. */
static double waits_away(const struct sim *s, const struct node *n, const struct job *j)
{
	double call_us = number(&s->sc.model.call_us) + number(&s->sc.model.trip_us);
	double link_s = j->stream / (number(&s->sc.model.bandwidth_mib) * (1 << 20));

	return (j->calls * call_us + j->files * number(&s->sc.model.file_us)) * 1e-6 + fmax(link_s - 1 / n->one, 0);
}

/* Seconds that the job waits for something else than a CPU, for each second of work. */
static double waits(const struct sim *s, const struct node *n, const struct job *j)
{
	double w = 0;

	if (n->mem_used > n->mem_total)
		w = number(&s->sc.model.thrash) * ((double)n->mem_used / (double)n->mem_total - 1);
	if (j->home != (uint32_t)(n - s->nodes) && !s->how->one_machine)
		w += waits_away(s, n, j);
	return w;
}

/* Work that all jobs of the node would do in a second if a unit took each S seconds besides its waits. */
static double demand(const struct sim *s, const struct node *n, double S)
{
	double sum = 0;
	uint32_t i;

	for (i = 0; i < n->n_jobs; i++)
		if (job_computes(&s->jobs[n->jobs[i]]))
			sum += s->jobs[n->jobs[i]].threads / (S + waits(s, n, &s->jobs[n->jobs[i]]));
	return sum;
}

/* S as above: the work done fits the CPUs. */
static double unit_time(const struct sim *s, const struct node *n)
{
	double low = 1 / n->one, high = 0;
	unsigned i;

	for (i = 0; i < n->n_jobs; i++)
		high += job_computes(&s->jobs[n->jobs[i]]) ? s->jobs[n->jobs[i]].threads : 0;
	high /= n->cap;
	if (high <= low || demand(s, n, low) <= n->cap)
		return low;
	if (demand(s, n, high) >= n->cap * (1 - 1e-12))
		return high; /* nobody waits for anything else */
	for (i = 0; i < 50; i++) {
		double middle = (low + high) / 2;

		if (demand(s, n, middle) > n->cap)
			low = middle;
		else
			high = middle;
	}
	return high;
}

void node_rates(struct sim *s, uint32_t node)
{
	struct node *n = &s->nodes[node];
	double S = unit_time(s, n), first = INFINITY;
	uint32_t i;

	n->runnable = 0;
	n->generation++;
	for (i = 0; i < n->n_jobs; i++) {
		struct job *j = &s->jobs[n->jobs[i]];

		j->rate = job_computes(j) ? j->threads / (S + waits(s, n, j)) : 0;
		j->part = j->rate * S;
		j->share = j->rate / n->one;
		n->runnable += j->part;
		if (j->rate > 0 && j->left / j->rate < first)
			first = j->left / j->rate;
		if (j->rate > 0 && j->rss < j->full_rss) /* The node may run out of memory until then. */
			first = fmin(first, (double)(j->full_rss - j->rss + 1) / j->growth / j->rate);
	}
	if (s->tree)
		tree_update(s, node);
	if (first < NEVER_S)
		put(s, s->now + (first > 0 ? (uint64_t)ceil(first * 1e9) : 0),
		    (struct event){.type = EV_END, .a = node, .b = n->generation});
}

/* The helpers use idle processors first. The rest of their time is taken from the jobs, as if those had more work. */
void node_charge(struct sim *s, uint32_t node, double cpu_s)
{
	struct node *n = &s->nodes[node];
	double taken = cpu_s * fmin(n->runnable + 1 - n->cpus_milli / 1000.0, 1);

	if (taken <= 0 || n->runnable <= 0)
		return;
	node_advance(s, node);
	for (uint32_t i = 0; i < n->n_jobs; i++) {
		struct job *j = &s->jobs[n->jobs[i]];

		j->left = fmin(j->left + taken * n->one * j->part / n->runnable, j->work);
	}
	node_rates(s, node);
}

void job_put(struct sim *s, uint32_t job, uint32_t node)
{
	struct node *n = &s->nodes[node];
	struct job *j = &s->jobs[job];

	if (n->n_jobs == n->cap_jobs) {
		uint32_t cap = n->cap_jobs ? 2 * n->cap_jobs : 8;
		uint32_t *more = realloc(n->jobs, cap * sizeof(*more));

		if (!more) {
			s->error = -ENOMEM;
			return;
		}
		n->jobs = more;
		n->cap_jobs = cap;
	}
	node_advance(s, node);
	j->node = node;
	j->slot = n->n_jobs;
	n->jobs[n->n_jobs++] = job;
	n->mem_used += j->rss;
	s->tally.fullest = fmax(s->tally.fullest, (double)n->mem_used / (double)n->mem_total);
	j->state = JOB_RUNS;
	j->measured = false;
	j->run_area = j->cpu_area = j->work_area = 0;
	node_rates(s, node);
}

void job_remove(struct sim *s, uint32_t job)
{
	struct job *j = &s->jobs[job];
	struct node *n = &s->nodes[j->node];

	node_advance(s, j->node);
	n->jobs[j->slot] = n->jobs[--n->n_jobs];
	s->jobs[n->jobs[j->slot]].slot = j->slot;
	n->mem_used -= j->rss;
	node_rates(s, j->node);
}

void job_freeze(struct sim *s, uint32_t job, bool frozen)
{
	node_advance(s, s->jobs[job].node);
	s->jobs[job].state = frozen ? JOB_FROZEN : JOB_RUNS;
	node_rates(s, s->jobs[job].node);
}

static void start_tasks(struct sim *s, uint32_t root)
{
	struct job *j = &s->jobs[root];

	while (j->started_tasks < j->tasks && j->started_tasks - j->ended_tasks < j->parallel) {
		uint32_t task = root + ++j->started_tasks;

		s->jobs[task].begin_ns = s->now;
		job_arrives(s, task);
	}
}

static void job_ends(struct sim *s, uint32_t job)
{
	struct job *j = &s->jobs[job], *root = &s->jobs[j->root];

	if (j->state != JOB_ON_DISK)
		job_remove(s, job);
	j->state = JOB_ENDED;
	j->end_ns = s->last_end = s->now;
	s->to_end--;
	s->tally.ended++;
	s->tally.frozen_ns += j->frozen_ns;
	if (j->moves && s->now - j->came_ns < j->move_cost_ns)
		s->tally.wasted++;
	daemon_gone(s, j->node, job);
	if (root == j)
		return;
	if (++root->ended_tasks == root->tasks)
		job_ends(s, j->root);
	else
		start_tasks(s, j->root);
}

/* The end of one process may start and end others, so the search starts again after each. */
void on_end(struct sim *s, uint32_t node, uint32_t generation)
{
	struct node *n = &s->nodes[node];

	if (!n->up || n->generation != generation)
		return;
	node_advance(s, node);
	for (uint32_t i = n->n_jobs; i--;) {
		uint32_t job = n->jobs[i];

		if (!job_computes(&s->jobs[job]) || s->jobs[job].left > LEFT)
			continue;
		if (s->jobs[job].tasks)
			start_tasks(s, job);
		else
			job_ends(s, job);
		i = n->n_jobs;
	}
	node_rates(s, node);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The part of a node's daemon that looks after its own jobs: it reports them as policy/home.h describes, and carries
 * out the planner's orders. Promise: as in src/node, a child is unknown until a sample or a poll of its parent finds
 * it. Must not: decide.
 */
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include "internal.h"

constexpr uint64_t PAUSE_NS = 6 * MSEC; /* until a process has stopped */
constexpr uint64_t POLL_NS = 30'000; /* CPU time for polling one process */
constexpr uint32_t CONFINED = 1; /* any reason will do */

static struct policy_id own_id(uint32_t job)
{
	return (struct policy_id){.pid = (int64_t)job + 1};
}

static bool has_started(const struct job *j)
{
	return j->state == JOB_RUNS || j->state == JOB_FROZEN || j->state == JOB_ON_DISK;
}

/* ---- reports --------------------------------------------------------------------------------------------------- */

static struct policy_event task_event(struct sim *s, uint32_t job)
{
	const struct job *j = &s->jobs[job];
	bool is_on_disk = j->state == JOB_ON_DISK, is_away = j->node != j->home && !is_on_disk;
	bool is_placed = !s->how->moves && (j->placed || j->cpu_s > 1);
	struct policy_event ev = {.type = POLICY_EV_TASK};

	node_advance(s, j->node);
	ev.task = (struct policy_task){.pid = own_id(job).pid,
				       .job = own_id(j->root).pid,
				       .treat = is_placed ? POLICY_PROC_PINNED : 0,
				       .confined = j->is_known_confined ? CONFINED : 0,
				       .cpu_us = (uint64_t)(j->cpu_s * 1e6),
				       .rss = j->rss,
				       .own_bytes = j->rss,
				       .lost_us = (uint64_t)(j->lost_s * 1e6),
				       .carried_bytes = (uint64_t)(j->away_work * j->stream),
				       .arrival = j->arrival};
	ev.task.flags = (j->asking ? POLICY_TASK_LEAVING : 0) | (j->tasks ? POLICY_TASK_PARENT : 0) |
			(is_on_disk ? POLICY_TASK_ON_DISK : 0);
	if (j->root != job) {
		ev.task.keys[0] = (uint64_t)job << 2 | 1;
		ev.task.keys[2] = (uint64_t)j->root << 2 | 2;
	}
	if (is_away)
		memcpy(ev.task.host, s->nodes[j->node].entry.name, sizeof(ev.task.host));
	return ev;
}

void home_report(struct sim *s, uint32_t job)
{
	struct job *j = &s->jobs[job];
	struct policy_event ev;

	if (!s->nodes[j->home].policy || !has_started(j))
		return;
	j->is_known = true;
	ev = task_event(s, job);
	step_and_act(s, j->home, &ev);
}

/* Calls that are forwarded look like reads of a socket, and a stream like large reads of a file. */
static void count_calls(struct sim *s, uint32_t job)
{
	const struct job *j = &s->jobs[job];
	struct policy_event ev = task_event(s, job);
	double done = j->work - j->left;

	ev.task.flags |= POLICY_TASK_COUNTED;
	ev.task.io = (struct policy_io){.reads = (uint64_t)(j->is_hidden ? 0 : j->calls * done),
					.writes = (uint64_t)(j->files * done),
					.written_bytes = (uint64_t)(j->stream * done),
					.reads_others = true};
	step_and_act(s, j->home, &ev);
}

static void poll_task(struct sim *s, uint32_t job, bool counts)
{
	struct job *j = &s->jobs[job];
	struct policy_event ev = task_event(s, job);

	j->is_known = true;
	ev.task.flags |= POLICY_TASK_POLLED;
	ev.task.runnable = job_computes(j) ? j->threads : 0;
	step_and_act(s, j->home, &ev);
	if (counts && job_computes(j))
		count_calls(s, job);
	for (uint32_t child = job + 1; child <= job + j->started_tasks; child++)
		if (!s->jobs[child].is_known && s->jobs[child].state == JOB_RUNS)
			poll_task(s, child, false);
}

void home_tell_memory(struct sim *s, uint32_t node)
{
	const struct node *n = &s->nodes[node];
	struct policy_event ev = {.type = POLICY_EV_MEMORY};

	node_advance(s, node);
	ev.memory = (struct policy_memory){n->mem_total, n->mem_total > n->mem_used ? n->mem_total - n->mem_used : 0};
	step(s, node, &ev, &s->spare);
}

static void plan(struct sim *s, uint32_t node, unsigned polled)
{
	struct policy_event ev = {.type = POLICY_EV_PLAN, .plan.polling_ns = polled * POLL_NS};

	home_tell_memory(s, node);
	step_and_act(s, node, &ev);
}

void on_round(struct sim *s, uint32_t node, uint32_t run)
{
	struct node *n = &s->nodes[node];
	unsigned polled = 0;
	bool counts;
	int64_t pid;

	if (!n->policy || n->run != run || n->round_ns != s->now)
		return;
	n->round_ns = 0;
	if (!policy_plan_deadline(n->policy) || policy_plan_deadline(n->policy) > s->now) {
		home_schedule(s, node);
		return;
	}
	n->is_in_round = true;
	daemon_tell_gone(s, node);
	for (unsigned cursor = 0; (pid = policy_next_sample(n->policy, &cursor, &counts)); polled++)
		if (s->jobs[pid - 1].state == JOB_RUNS && s->jobs[pid - 1].node == node)
			poll_task(s, (uint32_t)pid - 1, counts);
	n->is_in_round = false;
	plan(s, node, polled);
}

void home_schedule(struct sim *s, uint32_t node)
{
	struct node *n = &s->nodes[node];
	uint64_t ns = n->policy && !n->is_in_round ? policy_plan_deadline(n->policy) : 0;

	if (!ns || (n->round_ns && n->round_ns <= ns))
		return;
	n->round_ns = ns > s->now ? ns : s->now;
	put(s, n->round_ns, (struct event){.type = EV_ROUND, .a = node, .b = n->run});
}

/* Home's helpers make the calls of its guests elsewhere, and copy their bytes. */
static void charge_home(struct sim *s, struct job *j)
{
	double work = j->away_work - j->charged_work;
	double us = j->calls * number(&s->sc.model.call_us) * number(&s->sc.model.home_percent) / 100 +
		    j->stream / (1 << 20) * number(&s->sc.model.carry_us) / 2;

	j->charged_work = j->away_work;
	node_charge(s, j->home, work * us * 1e-6);
}

static void sample_task(struct sim *s, uint32_t job, double dt)
{
	struct job *j = &s->jobs[job];
	struct policy_event ev = task_event(s, job);
	bool is_home = j->node == j->home && j->state != JOB_ON_DISK;

	j->is_known = true;
	if (j->measured || !is_home) {
		ev.task.flags |= POLICY_TASK_SAMPLED;
		ev.task.cpu_milli = (uint32_t)((is_home ? j->cpu_area / dt : j->share) * 1000 + 0.5);
		ev.task.demand_milli = is_home ? (uint32_t)(j->run_area / dt * 1000 + 0.5) : 0;
	}
	step_and_act(s, j->home, &ev);
	if (is_home && job_computes(j))
		count_calls(s, job);
	charge_home(s, j);
}

void home_second(struct sim *s, uint32_t node, double dt)
{
	struct node *n = &s->nodes[node];

	for (uint32_t *link = &n->first_own; *link != NOBODY;) {
		struct job *j = &s->jobs[*link];

		if (has_started(j))
			sample_task(s, *link, dt);
		if (j->state >= JOB_ENDED)
			*link = j->next_own;
		else
			link = &j->next_own;
	}
	plan(s, node, 0);
}

/* ---- jobs come and go ------------------------------------------------------------------------------------------ */

static void register_job(struct sim *s, uint32_t job, enum policy_wait wait)
{
	const struct job *j = &s->jobs[job];
	struct policy_event ev = {.type = POLICY_EV_JOB};

	ev.job = (struct policy_job){.pid = own_id(job).pid,
				     .uid = j->user,
				     .wait = wait,
				     .since_ns = j->begin_ns,
				     .keys = {0, (uint64_t)j->section << 2 | 3},
				     .bytes = j->declared_bytes,
				     .cpus_milli = j->declared_cpus * 1000,
				     .stays = s->how->place == SIM_AT_HOME};
	step_and_act(s, j->home, &ev);
}

static enum policy_wait wait_of(const struct sim *s, const struct job *j)
{
	bool has_needs = j->declared_bytes || j->declared_cpus;

	return s->how->place == SIM_BY_POLICY && (has_needs || j->waits) ? POLICY_WAIT_ROOM : POLICY_WAIT_NEVER;
}

void home_add(struct sim *s, uint32_t job)
{
	struct job *j = &s->jobs[job];

	j->next_own = s->nodes[j->home].first_own;
	s->nodes[j->home].first_own = job;
	if (j->root != job) {
		job_put(s, job, j->home);
		return;
	}
	j->state = JOB_QUEUED;
	register_job(s, job, wait_of(s, j));
}

/* The state directory has the jobs that declared their needs, and the waiting ones ask again. */
void home_restart(struct sim *s, uint32_t node)
{
	for (uint32_t job = s->nodes[node].first_own; job != NOBODY; job = s->jobs[job].next_own) {
		const struct job *j = &s->jobs[job];

		if (has_started(j) && j->root == job && (j->declared_bytes || j->declared_cpus))
			register_job(s, job, j->is_paused ? POLICY_WAIT_PAUSED : POLICY_WAIT_OVER);
	}
	for (uint32_t job = s->nodes[node].first_own; job != NOBODY; job = s->jobs[job].next_own) {
		if (s->jobs[job].state == JOB_QUEUED)
			register_job(s, job, wait_of(s, &s->jobs[job]));
		home_report(s, job);
	}
}

void home_ended_away(struct sim *s, uint32_t job)
{
	struct job *j = &s->jobs[job];
	struct policy_event ev = task_event(s, job);

	step_and_act(s, j->home, &ev);
	charge_home(s, j);
	ev = (struct policy_event){.type = POLICY_EV_PROCESS_GONE, .id = own_id(job)};
	step_and_act(s, j->home, &ev);
}

/* ---- orders ---------------------------------------------------------------------------------------------------- */

static void send_reservation(struct sim *s, uint32_t from, const struct policy_reservation *r, enum event_type type)
{
	struct policy_reservation *copy = malloc(sizeof(*copy));
	uint32_t to = node_of(s, r->node);

	if (!copy) {
		s->error = -ENOMEM;
		return;
	}
	*copy = *r;
	memcpy(copy->node, s->nodes[from].entry.name, sizeof(copy->node));
	put(s, s->now + ns_of(number(&s->sc.model.trip_us) * 0.5e-6) + 1,
	    (struct event){.type = type, .a = to, .p = copy});
}

void on_reservation(struct sim *s, uint32_t node, struct policy_reservation *r, bool is_answer)
{
	struct policy_event ev = {.type = is_answer ? POLICY_EV_RESERVED : POLICY_EV_RESERVE, .reservation = *r};

	if (s->nodes[node].policy && is_answer) {
		step_and_act(s, node, &ev);
	} else if (s->nodes[node].policy) {
		home_tell_memory(s, node);
		step(s, node, &ev, &s->spare);
		r->granted = s->spare.n && s->spare.a[0].admit.accept;
		if (r->asks)
			send_reservation(s, node, r, EV_RESERVED);
	}
	free(r);
}

void on_turn(struct sim *s, uint32_t job, bool starts)
{
	if (s->jobs[job].state != JOB_QUEUED)
		return;
	if (starts) {
		job_put(s, job, s->jobs[job].home);
		home_report(s, job);
	} else {
		job_drop(s, job, JOB_REFUSED);
	}
}

void on_pause(struct sim *s, uint32_t job, bool is_paused)
{
	struct job *j = &s->jobs[job];

	if (!has_started(j) || j->state == JOB_ON_DISK)
		return;
	node_advance(s, j->node);
	j->is_paused = is_paused;
	node_rates(s, j->node);
}

/* The disk is as fast as the network. */
void on_disk_done(struct sim *s, uint32_t job, bool freezes)
{
	struct policy_event ev = {.type = POLICY_EV_MOVE_DONE, .move = {.id = own_id(job), .ok = true}};
	struct job *j = &s->jobs[job];

	if (j->state >= JOB_ENDED || !s->nodes[j->home].policy)
		return;
	if (freezes) {
		uint32_t host = j->node;

		job_remove(s, job);
		j->state = JOB_ON_DISK;
		j->node = j->home;
		j->is_evicted = false;
		if (host != j->home)
			daemon_guest_gone(s, host, job, j->mig);
	} else {
		job_put(s, job, j->home);
	}
	j->asking = false;
	j->arrival = POLICY_ARRIVED_OTHERWISE;
	home_report(s, job);
	step_and_act(s, j->home, &ev);
}

bool home_uses_disk(struct sim *s, uint32_t job, const struct policy_action *a)
{
	struct job *j = &s->jobs[job];
	bool freezes = a->move.motive == POLICY_FREEZE;
	double seconds = (double)j->rss / (1 << 20) / number(&s->sc.model.bandwidth_mib);

	if (j->is_confined || (!freezes && !(a->move.motive == POLICY_THAW && a->move.home)))
		return false;
	if (freezes)
		job_freeze(s, job, true);
	j->asking = true;
	put(s, s->now + ns_of(seconds), (struct event){.type = EV_DISK, .a = job, .b = freezes});
	return true;
}

uint32_t home_find_place(struct sim *s, uint32_t job, enum policy_return_op op)
{
	const struct job *j = &s->jobs[job];
	struct policy_event ev = {.type = POLICY_EV_RETURN, .ret = {POLICY_RETURN_RESERVE, own_id(job).pid, j->rss}};

	home_tell_memory(s, j->home);
	step(s, j->home, &ev, &s->spare);
	if (!s->spare.n || s->spare.a[0].admit.accept)
		return j->home;
	ev.ret.op = op;
	step(s, j->home, &ev, &s->spare);
	return node_of(s, s->spare.a[0].place.to);
}

/* If a move of the guest is under way, this is called again when that has failed. */
void home_take_evicted(struct sim *s, uint32_t job, enum policy_return_op op)
{
	const struct job *j = &s->jobs[job];
	uint32_t to;

	if (!j->is_evicted || j->asking || j->state != JOB_RUNS)
		return;
	home_report(s, job);
	to = home_find_place(s, job, op);
	if (to != NOBODY)
		order_move(s, job, j->home, to, &(struct policy_action){.move.motive = POLICY_MEMORY});
	else
		(void)home_uses_disk(s, job, &(struct policy_action){.move.motive = POLICY_FREEZE});
}

void home_act(struct sim *s, uint32_t node, const struct policy_action *a)
{
	uint32_t job = (uint32_t)a->job.pid - 1;

	switch (a->type) {
	case POLICY_DO_START:
	case POLICY_DO_REFUSE:
		put(s, s->now, (struct event){.type = EV_TURN, .a = job, .b = a->type == POLICY_DO_START});
		break;
	case POLICY_DO_RESERVE:
		send_reservation(s, node, &a->reservation, EV_RESERVE);
		break;
	case POLICY_DO_PAUSE:
		put(s, s->now + PAUSE_NS, (struct event){.type = EV_PAUSE, .a = job, .b = a->job.value != 0});
		break;
	default:
		break;
	}
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * This home's own processes, wherever they run: what the daemon's reports say about them, and the orders that are
 * under way.
 * Promise: a task has one order at a time, and the balancer sees what the task's experiments have shown. Must not:
 * decide on a move.
 */
#include <errno.h>
#include <string.h>
#include "internal.h"

constexpr unsigned NAMED_MOVES = 5; /* A script or `env` often stands before the program that the user means. */
constexpr unsigned MODULE_TRIPS = 10; /* The search for a module takes about so many trips for each read of it. */
/* Later modules may take so many times fewer reads, and less memory, than the first. */
constexpr unsigned LULL_FACTOR = 10;
constexpr uint64_t REFUSED_NS = 20'000 * MS;

static uint64_t hash_of(const struct policy *p, int64_t pid)
{
	return hash_number(p->hash_seed, (uint64_t)pid);
}

struct task *task_find(const struct policy *p, int64_t pid)
{
	const struct table *all = &p->plan.tasks;

	for (uint32_t i = all->bucket[hash_of(p, pid) & all->mask]; i != NONE; i = all->next[i])
		if (p->plan.task[i].last.pid == pid)
			return &p->plan.task[i];
	return nullptr;
}

struct job *task_job(const struct policy *p, const struct task *t)
{
	return t->job == NONE ? nullptr : &p->plan.job[t->job];
}

bool task_is_home(const struct task *t)
{
	return !t->last.host[0] && !(t->last.flags & POLICY_TASK_ON_DISK);
}

bool task_is_free(const struct policy *p, const struct task *t)
{
	bool is_busy = t->order || t->last.flags & POLICY_TASK_LEAVING || t->last.treat & POLICY_PROC_BUSY;

	return t->job != NONE && !is_busy && !t->last.confined && !(t->last.treat & POLICY_PROC_PINNED) &&
	       p->now >= t->not_before_ns;
}

uint64_t task_age_us(const struct task *t)
{
	return t->last.cpu_us - t->program_us;
}

bool task_fits_at_home(const struct policy *p, const struct task *t)
{
	return admit_room(p, true) >= (int64_t)MAX(t->last.rss, policy_task_bytes(p, t->last.pid));
}

uint64_t task_return_bytes(const struct policy *p, const struct task *t)
{
	return p->now < t->return_until_ns ? t->return_bytes - MIN(t->return_bytes, t->last.deputy_bytes) : 0;
}

/* A task is expected to take as long as earlier runs. Beyond that, or without any, it is expected to need as much again
 * as it has used (Harchol-Balter and Downey 1997). */
uint64_t task_remaining_us(const struct policy *p, const struct task *t)
{
	uint64_t age_us = task_age_us(t);

	for (unsigned i = 0; i < POLICY_KEYS; i++) {
		const struct program *program = program_find(p, t->last.keys[i]);

		if (program && program->known.cpu_us)
			return MAX(program->known.cpu_us, age_us) - MIN(program->known.cpu_us, age_us);
	}
	return age_us;
}

/* ---- reports --------------------------------------------------------------------------------------------------- */

static void set_demand(struct policy *p, struct task *t, uint32_t demand_milli, uint32_t sampled_milli)
{
	launch_note_load(p);
	p->plan.demand_milli += (uint64_t)demand_milli - t->demand_milli;
	p->plan.sampled_milli += (uint64_t)sampled_milli - t->sampled_milli;
	t->demand_milli = demand_milli;
	t->sampled_milli = sampled_milli;
}

static void leave_job(struct policy *p, struct task *t)
{
	struct job *j = task_job(p, t);

	t->job = NONE;
	if (!j)
		return;
	j->tasks--;
	if (j->largest == (uint32_t)(t - p->plan.task))
		j->largest = NONE;
}

static void join_job(struct policy *p, struct task *t, struct job *j)
{
	if (j == task_job(p, t))
		return;
	leave_job(p, t);
	if (!j)
		return;
	t->job = (uint32_t)(j - p->plan.job);
	j->tasks++;
	if (j->asked.pid != t->last.pid)
		return;
	t->is_left_to_balancer = j->asked.stays;
	t->named_moves = j->asked.target[0] ? NAMED_MOVES : 0;
	t->named_ns = t->named_moves ? p->now : 0;
}

static struct task *add_task(struct policy *p, const struct policy_task *e)
{
	uint32_t slot = table_take(&p->plan.tasks, hash_of(p, e->pid));

	if (slot == NONE)
		return nullptr;
	p->plan.task[slot] = (struct task){.used = true,
					   .last = {.pid = e->pid, .start_time = e->start_time},
					   .job = NONE,
					   .host = NONE,
					   .program_ns = p->now,
					   .seen_ns = p->now,
					   .reads.slot = NONE};
	return &p->plan.task[slot];
}

static void start_program(struct policy *p, struct task *t)
{
	stays_learn_program(p, t);
	t->program_ns = p->now;
	t->program_us = t->last.cpu_us;
	t->counted_us = t->trips = t->stream_bytes = t->hold_us = 0;
	t->is_counted = t->is_loading = t->is_steady = t->has_gained = t->has_failed = t->shares_memory = false;
	t->refusals = 0;
	t->not_before_ns = t->refused.until = 0;
}

static uint64_t increase(uint64_t before, uint64_t now)
{
	return now - MIN(before, now);
}

struct policy_io io_since(const struct policy_io *before, const struct policy_io *now)
{
	struct policy_io io = *now;

	io.reads = MIN(increase(before->reads, now->reads), UINT32_MAX);
	io.writes = MIN(increase(before->writes, now->writes), UINT32_MAX);
	io.read_bytes = MIN(increase(before->read_bytes, now->read_bytes), 1ULL << 40);
	io.written_bytes = MIN(increase(before->written_bytes, now->written_bytes), 1ULL << 40);
	return io;
}

/* The kernel counts reads, but not the names that a process looks up. A task is taken to load modules if its lookups
 * would take half as long as it computes, and it reads with no input open, or while it grows by what it reads. A slow
 * machine takes longer for a module and for a trip alike. */
static bool loads_modules(const struct policy *p, const struct task *t, const struct policy_task *e, uint64_t cpu_us)
{
	struct policy_io io = io_since(&t->last.io, &e->io);
	bool had_input = t->last.io.reads_files || t->last.io.reads_others;
	bool has_input = had_input && (io.reads_files || io.reads_others);
	uint64_t tolerance = t->is_loading ? LULL_FACTOR : 1, growth = increase(t->counted_rss, e->rss);
	bool keeps_data = io.reads_others && growth && growth * 2 * tolerance >= io.read_bytes;
	uint64_t lookups_us = io.reads * MODULE_TRIPS * p->par.call_us * tolerance;
	uint64_t standard_us = cpu_us * MIN(p->self.speed, POLICY_SPEED_STANDARD) / POLICY_SPEED_STANDARD;

	return (!has_input || keeps_data) && 2 * lookups_us >= standard_us && task_age_us(t) < setup_us(p);
}

/* A count covers a quarter of the program's age, so that a pause between two modules does not end the loading. */
static bool ends_count(const struct policy *p, const struct task *t, uint64_t cpu_us)
{
	uint64_t price_us = move_price_us(p), age_us = increase(t->program_us, cpu_us);

	return !t->counted_us ||
	       increase(t->counted_us, cpu_us) >= MAX(MIN(age_us / 4, 4 * price_us), price_us / 16 + 1);
}

/* A count costs as much as a poll, so none is asked for while the task cannot have computed enough. */
bool task_count_is_due(const struct policy *p, const struct task *t, uint64_t ns)
{
	uint64_t most_milli = MIN(MAX(t->demand_milli, 1000), p->self.cpus_milli);

	return t->is_to_be_counted &&
	       ends_count(p, t, t->last.cpu_us + increase(t->seen_ns, ns) / 1000 * most_milli / 1000);
}

/* The first count of a task that has been computing for a while stands for its whole life. */
static void count_calls(struct policy *p, struct task *t, const struct policy_task *e)
{
	uint64_t cpu_us = increase(t->counted_us, e->cpu_us), price_us = move_price_us(p);
	struct policy_io io = io_since(&t->last.io, &e->io);

	if (!ends_count(p, t, e->cpu_us))
		return;
	if (t->counted_us || (!t->program_us && !t->stay.since_ns && cpu_us >= 4 * price_us)) {
		t->trips = policy_trips(&p->par, &io) * 1'000'000 / cpu_us;
		t->stream_bytes = (io.read_bytes + io.written_bytes) * 1'000'000 / cpu_us;
	}
	if (t->counted_us) {
		t->is_loading = loads_modules(p, t, e, cpu_us);
		t->is_counted = true;
		if (p->plan.crowded_ns && !t->is_loading && t->is_to_be_counted)
			plan_soon(p);
	}
	t->last.io = e->io;
	t->counted_us = MAX(e->cpu_us, 1);
	t->counted_rss = e->rss;
}

/* A poll shows one moment, so it is averaged with the last one unless the task has not computed since. */
static void measure_demand(struct policy *p, struct task *t, const struct policy_task *e, uint64_t used_us)
{
	uint32_t now_milli = MIN(e->runnable, 1000) * 1000, sampled_milli = t->sampled_milli;

	if (e->flags & POLICY_TASK_SAMPLED)
		sampled_milli = MIN(e->demand_milli, 1'000'000);
	if (!(e->flags & POLICY_TASK_POLLED))
		now_milli = e->flags & POLICY_TASK_SAMPLED ? sampled_milli : t->demand_milli;
	else if (used_us && t->demand_milli)
		now_milli = (now_milli + t->demand_milli) / 2;
	set_demand(p, t, task_is_home(t) && !t->is_paused ? now_milli : 0, sampled_milli);
}

/* The average has the time constant of a move, and starts again when a task wakes up. */
static void measure_service(struct policy *p, struct task *t, uint64_t used_us)
{
	uint64_t wall_us = (p->now - t->seen_ns) / 1000, past_us = t->served_milli ? move_time_ns(p) / 1000 : 0;

	if (!t->demand_milli)
		t->served_milli = 0;
	else if (wall_us)
		t->served_milli = (uint32_t)MIN((t->served_milli * past_us + used_us * 1000) / (past_us + wall_us),
						1'000'000);
}

/* The host's entry may go on counting the task for a second or more. */
static void leave_host(struct policy *p, struct task *t, bool returned)
{
	struct job *j = task_job(p, t);
	bool was_counted = t->last.cpu_milli >= p->par.idle_percent * 10 || p->now < t->stay.since_ns + 2000 * MS;

	stay_end(p, t, returned);
	if (t->host != NONE && was_counted)
		move_guest_gone(p, t->last.pid, t->host);
	if (j)
		j->launched_ns = p->now;
	p->plan.away--;
}

static void arrive(struct policy *p, struct task *t, const struct policy_task *e)
{
	bool was_on_host = t->last.host[0], was_home = task_is_home(t);
	bool had_to_return = e->arrival == POLICY_ARRIVED_FOR_EXEC || e->arrival == POLICY_ARRIVED_FOR_CALL, is_held;
	bool is_setting_up = e->arrival == POLICY_ARRIVED_FOR_EXEC || task_age_us(t) < setup_us(p) / 8;

	if (was_on_host)
		leave_host(p, t, e->arrival != POLICY_ARRIVED_FOR_EXEC);
	memcpy(t->last.host, e->host, sizeof(t->last.host));
	t->last.flags = e->flags;
	t->last.arrival = e->arrival;
	t->host = e->host[0] ? node_find(p, e->host) : NONE;
	t->counted_us = t->return_until_ns = 0;
	t->is_counted = t->is_loading = false;
	t->was_crowded_out = was_home && t->order == POLICY_FREEZE;
	if (e->host[0]) {
		p->plan.away++;
		stay_begin(p, t);
	}
	/* A failed experiment keeps a task at home by its hold. Otherwise somebody wants the task where it is. */
	is_held = e->arrival == POLICY_ARRIVED_FOR_SPEED && task_age_us(t) < t->hold_us;
	t->arrived_ns = had_to_return || is_held ? 0 : p->now;
	if (e->arrival == POLICY_ARRIVED_OTHERWISE && t->order != POLICY_NAMED)
		t->named_moves = 0;
	t->named_ns = task_is_home(t) && had_to_return && is_setting_up && t->named_moves ? p->now : 0;
	plan_soon(p);
}

/* Home's other work for a second of the task's CPU time counts as so many calls as take as long. */
static uint32_t calls_of(const struct policy *p, const struct task *t, uint64_t other_us)
{
	uint64_t lost_trips = task_age_us(t) < t->hold_us ? t->loss_milli * 1000ULL / MAX(p->par.call_us, 1) : 0;
	uint64_t expected_trips = t->trips + other_us / MAX(p->par.call_us, 1);
	uint64_t trips = MIN(MAX(expected_trips, lost_trips), UINT32_MAX);

	return (uint32_t)MIN(trips * t->last.cpu_milli / 1000, UINT32_MAX);
}

uint32_t policy_task_calls(const struct policy *p, int64_t pid)
{
	const struct task *t = task_find(p, pid);

	return t ? calls_of(p, t, 0) : 0;
}

static void tell_balancer(struct policy *p, const struct task *t)
{
	static const uint32_t flag_of[POLICY_WHY__MAX] = {[POLICY_WHY_STARTING] = POLICY_PROC_STARTING,
							  [POLICY_WHY_LOST] = POLICY_PROC_LOST,
							  [POLICY_WHY_REGRET] = POLICY_PROC_REGRET};
	bool streams = policy_streams(&p->par, t->stream_bytes);
	bool is_busy = t->order || t->is_paused || p->now < t->not_before_ns;
	struct policy_process e = {.id = {.pid = t->last.pid, .start_time = t->last.start_time},
				   .flags = POLICY_PROC_FAMILY | t->last.treat | flag_of[stays_check(p, t)],
				   .confined = t->last.confined,
				   .cpu_milli = t->last.cpu_milli,
				   .demand_milli = t->last.demand_milli,
				   .cpu_age_us = MAX(t->last.cpu_us, task_remaining_us(p, t)),
				   .rss = t->last.rss,
				   .arrived_ns = t->arrived_ns,
				   .calls = calls_of(p, t, carry_price_us(p, MIN(t->stream_bytes, BYTES_MAX)) / 2)};

	e.flags |= (streams ? POLICY_PROC_STREAMS : 0) | (is_busy ? POLICY_PROC_BUSY : 0);
	if (proc_update(p, &e) == 0 && streams)
		(void)proc_flow(p, &e.id, (uint32_t)MIN(t->stream_bytes >> 10, UINT32_MAX));
}

static void take_figures(struct task *t, const struct policy_task *e)
{
	struct policy_task *last = &t->last;

	if (e->flags & POLICY_TASK_POLLED && e->cpu_us > last->cpu_us)
		t->is_steady = last->cpu_us > t->program_us && e->rss == last->rss;
	if (e->flags & POLICY_TASK_SAMPLED) {
		last->cpu_milli = MIN(e->cpu_milli, 1'000'000);
		last->demand_milli = e->demand_milli;
	}
	last->job = e->job;
	last->treat = e->treat & (POLICY_PROC_PINNED | POLICY_PROC_BUSY | POLICY_PROC_CPU | POLICY_PROC_IO);
	last->confined = e->confined;
	last->cpu_us = MAX(last->cpu_us, MIN(e->cpu_us, BYTES_MAX));
	last->rss = MIN(e->rss, BYTES_MAX);
	last->own_bytes = MIN(e->own_bytes, BYTES_MAX >> 8);
	last->deputy_bytes = e->deputy_bytes;
	last->lost_us = MIN(e->lost_us, BYTES_MAX);
	last->calls = MIN(e->calls, BYTES_MAX >> 16);
	last->carried_bytes = MIN(e->carried_bytes, BYTES_MAX);
}

/* The job of a task that an earlier planner has paused needs a reservation before the task goes on. */
static void take_over_pause(struct policy *p, struct task *t, struct job *j)
{
	t->is_paused = true;
	if (j && !job_is_queued(j) &&
	    !(job_has_reservation(j) && j->has_memory_at_home && j->asked.wait == POLICY_WAIT_PAUSED)) {
		j->is_confined = true;
		job_requeue(p, j);
	}
	plan_soon(p);
}

int task_update(struct policy *p, const struct policy_task *e)
{
	struct job *j = job_by_pid(p, e->job);
	struct task *t = task_find(p, e->pid);
	bool has_moved, has_new_keys;
	uint64_t used_us;

	if (e->pid <= 0 || e->job < 0 || !text_ok(e->host, sizeof(e->host)) || e->arrival >= POLICY_ARRIVED__MAX)
		return -EINVAL;
	if (j && e->pid == e->job)
		j->is_stopped = e->flags & POLICY_TASK_STOPPED;
	if (j && e->pid == e->job && job_is_queued(j) && !j->is_paused)
		return 0;
	if (t && t->last.start_time != e->start_time) {
		(void)task_gone(p, &(struct policy_id){.pid = t->last.pid, .start_time = t->last.start_time});
		t = nullptr;
	}
	t = t ? t : add_task(p, e);
	if (!t)
		return -ENOBUFS;
	j = e->job ? job_get(p, e->job) : nullptr;
	join_job(p, t, j);
	has_new_keys = e->keys[0] && e->keys[0] != t->last.keys[0] && !(e->flags & POLICY_TASK_BEFORE_EXEC);
	has_moved = strcmp(e->host, t->last.host) != 0 || (e->flags ^ t->last.flags) & POLICY_TASK_ON_DISK;
	used_us = increase(t->last.cpu_us, MIN(e->cpu_us, BYTES_MAX));
	if (has_new_keys && t->last.keys[0] && !has_moved)
		start_program(p, t);
	take_figures(t, e);
	if (has_moved)
		arrive(p, t, e);
	if (has_new_keys && t->last.keys[0] && has_moved)
		start_program(p, t);
	if (has_new_keys)
		memcpy(t->last.keys, e->keys, sizeof(e->keys));
	t->last.flags = e->flags;
	t->shares_memory |= (e->flags & POLICY_TASK_SHARES) != 0;
	if (e->flags & POLICY_TASK_PAUSED && !t->is_paused)
		take_over_pause(p, t, j);
	measure_service(p, t, used_us);
	t->seen_ns = p->now;
	if (j)
		j->cpu_us += used_us;
	measure_demand(p, t, e, used_us);
	if (t->last.host[0])
		stay_update(p, t);
	if (e->flags & POLICY_TASK_COUNTED && task_is_home(t))
		count_calls(p, t, e);
	if (e->flags & POLICY_TASK_SAMPLED && j && task_is_home(t))
		tell_balancer(p, t);
	return 0;
}

bool task_gone(struct policy *p, const struct policy_id *id)
{
	struct task *t = task_find(p, id->pid);
	struct job *own = job_by_pid(p, id->pid);
	bool is_root = own && (!own->asked.start_time || own->asked.start_time == id->start_time);

	if (is_root)
		job_root_gone(p, own);
	if (!t || t->last.start_time != id->start_time)
		return is_root;
	if (t->last.host[0])
		leave_host(p, t, false);
	/* A task at home has gone on computing for some of the time since its last report. */
	t->last.cpu_us += t->demand_milli ? MIN(task_age_us(t), (p->now - t->seen_ns) / 2000) : 0;
	stays_learn_program(p, t);
	p->gone_milli += t->sampled_milli;
	set_demand(p, t, 0, 0);
	leave_job(p, t);
	t->used = false;
	table_drop(&p->plan.tasks, hash_of(p, id->pid), (uint32_t)(t - p->plan.task));
	if (t->last.host[0] || p->plan.waiting)
		plan_soon(p);
	return true;
}

/* ---- orders ---------------------------------------------------------------------------------------------------- */

void task_note_order(struct policy *p, struct task *t, uint32_t slot, enum policy_motive motive)
{
	t->order = motive;
	t->order_slot = slot;
	t->order_ns = p->now;
}

bool task_order(struct policy *p, struct task *t, uint32_t slot, enum policy_motive motive, struct policy_actions *ret)
{
	struct policy_id id = {.pid = t->last.pid, .start_time = t->last.start_time};
	uint64_t bytes = MAX(t->last.rss, policy_task_bytes(p, t->last.pid));
	struct policy_action *a;

	assert(!t->order);
	if (ret->n == POLICY_ACTIONS_MAX)
		return false;
	if (slot != NONE &&
	    move_launch(p, &id, slot, task_is_home(t) ? t->demand_milli : 0, t->sampled_milli, bytes) < 0)
		return false;
	a = action_add(ret, POLICY_DO_MOVE);
	a->move.id = id;
	a->move.motive = motive;
	a->move.home = slot == NONE && motive != POLICY_FREEZE;
	if (slot != NONE)
		memcpy(a->move.to, p->node[slot].name, sizeof(a->move.to));
	task_note_order(p, t, slot, motive);
	return true;
}

void task_shun(struct policy *p, struct task *t, uint32_t slot, uint64_t ns)
{
	t->refused = (struct shunned){shunned_now(p, &t->refused) | slot_bit(slot), p->now + ns};
}

int task_move_done(struct policy *p, const struct policy_move *m)
{
	struct task *t = node_is_self(p, m->id.home) ? task_find(p, m->id.pid) : nullptr;
	bool is_launch;

	if (!t || !t->order)
		return -ENOENT;
	is_launch = t->order == POLICY_LAUNCH || t->order == POLICY_BALANCE;
	if (!m->ok && !m->is_transient && t->order_slot != NONE && (!is_launch || !m->target_fault))
		task_shun(p, t, t->order_slot, REFUSED_NS);
	/* A host that a task has not reached in time is no reason to delay the task. */
	if (!m->ok && (t->order_slot == NONE || !(m->target_fault || m->is_transient)))
		t->not_before_ns = p->now + p->par.backoff_ms * MS;
	if (!m->ok && is_launch && !m->target_fault && !m->is_transient)
		stay_not_begun(p, t);
	t->refusals = m->ok ? 0 : t->refusals + 1;
	if (!m->ok) {
		t->relieves = 0;
		t->return_until_ns = 0;
	}
	t->order = 0;
	plan_soon(p);
	return 0;
}

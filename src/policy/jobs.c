/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * This home's jobs: how much memory each will need, what its tasks have, and whether it can be expected to end.
 * Promise: a job counts with the size that it will reach from the moment that it starts. Must not: decide where a job
 * goes.
 *
 * A size that the user has not declared is doubted until the job has grown. The margin for that starts large, halves
 * with each run that confirms the remembered size, and starts again with one that does not.
 */
#include <errno.h>
#include "internal.h"

constexpr uint64_t DOUBT_MOST = 2048 * MIB; /* or half of home's memory */
constexpr uint32_t SIMILAR_CONFIRMS = 2; /* Runs with other arguments halve the margin only so often. */
constexpr uint64_t GROWS_MOST_NS = 30'000 * MS; /* A job has grown after this time, */
constexpr uint64_t GROWS_MOST_US = 2'000'000; /* or after this CPU time, */
constexpr uint64_t STEADY_US = 100'000; /* or after this CPU time without growing, */
constexpr uint64_t STEADY_NS = 1000 * MS; /* or when it has slept this long. A guest's figures take three times that. */
constexpr uint64_t RESTS_NS = 10'000 * MS; /* A job rests if it has not used BUSY_US of CPU time in this time. */
constexpr uint64_t BUSY_US = 50'000;
constexpr uint64_t LONG_REST_NS = 600'000 * MS; /* Then a job may be waiting for any job of its user. */
constexpr unsigned CHAIN_MOST = 16; /* jobs that wait for each other */

static uint64_t hash_of(const struct policy *p, int64_t pid)
{
	return hash_number(p->hash_seed, (uint64_t)pid);
}

struct job *job_by_pid(const struct policy *p, int64_t pid)
{
	const struct table *all = &p->plan.jobs;

	for (uint32_t i = pid ? all->bucket[hash_of(p, pid) & all->mask] : NONE; i != NONE; i = all->next[i])
		if (p->plan.job[i].asked.pid == pid)
			return &p->plan.job[i];
	return nullptr;
}

struct job *job_get(struct policy *p, int64_t pid)
{
	struct job *j = job_by_pid(p, pid);
	uint32_t slot = j ? NONE : table_take(&p->plan.jobs, hash_of(p, pid));

	if (slot == NONE)
		return j;
	p->plan.job[slot] = (struct job){.used = true,
					 .asked.pid = pid,
					 .state = JOB_UNCOUNTED,
					 .host = NONE,
					 .lease.host = NONE,
					 .largest = NONE,
					 .started_ns = p->now,
					 .launched_ns = p->now};
	return &p->plan.job[slot];
}

bool job_is_queued(const struct job *j)
{
	return j->state == JOB_WAITING || j->state == JOB_ASKING;
}

bool job_has_reservation(const struct job *j)
{
	return j->state == JOB_ASKING || j->state == JOB_GROWING || j->state == JOB_RUNNING;
}

/* ---- the list of waiting jobs, oldest first -------------------------------------------------------------------- */

static void enqueue(struct policy *p, struct job *j)
{
	struct planner *plan = &p->plan;
	uint32_t slot = (uint32_t)(j - plan->job), earlier = plan->last_waiting;

	assert(!job_is_queued(j));
	while (earlier != NONE && plan->job[earlier].asked.since_ns > j->asked.since_ns)
		earlier = plan->job[earlier].earlier;
	j->earlier = earlier;
	j->later = earlier == NONE ? plan->first_waiting : plan->job[earlier].later;
	*(j->earlier == NONE ? &plan->first_waiting : &plan->job[j->earlier].later) = slot;
	*(j->later == NONE ? &plan->last_waiting : &plan->job[j->later].earlier) = slot;
	j->state = JOB_WAITING;
	j->why = POLICY_WHY_NONE;
	j->host = NONE;
	plan->waiting++;
	plan_soon(p);
}

static void dequeue(struct policy *p, struct job *j, enum job_state state)
{
	struct planner *plan = &p->plan;

	if (job_is_queued(j)) {
		*(j->earlier == NONE ? &plan->first_waiting : &plan->job[j->earlier].later) = j->later;
		*(j->later == NONE ? &plan->last_waiting : &plan->job[j->later].earlier) = j->earlier;
		plan->waiting--;
	}
	j->state = state;
	j->is_paused = false;
}

static void connect_pipes(struct policy *p, struct job *j)
{
	if (!j->asked.input_pipe && !j->asked.output_pipe)
		return;
	FOR_EACH_JOB (p, other) {
		if (other != j && j->asked.input_pipe && other->asked.output_pipe == j->asked.input_pipe) {
			j->upstream = other->asked.pid;
			other->downstream = j->asked.pid;
		}
		if (other != j && j->asked.output_pipe && other->asked.input_pipe == j->asked.output_pipe) {
			j->downstream = other->asked.pid;
			other->upstream = j->asked.pid;
		}
	}
}

void job_start(struct policy *p, struct job *j)
{
	bool is_counted = j->asked.wait >= POLICY_WAIT_ROOM || j->asked.bytes || j->asked.cpus_milli;

	if (!j->is_paused)
		j->started_ns = p->now;
	dequeue(p, j, is_counted ? JOB_GROWING : JOB_UNCOUNTED);
	j->grown_ns = j->busy_ns = j->launched_ns = p->now;
	p->plan.has_growing_job |= is_counted;
}

/* A process that was known before starts afresh as the root of its own job. */
int job_register(struct policy *p, const struct policy_job *asked)
{
	struct job *j;

	if (asked->pid <= 0 || asked->wait >= POLICY_WAIT__MAX || !text_ok(asked->target, sizeof(asked->target)))
		return -EINVAL;
	if (!job_by_pid(p, asked->pid) && p->plan.jobs.count == p->plan.jobs.max)
		return -ENOBUFS;
	(void)task_gone(p, &(struct policy_id){.pid = asked->pid, .start_time = asked->start_time});
	j = job_get(p, asked->pid);
	dequeue(p, j, JOB_UNCOUNTED);
	*j = (struct job){.used = true,
			  .asked = *asked,
			  .state = JOB_UNCOUNTED,
			  .tasks = j->tasks,
			  .host = NONE,
			  .has_memory_at_home = true,
			  .lease = j->lease,
			  .largest = NONE,
			  .started_ns = p->now,
			  .launched_ns = p->now};
	j->asked.since_ns = asked->since_ns ? MIN(asked->since_ns, p->now) : p->now;
	j->asked.bytes = MIN(asked->bytes, BYTES_MAX);
	connect_pipes(p, j);
	if (asked->wait == POLICY_WAIT_OVER)
		job_start(p, j);
	else if (asked->wait == POLICY_WAIT_PAUSED)
		job_requeue(p, j);
	else
		enqueue(p, j);
	return 0;
}

/* ---- sizes ----------------------------------------------------------------------------------------------------- */

/* Returns the entry for the most similar command, and the index of its key. */
static const struct policy_program *recall(const struct policy *p, const struct job *j, unsigned *ret_key)
{
	static const struct policy_program nothing;

	for (*ret_key = 0; *ret_key < POLICY_KEYS; ++*ret_key) {
		const struct program *program = program_find(p, j->asked.keys[*ret_key]);

		if (program)
			return &program->known;
	}
	return &nothing;
}

static bool differs(uint64_t a, uint64_t b)
{
	return MAX(a, b) - MIN(a, b) > MAX(MIN(a, b) / 4, SMALL_BYTES);
}

/* A size rises at once. It falls slowly, and only by runs that have ended. */
static uint64_t merge(uint64_t before, uint64_t now, bool has_ended)
{
	if (now >= before)
		return now;
	return has_ended ? before - (before - now) / 4 : before;
}

static void learn(struct policy *p, struct job *j, bool has_ended)
{
	for (unsigned i = 0; i < POLICY_KEYS; i++) {
		bool is_known = program_find(p, j->asked.keys[i]);
		struct program *program = program_note(p, j->asked.keys[i], i > 0);
		struct policy_program *known = program ? &program->known : nullptr;

		if (!known)
			continue;
		if (differs(known->bytes, j->peak) && (has_ended || j->peak > known->bytes))
			known->confirmed = 0;
		else if (is_known && !j->is_learnt && !differs(known->bytes, j->peak))
			known->confirmed = MIN(known->confirmed + 1, 32);
		known->bytes = merge(known->bytes, j->peak, has_ended);
		known->grow_ns = merge(known->grow_ns, j->grown_ns - j->started_ns, has_ended);
		known->grow_us = merge(known->grow_us, j->grown_us, has_ended);
		known->confined = j->is_confined || (known->confined && !j->has_moved && !(has_ended && i));
	}
	j->is_learnt = true;
}

static bool has_had_time_to_grow(const struct policy *p, const struct job *j, const struct policy_program *known)
{
	bool is_late = p->now > j->started_ns + 2 * known->grow_ns + 2 * STEADY_NS;
	bool has_computed = j->cpu_us > 2 * known->grow_us + 5 * STEADY_US || p->now >= j->busy_ns + RESTS_NS;

	return j->state == JOB_RUNNING && is_late && has_computed;
}

/* A job that would be the only one to grow needs no margin to start. */
struct need job_need(const struct policy *p, const struct job *j)
{
	unsigned key;
	const struct policy_program *known = recall(p, j, &key);
	bool is_doubted = j->state == JOB_GROWING || (job_is_queued(j) && p->plan.has_growing_job);
	uint32_t halvings = key ? MIN(known->confirmed, SIMILAR_CONFIRMS) : MIN(known->confirmed, 32);
	uint64_t half = p->plan.memory.total / 2, margin = is_doubted ? MIN(half, DOUBT_MOST) >> halvings : 0;
	struct need need = {.source = key ? POLICY_SIZE_GUESSED : POLICY_SIZE_LEARNT};

	if (j->asked.bytes)
		return (struct need){POLICY_SIZE_DECLARED, MAX(j->asked.bytes, j->bytes),
				     MAX(j->asked.bytes, j->bytes)};
	if (!has_had_time_to_grow(p, j, known))
		need.likely = key ? MIN(known->bytes, half) : known->bytes;
	if (need.likely <= SMALL_BYTES)
		need.source = POLICY_SIZE_GUESSED;
	need.likely = MAX(j->most_bytes ? MIN(need.likely, j->most_bytes) : need.likely, j->bytes);
	need.bytes = MAX(need.likely, margin);
	return need;
}

uint64_t job_unused_bytes(const struct policy *p, const struct job *j)
{
	return job_has_reservation(j) ? job_need(p, j).likely - j->bytes : 0;
}

uint64_t policy_task_bytes(const struct policy *p, int64_t pid)
{
	const struct task *t = task_find(p, pid);
	const struct job *j = t ? task_job(p, t) : nullptr;
	bool may_grow = j && (j->largest == NONE || &p->plan.task[j->largest] == t || ledger_drives_out(p, j));
	uint64_t unused = may_grow ? job_unused_bytes(p, j) : 0;

	return unused ? t->last.own_bytes + unused : 0;
}

bool job_was_confined(const struct policy *p, const struct job *j)
{
	unsigned key;

	return recall(p, j, &key)->confined;
}

void job_requeue(struct policy *p, struct job *j)
{
	if (j->is_confined)
		learn(p, j, false);
	j->state = JOB_UNCOUNTED;
	enqueue(p, j);
	j->is_paused = true;
}

void job_root_gone(struct policy *p, struct job *j)
{
	/* A job that was still growing may have been larger than any report has shown. */
	if (j->state == JOB_GROWING || j->state == JOB_RUNNING)
		learn(p, j, j->state == JOB_RUNNING);
	dequeue(p, j, JOB_UNCOUNTED);
	j->asked.input_pipe = j->asked.output_pipe = 0;
	j->asked.target[0] = '\0';
	if (p->plan.waiting || j->lease.host != NONE)
		plan_soon(p);
}

/* ---- what the tasks have --------------------------------------------------------------------------------------- */

static void add_task(struct policy *p, const struct task *t, struct job *j)
{
	bool is_largest = j->largest == NONE || t->last.own_bytes > p->plan.task[j->largest].last.own_bytes;

	j->open_us += stay_open_us(p, t, j);
	j->bytes += t->last.own_bytes;
	j->home_bytes += task_is_home(t) ? t->last.own_bytes : 0;
	j->is_runnable |= t->demand_milli >= p->par.idle_percent * 10 || t->last.flags & POLICY_TASK_LEAVING;
	if (is_largest)
		j->largest = (uint32_t)(t - p->plan.task);
}

static bool has_grown(const struct policy *p, const struct job *j, const struct task *largest)
{
	uint64_t sleep_ns = largest && largest->last.host[0] ? 3 * STEADY_NS : STEADY_NS;

	return p->now > j->started_ns + GROWS_MOST_NS || j->cpu_us >= MIN(j->grown_us + STEADY_US, GROWS_MOST_US) ||
	       p->now > MAX(j->busy_ns, j->grown_ns) + sleep_ns;
}

static void follow_growth(struct policy *p, struct job *j)
{
	const struct task *largest = j->largest == NONE ? nullptr : &p->plan.task[j->largest];
	bool has_risen = j->bytes > j->peak + j->peak / 16;

	if (has_risen) {
		j->grown_ns = p->now;
		j->grown_us = j->cpu_us;
	}
	j->peak = MAX(j->peak, j->bytes);
	if (j->is_runnable || j->cpu_us >= j->busy_us + BUSY_US) {
		j->busy_us = j->cpu_us;
		j->busy_ns = p->now;
	}
	if (largest && (largest->demand_milli || largest->last.own_bytes > SMALL_BYTES || largest->last.host[0])) {
		j->is_confined = largest->last.confined && task_is_home(largest);
		j->has_moved = largest->last.host[0];
	}
	if (j->state == JOB_GROWING && has_grown(p, j, largest))
		j->state = JOB_RUNNING;
	if (j->state == JOB_RUNNING && (has_risen || !j->is_learnt || j->is_confined))
		learn(p, j, false);
	p->plan.has_growing_job |= j->state == JOB_GROWING;
}

/* ---- who waits for whom ---------------------------------------------------------------------------------------- */

enum activity job_activity(const struct policy *p, const struct job *j)
{
	if (j->is_stopped || j->is_paused)
		return ACTIVITY_STOPPED;
	if (j->is_blocked)
		return ACTIVITY_BLOCKED;
	return p->now >= j->busy_ns + RESTS_NS && !job_is_queued(j) ? ACTIVITY_RESTS : ACTIVITY_COMPUTES;
}

bool job_will_end(const struct policy *p, const struct job *j)
{
	return job_activity(p, j) <= ACTIVITY_RESTS && p->now < j->busy_ns + LONG_REST_NS;
}

static bool is_queued_or_blocked(const struct job *j)
{
	return job_is_queued(j) || j->is_blocked;
}

/* Returns true if it is news that the first job may be waiting for the second. */
static bool note_dependency(struct job *j, struct job *on)
{
	bool is_news;

	if (!j || !on || job_is_queued(j) || !is_queued_or_blocked(on))
		return false;
	is_news = !j->is_blocked;
	j->is_blocked = true;
	on->is_awaited = job_is_queued(on);
	return is_news;
}

/* A stage that has grown and now sleeps has worked on its input, so its size says what it needs. */
static bool has_output_waiting(const struct policy *p, const struct job *stage)
{
	return stage->is_blocked && stage->state == JOB_RUNNING && p->now >= stage->busy_ns + 2 * STEADY_NS;
}

static bool mark_neighbours(const struct policy *p, struct job *j)
{
	struct job *upstream = job_by_pid(p, j->upstream), *downstream = job_by_pid(p, j->downstream);
	struct job *outer = job_by_pid(p, j->asked.outer);
	bool is_news = note_dependency(outer, j);

	if (outer && outer->is_blocked && is_queued_or_blocked(j))
		outer->lends_memory = true;
	is_news |= note_dependency(upstream, j);
	is_news |= note_dependency(j, upstream);
	if (upstream && is_queued_or_blocked(j) && has_output_waiting(p, upstream))
		upstream->lends_memory = true;
	is_news |= note_dependency(downstream, j);
	is_news |= note_dependency(j, downstream);
	return is_news;
}

/* Other programs may stand between two jobs of a pipeline, and jobs may also meet at a named pipe, a socket or a lock.
 */
static void mark_unseen_partner(const struct policy *p, struct job *j)
{
	bool has_rested_for_long = p->now >= j->busy_ns + LONG_REST_NS;

	if (!has_rested_for_long && !j->asked.input_pipe && !j->asked.output_pipe)
		return;
	for (uint32_t i = p->plan.first_waiting; i != NONE && !j->is_blocked; i = p->plan.job[i].later) {
		struct job *w = &p->plan.job[i];
		bool pipes_face = (j->asked.output_pipe && w->asked.input_pipe &&
				   w->asked.input_pipe != j->asked.input_pipe) ||
				  (j->asked.input_pipe && w->asked.output_pipe &&
				   w->asked.output_pipe != j->asked.output_pipe);

		if (w->asked.uid == j->asked.uid && !w->is_stopped && (pipes_face || has_rested_for_long))
			(void)note_dependency(j, w);
	}
}

static void mark_dependencies(struct policy *p)
{
	bool is_news = p->plan.waiting;

	for (unsigned round = 0; is_news && round < CHAIN_MOST; round++) {
		is_news = false;
		FOR_EACH_JOB (p, j)
			if (j->asked.outer || j->upstream || j->downstream)
				is_news |= mark_neighbours(p, j);
	}
	FOR_EACH_JOB (p, j)
		if (p->plan.waiting && job_has_reservation(j) && job_activity(p, j) == ACTIVITY_RESTS)
			mark_unseen_partner(p, j);
}

void jobs_tally(struct policy *p)
{
	FOR_EACH_JOB (p, j) {
		j->bytes = j->home_bytes = 0;
		j->open_us = 0;
		j->is_runnable = j->is_blocked = j->is_awaited = j->lends_memory = false;
		j->largest = NONE;
		if (j->state == JOB_UNCOUNTED && !j->tasks && j->lease.host == NONE &&
		    p->now > j->launched_ns + RESTS_NS) {
			j->used = false;
			table_drop(&p->plan.jobs, hash_of(p, j->asked.pid), (uint32_t)(j - p->plan.job));
		}
	}
	FOR_EACH_TASK (p, t)
		if (t->job != NONE)
			add_task(p, t, task_job(p, t));
	p->plan.has_growing_job = false;
	FOR_EACH_JOB (p, j) {
		if (j->state == JOB_GROWING || j->state == JOB_RUNNING)
			follow_growth(p, j);
		else if (j->state == JOB_UNCOUNTED && j->is_runnable)
			j->busy_ns = p->now;
	}
	mark_dependencies(p);
}

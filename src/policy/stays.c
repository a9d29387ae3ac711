/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Feedback. Each stay on a host is an experiment, whose result is the CPU time that the job would not have got at home:
 *
 *   gain = CPU time on the host - max(idle time at home that the task could have used, home's work for the task)
 *
 * Promise: a stay that keeps losing is undone, and beyond its first experiment a job loses at most REGRET_PERCENT of
 * its time to failed ones. Must not: know why a stay has failed.
 *
 * A host sends a guest home by itself if the guest waits for calls longer than it computes, because the host sees that
 * sooner (decide.c). Such a stay is judged here like any other.
 */
#include "internal.h"

constexpr unsigned REGRET_PERCENT = 2; /* Polls and samples may take as much again. */
constexpr unsigned RETRY_MOVES = 4; /* A second experiment that costs only so many small moves needs no budget. */
constexpr unsigned HOLD_FACTOR = 100; /* A task never waits longer than so many times its loss for another try. */
constexpr unsigned BAD_PERIODS = 2; /* in a row, after which a stay is undone */
constexpr uint64_t PERIOD_NS = 900 * MS; /* of a whole processor; a host reports about once a second */

static struct totals totals_of(const struct policy *p, const struct task *t)
{
	return (struct totals){p->now,        t->last.cpu_us,        t->last.lost_us,
			       t->last.calls, t->last.carried_bytes, p->plan.idle_us};
}

static const struct hot *host_of(const struct policy *p, const struct task *t)
{
	return t->host != NONE && p->pulse[t->host].used ? &p->hot[t->host] : nullptr;
}

static uint32_t least_cpus_milli(const struct policy *p, const struct task *t)
{
	const struct hot *host = host_of(p, t);

	return host ? MIN(host->cpus_milli, p->self.cpus_milli) : p->self.cpus_milli;
}

static uint64_t period_ns(const struct policy *p, const struct task *t)
{
	return clock_time(PERIOD_NS, least_cpus_milli(p, t));
}

static int64_t stake_us(const struct policy *p, const struct task *t)
{
	return 2 * (int64_t)move_cost_us(p, t->last.rss, nullptr);
}

void stay_begin(struct policy *p, struct task *t)
{
	bool is_chosen = t->last.arrival == POLICY_ARRIVED_FOR_SPEED;
	int64_t price_us = is_chosen ? (int64_t)move_cost_us(p, t->last.rss, host_of(p, t)) : 0;

	t->stay = (struct stay){.judged = totals_of(p, t),
				.is_chosen = is_chosen,
				.is_fixed = t->order == POLICY_DATA,
				.since_ns = p->now,
				.price_us = price_us,
				.gain_us = -price_us,
				.best_gain_us = -price_us};
}

/* On a crowded home, most of a guest's lost time is a wait for a processor, of which its helper gets only its share. */
static uint64_t home_work_us(const struct policy *p, uint64_t wall_us, uint64_t calls_us, uint64_t lost_us,
			     uint64_t bytes)
{
	uint64_t crowd_milli = MAX(launch_load(p) * 1000 / MAX(p->self.cpus_milli, 1000), 1000);
	uint64_t share_us = wall_us * 1000 / MAX((launch_load(p) + 1000) * 1000 / p->self.cpus_milli, 1000);

	return MIN(MAX(calls_us, lost_us * 1000 / crowd_milli) + carry_price_us(p, bytes) / 2, share_us);
}

/* A task that only waits for work shows nothing of what that work will cost, so such a period is not held against it.
 */
static void judge_period(struct policy *p, struct task *t)
{
	const struct hot *host = host_of(p, t);
	struct stay *s = &t->stay;
	struct totals now = totals_of(p, t), *was = &s->judged;
	uint64_t wall_us = (now.ns - was->ns) / 1000, cpu_us = now.cpu_us - was->cpu_us;
	uint64_t bytes = now.carried_bytes - MIN(was->carried_bytes, now.carried_bytes);
	uint64_t calls_us = (now.calls - MIN(was->calls, now.calls)) * call_price_us(p, host);
	uint64_t lost_us = MAX(calls_us, now.lost_us - MIN(was->lost_us, now.lost_us));
	bool only_waits = clock_time(cpu_us + lost_us, least_cpus_milli(p, t)) * 100 < wall_us * p->par.idle_percent;
	uint64_t work_us = home_work_us(p, wall_us, calls_us, lost_us, bytes);
	uint64_t idle_us = MIN((now.idle_us - was->idle_us) / MAX(p->plan.away, 1), cpu_us + lost_us);
	int64_t useful_us = (int64_t)(host ? cpu_us * (host->speed * 1000ULL / p->self.speed) / 1000 : cpu_us);
	uint64_t stream_bytes = bytes / MAX(cpu_us / 1000, 1) * 1000;

	*was = now;
	if (only_waits || t->last.treat & POLICY_PROC_CPU) {
		s->bad_periods = 0;
		s->last_gain_us = 0;
		return;
	}
	s->last_gain_us = useful_us - (int64_t)MAX(idle_us, work_us);
	s->gain_us += s->last_gain_us;
	s->best_gain_us += useful_us - (int64_t)work_us;
	s->loss_milli = (uint32_t)MIN(lost_us * 1000 / MAX(cpu_us, 1000), SLOW_MAX);
	s->bad_periods = -s->last_gain_us * 100 > (int64_t)(cpu_us * p->par.min_gain_percent) ? s->bad_periods + 1 : 0;
	s->stream_bytes = MIN(stream_bytes, s->last_stream_bytes);
	s->last_stream_bytes = stream_bytes;
	t->has_gained |= s->best_gain_us > 0;
}

/* Between two reports of its host, the shepherd knows of further calls but of no further CPU time. */
void stay_update(struct policy *p, struct task *t)
{
	if (p->now >= t->stay.judged.ns + period_ns(p, t) && t->last.cpu_us > t->stay.judged.cpu_us)
		judge_period(p, t);
}

/* Siblings and later runs learn only from a failure during the program's setup. Later work differs from run to run. */
static void teach_hold(struct policy *p, struct task *t)
{
	t->has_failed = true;
	for (unsigned i = 0; i < POLICY_KEYS; i++) {
		struct program *program = program_note(p, t->last.keys[i], i == POLICY_KEYS - 1);

		if (program)
			program->known.hold_us = MAX(program->known.hold_us, MIN(t->hold_us, setup_us(p)));
	}
}

/* Tasks that left before the job's first failure was known belong to its first experiment. */
static void charge_job(struct policy *p, struct job *j, const struct stay *s, bool has_only_ended_early)
{
	if (s->gain_us < 0 && !has_only_ended_early && !j->first_failure_ns)
		j->first_failure_ns = p->now;
	if (s->gain_us >= 0 || s->since_ns >= j->first_failure_ns)
		j->balance_us += s->gain_us;
	else
		j->forgiven_us -= s->gain_us;
}

void stay_end(struct policy *p, struct task *t, bool returned)
{
	int64_t price_us = returned && t->stay.is_chosen ? (int64_t)move_cost_us(p, t->last.rss, host_of(p, t)) : 0;
	struct job *j = task_job(p, t);
	struct stay *s = &t->stay;
	int64_t last_gain_us = s->last_gain_us;
	uint64_t loss_us;
	bool has_only_ended_early;

	judge_period(p, t);
	has_only_ended_early = !returned && s->best_gain_us + s->price_us >= 0;
	s->gain_us -= price_us;
	s->best_gain_us -= price_us;
	if (j && s->is_chosen)
		charge_job(p, j, s, has_only_ended_early);
	loss_us = (uint64_t)-MIN(MIN(s->gain_us, MIN(last_gain_us, 0) + s->last_gain_us), 0);
	if (!loss_us)
		return;
	t->hold_us = task_age_us(t) + MIN(task_age_us(t) / 2 + loss_us, HOLD_FACTOR * MIN(loss_us, BYTES_MAX));
	t->loss_milli = s->loss_milli;
	if (s->is_chosen && s->best_gain_us < 0 && !t->has_gained && !has_only_ended_early)
		teach_hold(p, t);
}

/* A task that turns out unable to move has been stopped and examined in vain. */
void stay_not_begun(struct policy *p, const struct task *t)
{
	struct job *j = task_job(p, t);

	if (j)
		j->balance_us -= (int64_t)move_price_us(p);
}

/* Each run without a failure shortens the program's hold by an eighth, so that a wrong lesson does not last. */
void stays_learn_program(struct policy *p, const struct task *t)
{
	uint64_t age_us = MAX(task_age_us(t), 1);

	for (unsigned i = 0; t->job != NONE && i < POLICY_KEYS; i++) {
		struct program *program = program_note(p, t->last.keys[i], i == POLICY_KEYS - 1);

		if (!program)
			continue;
		program->known.cpu_us = program->known.cpu_us ? (program->known.cpu_us + age_us) / 2 : age_us;
		if (!t->has_failed)
			program->known.hold_us -= program->known.hold_us / 8;
	}
}

static bool is_held(const struct policy *p, const struct task *t)
{
	uint64_t hold_us = t->hold_us;

	for (unsigned i = 0; i < POLICY_KEYS; i++) {
		const struct program *program = program_find(p, t->last.keys[i]);

		hold_us = MAX(hold_us, program ? program->known.hold_us : 0);
	}
	return task_age_us(t) < hold_us;
}

/* Until a stay has gained, its way back is at stake as well. */
int64_t stay_open_us(const struct policy *p, const struct task *t, const struct job *j)
{
	const struct stay *s = &t->stay;

	if (task_is_home(t))
		return t->order == POLICY_LAUNCH || t->order == POLICY_BALANCE ? -stake_us(p, t) : 0;
	if (!t->last.host[0] || !s->is_chosen)
		return 0;
	if (s->since_ns < j->first_failure_ns)
		return MAX(s->gain_us, 0);
	return s->gain_us - (s->best_gain_us > 0 ? 0 : s->price_us);
}

/* A guest comes home when it touches memory that it shares for writing. And a task that has failed may have got past
 * the cause, but its siblings have yet to meet it. */
static bool is_likely_to_fail(const struct policy *p, const struct task *t, const struct job *j)
{
	const struct program *siblings = program_find(p, t->last.keys[POLICY_KEYS - 1]);
	bool sibling_has_failed = j->first_failure_ns && siblings && siblings->known.hold_us && !t->has_failed;

	return t->shares_memory || sibling_has_failed;
}

/* A job's first experiment may consist of several moves, which together risk one second of home's processors. */
static bool can_afford_move(const struct policy *p, const struct task *t, const struct job *j)
{
	int64_t home_us = (int64_t)((p->now - j->started_ns) / 1'000'000 * p->self.cpus_milli);
	int64_t budget_us = j->balance_us + j->open_us + home_us / 100 * REGRET_PERCENT;
	int64_t credit_us = (int64_t)(RETRY_MOVES * move_price_us(p));

	if (is_likely_to_fail(p, t, j))
		return budget_us - j->forgiven_us >= stake_us(p, t);
	if (j->first_failure_ns)
		return budget_us >= 0 && budget_us + (j->balance_us < 0 ? 0 : credit_us) >= stake_us(p, t);
	if (j->open_us >= 0)
		return budget_us + credit_us >= 0;
	return budget_us + p->self.cpus_milli * 1000LL >= stake_us(p, t);
}

/* A job that has only lost by its moves asks for better odds. */
int64_t stays_least_gain_us(const struct policy *p, const struct task *t)
{
	const struct job *j = task_job(p, t);

	return j->first_failure_ns && j->balance_us <= 0 ? stake_us(p, t) / 2 : 0;
}

enum policy_why stays_check(const struct policy *p, const struct task *t)
{
	const struct job *j = task_job(p, t);

	if (t->last.treat & POLICY_PROC_CPU)
		return POLICY_WHY_NONE;
	if (t->is_loading)
		return POLICY_WHY_STARTING;
	if (is_held(p, t))
		return POLICY_WHY_LOST;
	return j && !can_afford_move(p, t, j) ? POLICY_WHY_REGRET : POLICY_WHY_NONE;
}

/* The last period stands for the time that the task has left. */
static bool undoing_pays(const struct policy *p, const struct task *t)
{
	const struct stay *s = &t->stay;
	bool has_been_long_enough = s->is_chosen || p->now >= s->since_ns + p->par.residence_ms * MS;
	uint64_t periods = task_remaining_us(p, t) / (MAX(t->last.cpu_milli, 1) * period_ns(p, t) / MS) + 1;

	if (s->is_fixed || s->bad_periods < BAD_PERIODS || !has_been_long_enough || !task_is_free(p, t))
		return false;
	return (uint64_t)-s->last_gain_us > move_cost_us(p, t->last.rss, host_of(p, t)) / periods;
}

/* One task returns at a time, because each may take the idle processor that the others have counted on. */
void stays_plan(struct policy *p, struct policy_actions *ret)
{
	struct task *worst = nullptr;

	FOR_EACH_TASK (p, t) {
		if (t->order == POLICY_UNDO)
			return;
		if (!t->last.host[0] || !undoing_pays(p, t) || !task_fits_at_home(p, t))
			continue;
		if (!worst || t->stay.last_gain_us < worst->stay.last_gain_us)
			worst = t;
	}
	if (!worst || !task_order(p, worst, NONE, POLICY_UNDO, ret))
		return;
	FOR_EACH_TASK (p, t)
		t->stay.bad_periods = 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Placement: sends tasks away between two samples, as soon as they wait for a processor here and one is free there.
 * Promise: all thresholds are multiples of the measured price of a move, and polling takes at most POLLING_PERCENT of
 * this node's processors. Must not: move a task that has been here for long to a node that is busy; that is the
 * balancer's decision, which goes by smoothed loads.
 *
 * Every program starts at home, because linking and setting up take many calls. A task may also have to go to the node
 * that its user has named, or to the host that has reserved memory for its job.
 */
#include <string.h>
#include "internal.h"

constexpr unsigned POLLING_PERCENT = 2;
constexpr unsigned NO_GAIN_FACTOR = 4; /* The budget for polling is divided by this while no job has gained. */
constexpr uint64_t POLL_LEAST_NS = 2 * MS;
constexpr uint64_t PARENT_NS = 500 * MS; /* A wrapper gets this long to execute the program that its user means. */
constexpr uint64_t NAMED_NS = 2000 * MS; /* After this time a task goes to its named node as it is. */
constexpr uint64_t EXEC_NS = 5000 * MS; /* for `godwit run` to execute its command */
constexpr uint64_t SERVED_PERCENT = 80; /* A task that gets so much of its demand does not wait, whatever the load. */
constexpr uint32_t CLEAR_LEAD_MILLI = 900; /* A busy host must have nearly a process less than home after the move. */
constexpr uint32_t PARENT_MILLI = 800; /* A parent competes only with this demand in its last sample. */
constexpr uint32_t COMPUTES_MILLI = 400; /* A task with less demand does not compete for a processor. */

/* ---- the load at this moment ----------------------------------------------------------------------------------- */

static uint64_t others_in_sample(const struct policy *p)
{
	return p->raw_last - MIN(p->raw_last, p->plan.sampled_milli + p->gone_milli);
}

/* Other people's processes count as far as both of the last two samples had them. The polls stand for this home's. */
uint64_t launch_load(const struct policy *p)
{
	return MIN(others_in_sample(p), p->plan.others_before_milli) + p->plan.demand_milli;
}

void launch_note_sample(struct policy *p)
{
	launch_note_load(p);
	p->plan.others_before_milli = others_in_sample(p);
}

void launch_note_load(struct policy *p)
{
	struct planner *plan = &p->plan;
	uint64_t idle_milli = p->self.cpus_milli - MIN(p->self.cpus_milli, launch_load(p));

	if (plan->idle_until_ns)
		plan->idle_us += MIN((p->now - plan->idle_until_ns) / 1000, UINT32_MAX) * idle_milli / 1000;
	plan->idle_until_ns = p->now;
}

static uint64_t staying_load(const struct policy *p)
{
	uint64_t load = launch_load(p) + admit_expected_milli(p);

	FOR_EACH_TASK (p, t)
		if (t->order || t->last.flags & POLICY_TASK_LEAVING)
			load -= MIN(load, t->demand_milli);
	return load;
}

static unsigned moves_at_once(const struct policy *p)
{
	return MAX(p->par.max_moves, p->self.cpus_milli / 2000);
}

static bool is_port_busy(const struct policy *p)
{
	return p->n_moves >= moves_at_once(p) || travel_us(p, nullptr, p->mem_held) > LINK_BUSY_US;
}

bool launch_is_congested(const struct policy *p)
{
	return p->n_moves + p->plan.about_to_leave >= moves_at_once(p);
}

/* ---- tasks with a destination ---------------------------------------------------------------------------------- */

static bool is_ready_for_named_node(const struct policy *p, const struct task *t)
{
	uint64_t waited_ns = p->now - t->named_ns;
	bool is_set_up = t->is_steady || task_age_us(t) >= move_price_us(p);

	if (waited_ns >= NAMED_NS)
		return true;
	if (t->last.flags & POLICY_TASK_PARENT && waited_ns < PARENT_NS)
		return false;
	return !t->demand_milli || (is_set_up && stays_check(p, t) != POLICY_WHY_LOST);
}

/* A node that the planner does not know is named to the daemon all the same, which tells the user. */
static void send_to_named_node(struct policy *p, struct task *t, struct policy_actions *ret)
{
	const struct job *j = task_job(p, t);

	if (t->order || t->last.flags & POLICY_TASK_LEAVING || !is_ready_for_named_node(p, t) ||
	    !task_order(p, t, node_find(p, j->asked.target), POLICY_NAMED, ret))
		return;
	ret->a[ret->n - 1].move.home = false;
	memcpy(ret->a[ret->n - 1].move.to, j->asked.target, sizeof(j->asked.target));
	t->named_ns = 0;
	t->named_moves--;
}

/* Until the job has grown to half of its size, any of its tasks may be the one that grows. */
static bool must_leave(const struct policy *p, const struct task *t, const struct job *j)
{
	bool has_grown = j->peak * 2 >= job_need(p, j).likely;

	return ledger_drives_out(p, j) && (!has_grown || t->last.own_bytes > SMALL_BYTES);
}

/* A job that cannot use its reservation on the host goes back into the queue. */
static void send_to_reservation(struct policy *p, struct task *t, struct job *j, struct policy_actions *ret)
{
	bool was_refused = shunned_now(p, &t->refused) & slot_bit(j->host);

	if (t->order || t->last.flags & POLICY_TASK_LEAVING)
		return;
	if (task_is_free(p, t) && !was_refused && t->refusals < POLICY_PLACES && ledger_may_send(p, j->host)) {
		(void)task_order(p, t, j->host, POLICY_ROOM, ret);
	} else if (t->last.own_bytes > SMALL_BYTES) {
		j->is_confined |= t->last.confined || t->last.treat & POLICY_PROC_PINNED;
		j->barred = (struct shunned){shunned_now(p, &j->barred) | slot_bit(j->host), t->refused.until};
		job_requeue(p, j);
	}
}

/* ---- tasks that would be faster elsewhere ---------------------------------------------------------------------- */

static bool is_new(const struct policy *p, const struct task *t)
{
	return task_age_us(t) < setup_us(p);
}

static bool may_be_placed(const struct policy *p, const struct task *t)
{
	bool is_wanted_here = t->is_left_to_balancer || t->arrived_ns || t->last.treat & POLICY_PROC_IO ||
			      t->last.flags & POLICY_TASK_ADOPTED;

	return task_is_home(t) && !is_wanted_here && !t->is_paused && !t->named_ns && t->refusals < POLICY_PLACES &&
	       !(t->last.flags & POLICY_TASK_BEFORE_EXEC) && task_is_free(p, t);
}

/* A user who starts an unknown program by `godwit run` expects it to take long. */
static uint64_t expected_us(const struct policy *p, const struct task *t)
{
	uint64_t remaining_us = task_remaining_us(p, t);
	bool is_unknown_command = t->last.pid == t->last.job && !(t->last.flags & POLICY_TASK_PARENT) &&
				  remaining_us == task_age_us(t);

	return MIN(is_unknown_command ? MAX(remaining_us, setup_us(p)) : remaining_us, p->par.horizon_ms * 1000ULL);
}

/* Returns the CPU time that the job is expected to gain, by the formula of stays.c. */
static int64_t expected_gain_us(const struct policy *p, const struct task *t, const struct hot *host)
{
	uint64_t calls_us = MIN(t->trips, UINT32_MAX) * call_price_us(p, host);
	uint64_t work_us = calls_us + carry_price_us(p, MIN(t->stream_bytes, BYTES_MAX)) / 2;
	uint64_t second_us = MAX(travel_us(p, host, MIN(t->stream_bytes, BYTES_MAX)), 1'000'000);
	uint64_t spent_us = t->last.treat & POLICY_PROC_CPU ? 0 : MIN(work_us + second_us - 1'000'000, 1'000'000);

	return (int64_t)(expected_us(p, t) * (1'000'000 - spent_us) / 1'000'000) -
	       (int64_t)move_cost_us(p, t->last.rss, host);
}

/* A parent may be runnable only for the moment, as it starts a child or hands out work. */
static bool computes(const struct task *t)
{
	return t->demand_milli >= COMPUTES_MILLI &&
	       (!(t->last.flags & POLICY_TASK_PARENT) || t->last.demand_milli >= PARENT_MILLI);
}

/* A short peak sends no older task away: the wait for a processor must first have cost as much as the move would. */
static bool is_ready(const struct policy *p, const struct task *t, const struct hot *host)
{
	uint64_t crowded_us = p->plan.crowded_ns ? (p->now - p->plan.crowded_ns) / 1000 : 0;
	uint64_t cost_us = move_cost_us(p, t->last.rss, host);
	bool is_current = p->now <= t->seen_ns + move_time_ns(p);
	bool is_counted_soon = task_age_us(t) < move_price_us(p) / 2;

	if (!computes(t) || !is_current || !(t->is_counted || is_counted_soon) || stays_check(p, t) != POLICY_WHY_NONE)
		return false;
	/* An interpreter sets itself up before it loads its first module, but it does not grow much meanwhile. */
	if (task_remaining_us(p, t) == task_age_us(t) && task_age_us(t) < move_price_us(p) &&
	    t->last.rss < SMALL_BYTES / 2)
		return false;
	return (task_age_us(t) < 4 * cost_us && !t->stay.since_ns) ||
	       crowded_us >= clock_time(cost_us, p->self.cpus_milli);
}

/* Returns nullptr also if the best task is so new that its calls have yet to be counted. */
static struct task *best_task(const struct policy *p, const struct hot *host)
{
	struct task *best = nullptr;
	int64_t most_us = 0;

	FOR_EACH_TASK (p, t) {
		int64_t gain_us = may_be_placed(p, t) && is_ready(p, t, host) ? expected_gain_us(p, t, host) : 0;

		if (gain_us > most_us && t->planned_ns != p->now) {
			best = t;
			most_us = gain_us;
		}
	}
	return best && best->is_counted ? best : nullptr;
}

/* A job's reserved processors come first. Returns NONE if the task is to stay. */
static uint32_t choose_host(struct policy *p, const struct task *t, uint64_t load_milli, uint32_t *ret_offer_milli)
{
	const struct job *j = task_job(p, t);
	uint64_t others_milli = load_milli - MIN(load_milli, t->demand_milli);
	bool was_crowded_before = p->plan.crowded_ns && p->plan.crowded_ns < p->now;
	bool is_served = t->served_milli * 100ULL >= MIN(t->demand_milli, p->self.cpus_milli) * SERVED_PERCENT;
	bool has_processor = is_served || load_leaves_room(p, others_milli) || !was_crowded_before;
	struct placement ask = {.others_milli = has_processor ? 0 : others_milli,
				.bytes = MAX(t->last.rss, policy_task_bytes(p, t->last.pid)),
				.shunned = shunned_now(p, &t->refused),
				.may_stay = true};
	uint64_t here = policy_slowdown(ask.others_milli + t->demand_milli, p->self.cpus_milli, p->self.speed);
	bool has_reserved = j->asked.cpus_milli && job_has_reservation(j) && j->host != NONE, is_far_better;
	uint32_t slot;

	if (has_reserved && !has_processor && !(ask.shunned & slot_bit(j->host)) && ledger_may_send(p, j->host))
		return j->host;
	slot = place_choose(p, &ask, ret_offer_milli);
	if (slot == NONE)
		return NONE;
	if (has_processor && slow_there(&p->hot[slot], t->demand_milli) * (100 + ALONE_GAIN_PERCENT) > here * 100)
		return NONE;
	is_far_better = slow_there(&p->hot[slot], t->demand_milli + CLEAR_LEAD_MILLI) <= here;
	return node_has_free_cpu(&p->hot[slot], MIN(t->demand_milli, 1000)) || (is_new(p, t) && is_far_better) ? slot
													       : NONE;
}

static void place_tasks(struct policy *p, const struct hot *likely_host, struct policy_actions *ret)
{
	struct task *t;

	for (unsigned misses = 0; misses < TRIES && !is_port_busy(p) && (t = best_task(p, likely_host));) {
		uint32_t offer_milli = 0, slot = choose_host(p, t, staying_load(p), &offer_milli);
		bool pays = slot != NONE && expected_gain_us(p, t, &p->hot[slot]) > stays_least_gain_us(p, t);

		t->planned_ns = p->now;
		if (!pays || !task_order(p, t, slot, is_new(p, t) ? POLICY_LAUNCH : POLICY_BALANCE, ret)) {
			misses++;
			continue;
		}
		ret->a[ret->n - 1].move.offer_milli = offer_milli;
		task_job(p, t)->launched_ns = p->now;
		task_job(p, t)->open_us += stay_open_us(p, t, task_job(p, t));
	}
}

/* ---- polling --------------------------------------------------------------------------------------------------- */

static bool may_leave_soon(const struct policy *p, const struct task *t)
{
	bool is_known = task_remaining_us(p, t) != task_age_us(t);
	bool is_short = is_known && task_remaining_us(p, t) <= move_cost_us(p, t->last.rss, nullptr);

	return t->demand_milli && may_be_placed(p, t) && !is_short &&
	       (t->is_loading || stays_check(p, t) == POLICY_WHY_NONE);
}

/* Returns the pause after which the task should be polled for the sake of speed, or UINT64_MAX. A task that sleeps may
 * start others, which is likely just after one of its job has left or ended. */
static uint64_t pause_for_speed(const struct policy *p, const struct task *t, const struct job *j)
{
	uint64_t price_ns = move_time_ns(p), calm_ns = p->now - j->launched_ns;
	bool is_active = j->is_runnable || calm_ns < setup_us(p) * 1000;
	bool may_start_others = t->last.flags & POLICY_TASK_PARENT || p->now - t->program_ns < setup_us(p) * 1000;

	if (!t->demand_milli && !(is_active && may_start_others))
		return UINT64_MAX;
	if (t->is_to_be_counted && p->plan.crowded_ns)
		calm_ns = MIN(calm_ns, 2 * (p->now - MAX(p->plan.crowded_ns, t->program_ns)));
	return MIN(MAX(calm_ns / 16, price_ns / 4), 4 * price_ns);
}

static bool polling_may_pay(const struct policy *p, const struct job *j)
{
	return j->balance_us > 0 || j->open_us || p->now < j->launched_ns + setup_us(p) * 1000 / 2;
}

static bool is_about_to_leave(const struct policy *p, const struct task *t)
{
	bool is_starting = t->last.flags & POLICY_TASK_BEFORE_EXEC || (t->demand_milli && !t->is_counted);
	bool is_worth_it = t->demand_milli && stays_check(p, t) == POLICY_WHY_NONE &&
			   expected_gain_us(p, t, nullptr) > 0;

	if (t->order || t->last.pid != t->last.job || p->now - t->program_ns > EXEC_NS)
		return false;
	return t->named_ns || (!t->is_left_to_balancer && t->refusals < POLICY_PLACES && (is_starting || is_worth_it));
}

/* As many of the jobs that have just started will stay as home has processors for. */
static unsigned count_departures(const struct policy *p, const struct hot *host)
{
	uint64_t others_milli = staying_load(p);
	unsigned named = 0, unnamed = 0, processors;

	FOR_EACH_TASK (p, t) {
		if (t->job == NONE || !task_is_home(t) || t->is_paused || !is_about_to_leave(p, t))
			continue;
		named += t->named_ns != 0;
		unnamed += !t->named_ns && host;
		others_milli -= t->named_ns ? 0 : MIN(others_milli, t->demand_milli);
	}
	processors = (unsigned)((p->self.cpus_milli - MIN(p->self.cpus_milli, others_milli)) / 1000);
	return named + unnamed - MIN(unnamed, processors);
}

/* Returns the least loaded host if one more task here would be better off there, or nullptr. */
static const struct hot *likely_host(struct policy *p, uint64_t load_milli)
{
	struct placement ask = {.others_milli = MAX(load_milli, p->self.cpus_milli), .may_stay = true};
	uint32_t slot = p->self.state & (POLICY_STAY | POLICY_LEAVING) ? NONE : place_choose(p, &ask, &(uint32_t){0});

	return slot == NONE ? nullptr : &p->hot[slot];
}

uint64_t launch_plan(struct policy *p, uint64_t polling_ns, struct policy_actions *ret)
{
	uint64_t load_milli = staying_load(p), pause_ns = UINT64_MAX, urgent_ns = UINT64_MAX;
	const struct hot *host = p->plan.demand_milli || p->plan.tasks.count > p->plan.away ? likely_host(p, load_milli)
											    : nullptr;
	bool is_promising = false;

	if (load_milli < p->self.cpus_milli + (uint64_t)COMPUTES_MILLI || load_milli < 1000 + COMPUTES_MILLI)
		p->plan.crowded_ns = 0;
	else if (!p->plan.crowded_ns)
		p->plan.crowded_ns = p->now;
	if (host)
		place_tasks(p, host, ret);
	FOR_EACH_TASK (p, t) {
		struct job *j = task_job(p, t);
		bool has_program = !(t->last.flags & POLICY_TASK_BEFORE_EXEC);
		uint64_t own_ns = UINT64_MAX;

		if (!j || !task_is_home(t) || t->is_paused)
			continue;
		if (!has_program && p->now - t->program_ns > EXEC_NS)
			t->named_ns = 0;
		if (ledger_drives_out(p, j)) {
			own_ns = MIN(MAX((p->now - t->program_ns) / 64, POLL_LEAST_NS), 5 * POLL_LEAST_NS);
			urgent_ns = MIN(urgent_ns, own_ns);
			if (has_program && must_leave(p, t, j))
				send_to_reservation(p, t, j, ret);
		} else if (t->named_ns) {
			urgent_ns = MIN(urgent_ns, own_ns = move_price_us(p) * 1000 / 2);
			if (has_program)
				send_to_named_node(p, t, ret);
		} else if (host) {
			t->is_to_be_counted = may_leave_soon(p, t);
			own_ns = pause_for_speed(p, t, j);
		}
		t->is_to_be_polled |= own_ns != UINT64_MAX;
		is_promising |= own_ns != UINT64_MAX && polling_may_pay(p, j);
		pause_ns = MIN(pause_ns, own_ns);
	}
	p->plan.about_to_leave = count_departures(p, host);
	if (pause_ns == UINT64_MAX)
		return 0;
	pause_ns = MAX(pause_ns, MIN(polling_ns, 1000 * MS) * (100'000 / POLLING_PERCENT) *
				     (is_promising ? 1 : NO_GAIN_FACTOR) / p->self.cpus_milli);
	return MAX(MIN(pause_ns, MAX(urgent_ns, 4 * polling_ns)), POLL_LEAST_NS);
}

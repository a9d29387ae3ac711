/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One round of decisions about this home's jobs, in the order of their urgency, and the time of the next round.
 * Promise: while nothing waits, grows or could gain from a move, the rounds of each second are the only ones. Must not:
 * hold a rule about a single job or task.
 */
#include "internal.h"

constexpr uint64_t QUEUE_LEAST_NS = 20 * MS; /* between two rounds while jobs wait or grow, */
constexpr uint64_t QUEUE_MOST_NS = 250 * MS; /* or a sixteenth of the time since the last start, up to this */
constexpr uint64_t SOON_NS = 1 * MS; /* A burst of events gets one round for each such time, */
constexpr uint64_t SOON_NS_PER_JOB = 10'000; /* and this time for each job that a round has to consider. */

void plan_soon(struct policy *p)
{
	struct planner *plan = &p->plan;
	uint64_t ns = MAX(p->now, plan->planned_ns + SOON_NS + plan->jobs.count * SOON_NS_PER_JOB);

	plan->deadline_ns = plan->deadline_ns ? MIN(plan->deadline_ns, ns) : ns;
}

uint64_t policy_plan_deadline(const struct policy *p)
{
	return p->plan.deadline_ns;
}

int64_t policy_next_sample(const struct policy *p, unsigned *cursor, bool *ret_count_calls)
{
	while (*cursor < p->plan.tasks.high) {
		const struct task *t = &p->plan.task[(*cursor)++];

		*ret_count_calls = t->used && task_count_is_due(p, t, MAX(p->now, p->plan.deadline_ns));
		if (t->used && task_is_home(t) && (t->is_to_be_polled || t->seen_ns >= p->plan.planned_ns))
			return t->last.pid;
	}
	return 0;
}

/* The daemon repeats the order to pause for as long as it stands. */
static void pause_or_resume(struct policy *p, struct task *t, const struct job *j, struct policy_actions *ret)
{
	bool is_wanted = j && j->is_paused && task_is_home(t);
	struct policy_action *a = is_wanted != t->is_paused ? action_add(ret, POLICY_DO_PAUSE) : nullptr;

	if (a) {
		a->job.pid = t->last.pid;
		a->job.value = t->is_paused = is_wanted;
	} else if (is_wanted != t->is_paused) {
		plan_soon(p);
	}
}

static void expire_orders(struct policy *p)
{
	FOR_EACH_TASK (p, t) {
		t->is_to_be_polled = t->is_to_be_counted = false;
		if (t->order && !(t->last.flags & POLICY_TASK_LEAVING) &&
		    p->now >= t->order_ns + p->par.move_timeout_ms * MS)
			t->order = 0;
	}
}

void plan(struct policy *p, uint64_t polling_ns, struct policy_actions *ret)
{
	struct planner *plan = &p->plan;
	uint32_t waiting = plan->waiting;
	uint64_t pause_ns, queue_ns;
	bool has_lender = false;

	plan->deadline_ns = 0;
	plan->planned_ns = p->now;
	launch_note_load(p);
	expire_orders(p);
	jobs_tally(p);
	ledger_build(p);
	ledger_follow_jobs(p, ret);
	pause_ns = launch_plan(p, polling_ns, ret);
	if (plan->waiting != waiting) { /* A job has gone back into the queue. */
		jobs_tally(p);
		ledger_build(p);
	}
	queue_admit(p, true, ret);
	FOR_EACH_TASK (p, t) {
		const struct job *j = task_job(p, t);

		pause_or_resume(p, t, j, ret);
		t->is_to_be_polled |= j && (j->state == JOB_GROWING || j->is_paused || j->lent_at_bytes);
		has_lender |= j && j->lent_at_bytes;
	}
	relief_plan(p, ret);
	queue_admit(p, false, ret);
	recalls_plan(p, ret);
	stays_plan(p, ret);
	exchange_plan(p, ret);
	checkpoints_plan(p, ret);
	load_publish(p);

	queue_ns = MIN(MAX((p->now - plan->started_ns) / 16, QUEUE_LEAST_NS), QUEUE_MOST_NS);
	if (plan->waiting || plan->has_growing_job || has_lender)
		pause_ns = pause_ns ? MIN(pause_ns, queue_ns) : queue_ns;
	if (pause_ns && (!plan->deadline_ns || p->now + pause_ns < plan->deadline_ns))
		plan->deadline_ns = p->now + pause_ns;
}

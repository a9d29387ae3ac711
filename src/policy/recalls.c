/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Calls tasks home for other reasons than speed: their control group is over its limit, or `godwit auto` lets them go.
 * Promise: a limit on a job's memory takes effect wherever its tasks run, because the kernel enforces it at home. Must
 * not: let go of a task that is away, since its host could then no longer be rid of it.
 */
#include <errno.h>
#include "internal.h"

constexpr uint64_t OVER_LIMIT_NS = 600'000 * MS; /* A task that has outgrown its group stays at home for so long. */
constexpr uint64_t RESTS_NS = 60'000 * MS; /* An adopted task rests if it has used less than RESTS_US in this time. */
constexpr uint64_t RESTS_US = 3'000'000;

static bool may_be_called_home(const struct policy *p, const struct task *t)
{
	return t->last.host[0] && !t->order && !(t->last.flags & POLICY_TASK_LEAVING) && p->now >= t->recall_ns;
}

int recalls_note_group(struct policy *p, const struct policy_group *g, struct policy_actions *ret)
{
	struct task *t = task_find(p, g->pid);

	if (!t)
		return -ENOENT;
	if (g->away_bytes <= g->room || !may_be_called_home(p, t) || !task_order(p, t, NONE, POLICY_LIMIT, ret))
		return 0;
	t->not_before_ns = p->now + OVER_LIMIT_NS;
	t->recall_ns = p->now + p->par.backoff_ms * MS;
	return 0;
}

static void track_activity(const struct policy *p, struct task *t)
{
	if (!(t->last.flags & POLICY_TASK_ADOPTED)) {
		t->busy_ns = 0;
	} else if (!t->busy_ns || t->last.cpu_us >= t->busy_us + RESTS_US) {
		t->busy_ns = p->now;
		t->busy_us = t->last.cpu_us;
	}
}

static bool is_to_be_let_go(const struct policy *p, const struct task *t)
{
	bool rests = p->now > t->busy_ns + RESTS_NS;

	return t->last.flags & POLICY_TASK_ADOPTED && (rests || t->last.flags & POLICY_TASK_UNWANTED);
}

void recalls_plan(struct policy *p, struct policy_actions *ret)
{
	FOR_EACH_TASK (p, t) {
		bool is_moving = t->order || t->last.flags & POLICY_TASK_LEAVING;
		struct policy_action *a;

		track_activity(p, t);
		if (!is_to_be_let_go(p, t) || is_moving)
			continue;
		if (task_is_home(t) && (a = action_add(ret, POLICY_DO_RELEASE))) {
			a->job.pid = t->last.pid;
			t->last.flags &= ~(uint32_t)POLICY_TASK_ADOPTED;
		} else if (may_be_called_home(p, t) && !(t->last.treat & POLICY_PROC_PINNED) &&
			   task_order(p, t, NONE, POLICY_LET_GO, ret)) {
			t->recall_ns = p->now + RESTS_NS;
		}
	}
}

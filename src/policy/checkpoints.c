/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Gives checkpoints their turns on home's network port. A guest is stopped while its image travels, so two at once
 * would each stop for twice as long. Promise: the checkpoint that has been due for longest goes first, and none waits
 * for ever. Must not: decide how often a guest can afford one; its shepherd keeps that account, also while there is no
 * daemon.
 */
#include <errno.h>
#include "internal.h"

constexpr uint64_t YIELDS_NS = 10'000 * MS; /* For so long a checkpoint lets moves go first. */
constexpr uint64_t SHARED_US = 20'000; /* Checkpoints travel together while they need no longer than this. */
constexpr unsigned OVERDUE_FACTOR = 4; /* A turn ends after so many times its expected length, and a second. */

int checkpoints_note(struct policy *p, int64_t pid, bool is_wanted)
{
	struct task *t = task_find(p, pid);

	if (!t)
		return -ENOENT;
	if (!is_wanted || !t->checkpoint_wanted_ns)
		t->checkpoint_wanted_ns = is_wanted ? p->now : 0;
	t->checkpoint_granted_ns = 0;
	plan_soon(p);
	return 0;
}

static uint64_t turn_us(const struct policy *p, const struct task *t)
{
	return travel_us(p, t->host == NONE ? nullptr : &p->hot[t->host], t->last.rss);
}

void checkpoints_plan(struct policy *p, struct policy_actions *ret)
{
	struct task *first = nullptr;
	struct policy_action *a;
	uint64_t busy_us = 0;
	bool moves_go_first;

	FOR_EACH_TASK (p, t) {
		uint64_t granted_ns = t->checkpoint_granted_ns;

		if (granted_ns && p->now < granted_ns + 1000 * MS + OVERDUE_FACTOR * 1000 * turn_us(p, t))
			busy_us += turn_us(p, t);
		if (t->checkpoint_wanted_ns && t->last.host[0] &&
		    (!first || t->checkpoint_wanted_ns < first->checkpoint_wanted_ns))
			first = t;
	}
	if (!first)
		return;
	moves_go_first = (p->n_moves || p->mem_held) && p->now < first->checkpoint_wanted_ns + YIELDS_NS;
	a = busy_us > SHARED_US || moves_go_first ? nullptr : action_add(ret, POLICY_DO_CHECKPOINT);
	if (!a)
		return;
	a->job.pid = first->last.pid;
	first->checkpoint_wanted_ns = 0;
	first->checkpoint_granted_ns = p->now;
	plan_soon(p);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See rounds.h. Must not: poll a process that the planner has not named, except to see whether a job has ended. */
#include "rounds.h"

#include <sys/param.h>
#include "node/cluster/peers.h"
#include "node/core/node.h"
#include "node/process/processes.h"
#include "start_queue.h"
#include "node/core/planner.h"

static bool has_missing_nodes(const struct node *n)
{
	struct policy_node_view v;

	for (const struct peer *p = n->peers; p; p = p->next)
		if (!p->left && (!policy_node_find(n->policy, p->name, &v) || !v.node->mem_total))
			return true;
	return false;
}

void rounds_plan(struct node *n, uint64_t polling_ns)
{
	struct policy_event ev = {.type = POLICY_EV_PLAN, .plan = {polling_ns, has_missing_nodes(n)}};

	measure_memory(n);
	ev.now_ns = clock_mono_ns();
	(void)policy_event(n, &ev, nullptr);
}

/* The planner hears what the polls have cost, together with its own last round. */
static void on_round(void *arg)
{
	static uint64_t planning_ns;
	uint64_t round_ns = clock_mono_ns(), before_ns = clock_cpu_ns(), polling_ns;
	struct node *n = arg;
	bool count_calls;
	int64_t pid;

	n->round = nullptr;
	for (unsigned cursor = 0; (pid = policy_next_sample(n->policy, &cursor, &count_calls));) {
		struct tracked *t = tracked_find(n, (pid_t)pid);

		if (t)
			measure_poll(t, count_calls, round_ns);
	}
	polling_ns = clock_cpu_ns() - before_ns;
	if (start_queue_has_jobs(n))
		measure_ends(n);
	before_ns = clock_cpu_ns();
	rounds_plan(n, polling_ns + MIN(planning_ns, 2 * polling_ns));
	planning_ns = clock_cpu_ns() - before_ns;
}

/* Without memory for a timer, the round of each second remains. */
void rounds_schedule(struct node *n)
{
	uint64_t deadline_ns = n->policy ? policy_plan_deadline(n->policy) : 0;

	if (!deadline_ns)
		loop_remove(take_ptr(n->round));
	else if (n->round)
		loop_set_deadline(n->round, deadline_ns);
	else
		n->round = loop_add_timer(n->loop, deadline_ns, on_round, n);
}

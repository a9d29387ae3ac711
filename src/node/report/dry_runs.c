/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See dry_runs.h. Only a shepherd can tell whether a process is confined, and the balancer asks one only when it has
 * found a better node. Without a dry run, a busy cluster would blame the loads for a process that can never leave.
 * Promise: at most BATCH dry runs start in a second, and none while no user watches. Must not: stop or move a process.
 */
#include "dry_runs.h"

#include "node/core/launcher.h"
#include "node/move/move.h"
#include "node/core/node.h"
#include "node/process/processes.h"
#include "explain.h"

#define BATCH 8
#define WAIT_NS (700 * NSEC_PER_MSEC) /* A batch is awaited for so long. */
#define CONFINED_NS (8 * NSEC_PER_SEC) /* This interval is shorter than tracked_confined() shows a reason. */
#define FREE_NS (30 * NSEC_PER_SEC)

static uint64_t batch_ns; /* The last batch started then. */

struct batch {
	uid_t uid;
	bool all;
	uint64_t now;
	struct tracked *due[BATCH]; /* These processes were checked longest ago. */
	unsigned n;
};

static void on_dry_run_done(struct node *n, void *arg, const struct move_result *r)
{
	struct tracked *t = tracked_find(n, (pid_t)(intptr_t)arg);

	if (t && !r->err.code && !json_array_size(r->refusals))
		tracked_note_confined(t, 0);
}

bool dry_run_is_under_way(const struct tracked *t)
{
	return t && t->move && t->move->fn == on_dry_run_done;
}

static void add_due(struct node *n, struct tracked *t, void *arg)
{
	struct batch *b = arg;
	unsigned newest = 0;
	bool is_watched = b->all || t->ruid == b->uid;
	bool is_left_alone = !t->host[0] && !t->move && !t->shepherd && !t->confined;
	bool is_fresh = t->seen_ns && b->now < t->seen_ns + (t->seen_confined ? CONFINED_NS : FREE_NS);

	if (!is_watched || !is_left_alone || is_fresh || !explain_by_loads(n, t))
		return;
	if (b->n < BATCH) {
		b->due[b->n++] = t;
		return;
	}
	for (unsigned i = 1; i < BATCH; i++)
		if (b->due[i]->seen_ns > b->due[newest]->seen_ns)
			newest = i;
	if (t->seen_ns < b->due[newest]->seen_ns)
		b->due[newest] = t;
}

bool dry_runs_start(struct node *n, uid_t uid, bool all)
{
	struct batch b = {.uid = uid, .all = all, .now = clock_mono_ns()};

	if (b.now > batch_ns + NSEC_PER_SEC && launcher_there(n))
		tracked_each(n, add_due, &b);
	for (unsigned i = 0; i < b.n; i++) {
		struct tracked *t = b.due[i];

		batch_ns = b.now;
		/* A dry run that fails is not repeated at once either. */
		tracked_note_confined(t, tracked_confined(t));
		(void)move_start(n, t, n->name, true, MOVE_BY_HAND, on_dry_run_done, (void *)(intptr_t)t->pid, nullptr);
	}
	for (const struct move *m = n->moves; m && b.now < batch_ns + WAIT_NS; m = m->next)
		if (m->fn == on_dry_run_done)
			return true;
	return false;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * When `godwit run` may execute its program.
 * Promise: while max_moves leave already, who would be better off elsewhere waits for its turn: if it ran meanwhile it
 * would take the CPU time that those need to get away. It waits for a minute at most. Must not: make anybody wait who
 * is as well off here.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "node/core/json.h"
#include "node/move/moves.h"
#include "node/core/node.h"
#include "node/cluster/peers.h"
#include "placement.h"
#include "node/process/processes.h"
#include "start_queue.h"

#define TURN_EVERY_NS (20 * NSEC_PER_MSEC)
#define TURN_ANSWER_NS (2 * NSEC_PER_SEC) /* then it asks again, and need not trust a silent daemon for long */
#define TURN_MAX_NS (60 * NSEC_PER_SEC)

struct turn {
	struct turn *next;
	struct request *req;
	struct tracked *t; /* outlives us, see start_queue_forget() */
	uint64_t asked_ns;
	char wish[NODE_NAME_MAX + 1];
};

/* What is known already is said at once: the program may be short, or have no terminal. The move is tried all the same.
 */
static json_t *turn_warning(const struct node *n, const struct turn *q)
{
	const struct peer *p = q->wish[0] ? peer_find(n, q->wish) : NULL;

	return p && reach_none(p) ? json_sprintf("%s cannot be reached (see godwit nodes)", p->name) : NULL;
}

/* Answers, and takes it off the list. again: its turn has not come yet. */
static void turn_end(struct node *n, struct turn *q, bool again)
{
	struct tracked *t = q->t;
	struct request *req = q->req;
	json_t *warning = turn_warning(n, q);
	struct turn **p;

	for (p = &n->turns; *p != q; p = &(*p)->next)
		;
	*p = q->next;
	req->gone = NULL;
	if (!again) {
		t->turn_ns = 0;
		placement_begin(t, q->wish, warning != NULL);
	}
	req_reply(req, json_pack("{s:i, s:s, s:b, s:I, s:o*}", "pid", t->pid, "node", q->wish[0] ? q->wish : n->name,
				 "again", again, "mark", (json_int_t)family_mark_of(t), "warning", warning));
	free(q);
}

static void count_begun(struct node *n, struct tracked *t, void *arg)
{
	*(unsigned *)arg += placement_is_due(t);
}

/* Answers one that need not wait any more, or has waited for as long as an answer may take. False: there is none. Its
 * program begins then, so that the next one may have to wait. */
static bool turns_answer(struct node *n)
{
	uint64_t now = clock_mono_ns();
	unsigned begun = 0;
	bool full, crowded;
	struct turn *q;

	tracked_each(n, count_begun, &begun);
	full = moves_leaving(n) + begun >= policy_params(n->policy)->max_moves;
	crowded = full && policy_better_elsewhere(n->policy, (begun + 1) * 1000, 1000, NODE_BEGUN_BYTES);
	for (q = n->turns; q; q = q->next) {
		bool waits = q->wish[0] && now < q->t->turn_ns + TURN_MAX_NS &&
			     (strcmp(q->wish, "best") ? full : crowded);

		if (waits && now < q->asked_ns + TURN_ANSWER_NS)
			continue;
		turn_end(n, q, waits);
		return true;
	}
	return false;
}

static void turns_next(void *arg)
{
	struct node *n = arg;

	loop_remove(take_ptr(n->turns_timer));
	while (turns_answer(n))
		;
	if (n->turns && !n->turns_timer)
		n->turns_timer = loop_add_timer(n->loop, clock_mono_ns() + TURN_EVERY_NS, turns_next, n);
}

static void client_gone(struct request *req, void *arg)
{
	struct turn *q = arg;

	q->wish[0] = '\0';
	turn_end(q->t->node, q, false);
}

void start_queue_ask(struct request *req, struct tracked *t, const char *wish)
{
	struct node *n = t->node;
	struct turn *q = calloc(1, sizeof(*q)), **p;

	if (!q) {
		req_refuse(req, REASON_INTERNAL, "out of memory");
		return;
	}
	start_queue_forget(t);
	placement_forget(t);
	*q = (struct turn){.req = req, .t = t, .asked_ns = clock_mono_ns()};
	(void)snprintf(q->wish, sizeof(q->wish), "%s", wish);
	if (!t->turn_ns)
		t->turn_ns = q->asked_ns;
	for (p = &n->turns; *p && (*p)->t->turn_ns <= t->turn_ns; p = &(*p)->next)
		;
	q->next = *p;
	*p = q;
	req->gone = client_gone;
	req->gone_arg = q;
	turns_next(n);
}

void start_queue_forget(struct tracked *t)
{
	struct turn *q, *next;

	for (q = t->node->turns; q; q = next) {
		next = q->next;
		if (q->t == t)
			turn_end(t->node, q, true);
	}
}

void start_queue_free(struct node *n)
{
	loop_remove(take_ptr(n->turns_timer));
	while (n->turns) {
		n->turns->wish[0] = '\0';
		turn_end(n, n->turns, false);
	}
}

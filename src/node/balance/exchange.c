/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Only home knows both its processes that are away and those that could go instead, so it asks the policy for each that
 * streams (policy/exchange.c), and makes the two moves.
 * Promise: the stand-in goes first, so nothing changes if it cannot. Must not: bring home a process that its user, its
 * data or a shortage of memory has sent away.
 */
#include "exchange.h"

#include "node/move/helpers.h"
#include "node/move/moves.h"
#include "node/core/node.h"
#include "policy.h"
#include "node/process/processes.h"

static bool may_come_home(const struct tracked *t)
{
	return t->host[0] && t->shepherd && t->balanced && t->treat == TREAT_AUTO && !t->move &&
	       clock_mono_ns() >= t->not_before_ns;
}

static void came_home(struct node *n, void *arg, const struct move_result *r)
{
	policy_note_result(tracked_find(n, (pid_t)(intptr_t)arg), r);
}

static void stand_in_left(struct node *n, void *arg, const struct move_result *r)
{
	struct tracked *t = tracked_find(n, (pid_t)(intptr_t)arg);
	struct move_result back = {0};

	if (!t || !t->stand_in)
		return;
	policy_note_result(tracked_find(n, t->stand_in), r);
	t->stand_in = 0;
	if (!r->err.code && may_come_home(t) && !move_start(n, t, "", false, MOVE_STREAMS, came_home, arg, &back.err))
		policy_note_result(t, &back);
}

static void weigh(struct node *n, struct tracked *t, void *arg)
{
	struct move_result r = {0};
	struct policy_away a;
	struct tracked *other;
	struct policy_id id;

	if (!may_come_home(t) || t->stand_in || !t->shepherd->stay.seconds ||
	    !policy_streams(policy_params(n->policy), t->bytes_per_s))
		return;
	a = (struct policy_away){.host = t->host,
				 .bytes_per_s = t->bytes_per_s,
				 .expected_us = tracked_expected_us(t),
				 .rss = t->shepherd->rss,
				 .cpu_milli = t->shepherd->cpu_milli};
	other = policy_stand_in(n->policy, &a, &id) ? tracked_find(n, (pid_t)id.pid) : NULL;
	if (!other || other->move || other->host[0])
		return;
	if (move_start(n, other, t->host, false, MOVE_STAND_IN, stand_in_left, (void *)(intptr_t)t->pid, &r.err))
		t->stand_in = other->pid;
	else
		policy_note_result(other, &r);
}

void exchange_second(struct node *n)
{
	if (n->policy)
		tracked_each(n, weigh, NULL);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the policy has to know of a move.
 * Promise: it hears of the end of each move of whose beginning it has heard, once. Must not: end the move.
 */
#include <errno.h>
#include <stdio.h>
#include "node/process/helpers.h"
#include "move.h"
#include "node/core/node.h"
#include "node/core/planner.h"
#include "homecoming.h"
#include "node/process/processes.h"

/* A process that comes home is expected here, as any guest that was admitted; one that is sent away by hand
 * is expected there. What the policy itself has ordered, it knows. Several hosts may have counted on the same
 * free memory of home, which is an error for those that come too late. */
int move_count_begin(struct move *m, struct err *e)
{
	struct policy_event ev = {.now_ns = clock_mono_ns()};
	struct policy_verdict v = {0};

	if (m->dry_run || m->disk || (m->cause != MOVE_BY_HAND && !m->home))
		return 0;
	if (m->home) {
		ev.type = POLICY_EV_GUEST_OFFER;
		ev.offer.mig = m->mig;
		(void)snprintf(ev.offer.from, sizeof(ev.offer.from), "%s", m->from);
		/* homecoming_reserve() has the memory of the other returns counted. */
		ev.offer.bytes = homecoming_judges(m->t, m->cause) ? 0 : measure_size_now(m->t);
		ev.offer.job = m->pid;
		ev.offer.features_ok = ev.offer.returning = true;
		ev.offer.automatic = m->cause == MOVE_BALANCE || m->cause == MOVE_STREAMS;
	} else {
		ev.type = POLICY_EV_MOVE_STARTED;
		policy_process_id(m->node, m->t, &ev.move.id);
		(void)snprintf(ev.move.to, sizeof(ev.move.to), "%s", m->to);
	}
	m->counted = policy_event(m->node, &ev, &v) == 0;
	if (v.why != POLICY_WHY_NODE_MEMORY)
		return 0;
	m->counted = false;
	return err_reason(e, policy_reason_number(v.why), -EBUSY, "%s has %lld MiB to spare, and it needs %lld MiB",
			  m->to, (long long)v.value, (long long)v.threshold);
}

void move_count_end(struct move *m, bool ok, bool target_fault, unsigned reason)
{
	struct policy_event ev = {.type = POLICY_EV_GUEST_DONE, .now_ns = clock_mono_ns(), .guest = {m->mig, ok}};
	struct policy_move done = {.id = {.pid = m->pid, .start_time = m->start_time},
				   .ok = ok,
				   .target_fault = target_fault,
				   .reason = reason};

	if (!m->counted)
		return;
	m->counted = false;
	(void)snprintf(done.to, sizeof(done.to), "%s", m->to);
	if (m->home)
		(void)policy_event(m->node, &ev, nullptr);
	else
		policy_move_done(m->node, &done);
}

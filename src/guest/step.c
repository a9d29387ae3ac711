/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handlers only note in struct agent what they find. When a handler has returned, agent_step() acts on that.
 * Promise: after each event, all work that is due is done in this order, and none of it inside a handler:
 *
 *   STEP_YOUNG  A young process is stopped, and gets its agent.
 *   STEP_STOPS  A handler has stopped a thread.
 *   STEP_IMAGE  Home waits for the image, and all threads are stopped.
 *   STEP_EVICT  godwitd evicts the guest. The order may have arrived during a move that has failed.
 *   STEP_CLONE  A thread, process or mapping that was queued behind another may be created.
 *   STEP_WAIT   A thread may have stopped while the agent waited for another.
 *   STEP_LOANS  Calls that wait for a loan or its content may continue.
 *   STEP_MAPS   Home is to learn which files the guest has unmapped.
 *   STEP_HOLD   The machine is about to suspend.
 *   STEP_LATER  A message arrived during a wait for a page.
 *   STEP_READ   The next message is already buffered. A stream of messages pauses for other events.
 *
 * Must not: wait for an event, except for that suspend.
 */
#include "step.h"
#include "dispatch.h"
#include "messages.h"
#include "orders.h"
#include "guest/core/threads.h"
#include "guest/loan/loans.h"
#include "guest/memory/unmapped.h"
#include "guest/move/leave.h"
#include "guest/task/clone.h"
#include "guest/task/preexec.h"
#include "guest/task/stops.h"
#include "guest/task/suspend.h"

/* While the deputy has a thread's call, the stop only follows the answer, as a killable wait cannot be interrupted. */
static bool is_ready_for_image(const struct guest_thread *g)
{
	bool cloning = g->phase == THREAD_CLONE_QUEUED || g->phase == THREAD_CLONING;
	bool awaits_home = g->call.phase == CALL_AT_HOME || g->phase == THREAD_REMOTE_ACCESS;

	return g->t.stop != TRACEE_RUNNING && !cloning && !awaits_home && g->phase != THREAD_EXITING;
}

static bool all_stopped(const struct agent *a)
{
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		if (!is_ready_for_image(a->guest.threads[i]))
			return false;
	}
	return true;
}

enum agent_next agent_next(const struct agent *a)
{
	if (young_find_stopped(a))
		return STEP_YOUNG;
	if (a->stops)
		return STEP_STOPS;
	if (a->freeze && all_stopped(a))
		return STEP_IMAGE;
	if (a->evicted && a->state == AGENT_RUNNING && !a->freeze)
		return STEP_EVICT;
	if (a->clone_due)
		return STEP_CLONE;
	if (tracee_news_missed())
		return STEP_WAIT;
	if (a->loans_due)
		return STEP_LOANS;
	if (unmapped_is_due())
		return STEP_MAPS;
	if (a->hold_due && !a->guest.young)
		return STEP_HOLD;
	if (a->later.len)
		return STEP_LATER;
	if (a->link && link_pending(a->link) && !loop_turn_is_over(a->loop))
		return STEP_READ;
	return STEP_NOTHING;
}

void agent_step(void *arg)
{
	struct agent *a = arg;
	enum agent_next next;

	while ((next = agent_next(a)) != STEP_NOTHING) {
		switch (next) {
		case STEP_YOUNG:
			if (preexec_hand_on(young_find_stopped(a)) < 0)
				agent_end(a, 1, "a process that the guest has made cannot be given an agent");
			break;
		case STEP_STOPS:
			agent_take_stops(a);
			break;
		case STEP_IMAGE:
			agent_give_image(a);
			break;
		case STEP_EVICT:
			if (orders_evict(a) < 0)
				agent_end(a, 1, "the link failed");
			break;
		case STEP_CLONE:
			a->clone_due = false;
			if (threads_next_clone(a) < 0)
				agent_end(a, 1, "a thread or process could not be made");
			dispatch_deferred(a);
			break;
		case STEP_WAIT:
			if (tracee_any_news())
				agent_on_stop(a);
			break;
		case STEP_LOANS:
			if (loans_go_on(a) < 0)
				agent_end(a, 1, "a file cannot be given back");
			dispatch_waiting(a);
			break;
		case STEP_MAPS:
			if (unmapped_tell(a) < 0)
				agent_end(a, 1, "out of memory");
			break;
		case STEP_HOLD:
			a->hold_due = false;
			suspend_look(a);
			break;
		case STEP_LATER:
			agent_read_later(a);
			break;
		default:
			agent_read(a);
			break;
		}
	}
	if (a->link && link_pending(a->link))
		loop_come_back(a->loop);
}

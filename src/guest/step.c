/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What is done next. Handlers note what they find in struct agent; when one has returned, agent_step() acts.
 * Promise: after each event of the loop all that is due is done, in this order, and nothing of it inside of a handler:
 *
 *   STEP_YOUNG  a young process stands, and gets its agent
 *   STEP_STOPS  a handler has brought a thread to a stop
 *   STEP_IMAGE  home waits for the image, and all threads stand
 *   STEP_EVICT  godwitd wants the guest gone; it may have said so during a move that has failed
 *   STEP_BIRTH  a thread, a process or a mapping may be made that had to wait for another
 *   STEP_NEWS   a thread may have stopped while another was waited for
 *   STEP_LOANS  who waits for a loan or its content may go on
 *   STEP_MAPS   home is to hear which files the guest has unmapped
 *   STEP_HOLD   the machine is about to sleep
 *   STEP_LATER  a message came while a page was waited for
 *   STEP_READ   the next message has left the socket already; a stream of them pauses for other events
 *
 * Must not: wait for an event, but for that sleep.
 */
#include "step.h"
#include "dispatch.h"
#include "guest/loan/loans.h"
#include "guest/task/suspend.h"
#include "guest/move/leave.h"
#include "guest/core/link.h"
#include "messages.h"
#include "orders.h"
#include "guest/core/threads.h"
#include "guest/task/fork_lock.h"
#include "guest/task/preexec.h"
#include "guest/task/stops.h"
#include "guest/memory/unmapped.h"

/* While a deputy has a call, the stop follows the answer: a killable wait cannot be interrupted. */
static bool all_stand(const struct agent *a)
{
	for (size_t i = 0; i < a->threads_n; i++) {
		const struct guest_thread *g = a->threads[i];

		if (g->t.stop == TRACEE_RUNNING || g->call.phase == CALL_AT_HOME || g->phase == THREAD_DUE ||
		    g->phase == THREAD_MAKES || g->phase == THREAD_LEAVES || g->phase == THREAD_ACCESSES)
			return false;
	}
	return true;
}

enum agent_next agent_next(const struct agent *a)
{
	if (preexec_standing(a))
		return STEP_YOUNG;
	if (a->stops)
		return STEP_STOPS;
	if (a->freeze && all_stand(a))
		return STEP_IMAGE;
	if (a->evicted && a->state == AGENT_RUNNING && !a->freeze)
		return STEP_EVICT;
	if (a->births)
		return STEP_BIRTH;
	if (tracee_news_missed())
		return STEP_NEWS;
	if (a->loans_news)
		return STEP_LOANS;
	if (unmapped_is_due())
		return STEP_MAPS;
	if (a->hold_due && !a->young)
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
			if (preexec_hand_on(preexec_standing(a)) < 0)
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
		case STEP_BIRTH:
			a->births = false;
			if (threads_next_birth(a) < 0)
				agent_end(a, 1, "a thread or process could not be made");
			fork_lock_go_on(a);
			break;
		case STEP_NEWS:
			if (tracee_any_news())
				agent_on_stop(a);
			break;
		case STEP_LOANS:
			if (loans_go_on(a) < 0)
				agent_end(a, 1, "a file cannot be given back");
			agent_take_waiting(a);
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

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A young process is a child that the guest has forked on this host, and that has no agent of its own yet.
 * This file has its state, and the request for an agent, which any layer may have to make. task/preexec.c has the rest.
 */
#ifndef GODWIT_GUEST_YOUNG_H
#define GODWIT_GUEST_YOUNG_H

#include "threads.h"

enum young_phase {
	YOUNG_LIVES,
	YOUNG_GROWS, /* Home has been told that the process needs helpers of its own. */
	YOUNG_GROWN, /* Home has done its part. */
	YOUNG_STOPPED, /* The process is stopped, and its agent is forked next. */
	YOUNG_WAITS, /* The process is stopped, but godwitd is away, and could not be told about a new agent. */
	YOUNG_ENDS, /* The process has exited at home, or runs a new program there. */
	YOUNG_PHASE__MAX
};

struct guest_young {
	struct guest_young *next;
	struct guest_process proc; /* The process has one thread, and is served by its maker's agent. */
	struct image_maps maps; /* proc.maps points here. */
	struct guest_thread *lender; /* After vfork(), this thread waits until the child releases the memory. */
	struct guest_fork fork;
	unsigned calls, calls_seen, periods; /* on_age() in task/preexec.c uses these counters. */
	struct loop_watch *timer, *faults; /* `faults` is set if the process has its own address space. */
	uint64_t mask; /* The process blocks these signals. For now, its deputy blocks all. */
	uint64_t owed; /* Bit N-1 is set if home does not know the action of signal N yet. */
	uint64_t action_change; /* During rt_sigaction(2), this is action_last_change() from before the call. */
	bool asks_more; /* The agent has asked for the old action, although the process has not. */
	unsigned writes; /* The process has attempted this many writes. */
	uint64_t held; /* The call with this id waits until the process has an agent. It is 0 without such a call. */
	uint64_t daemon_ns; /* YOUNG_WAITS lasts until then at most. This is 0 before the first such wait. */
	enum young_phase phase;
};

static inline struct guest_thread *young_thread(const struct guest_young *y)
{
	return y->proc.threads[0];
}

/* Returns a process that is stopped for its agent to be forked, or null. */
static inline struct guest_young *young_find_stopped(const struct agent *a)
{
	struct guest_young *y = a->guest.young;

	while (y && y->phase != YOUNG_STOPPED)
		y = y->next;
	return y;
}

/* These functions find a process by its pid in the agent's namespace, or by its pid at home. They may return null. */
struct guest_young *young_find(struct agent *a, pid_t pid);
struct guest_young *young_of_home_pid(struct agent *a, int64_t pid);
/* Encodes YOUNG_MASK, which leaves with the next message that is sent. */
[[nodiscard]] int young_encode_mask(const struct guest_young *y);
/* Asks home to give the process its own helpers, unless that has been asked before. */
[[nodiscard]] int young_request_agent(struct guest_young *y);
/* Makes the same request, given only the process's common part. */
[[nodiscard]] int young_needs_agent(struct guest_process *proc);

#endif

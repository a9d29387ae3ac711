/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A process that the guest has made here, before it has an agent of its own. */
#ifndef GODWIT_GUEST_PREEXEC_H
#define GODWIT_GUEST_PREEXEC_H

#include "fork.h"

enum young_phase {
	YOUNG_LIVES,
	YOUNG_GROWS, /* home was told that it needs helpers */
	YOUNG_GROWN, /* home has done its part */
	YOUNG_STANDS, /* for its agent to be forked, which is next */
	YOUNG_WAITS, /* the same, but godwitd is not there to hear of that agent */
	YOUNG_ENDS, /* home has its end, or its program */
	YOUNG_PHASE__MAX
};

struct guest_young {
	struct guest_young *next;
	struct agent *a; /* with its one thread; link, loop and listener are its maker's. Owned */
	struct guest_thread *lender; /* waits until it leaves their memory: vfork(); NULL */
	struct guest_fork fork;
	unsigned calls, calls_seen, looks; /* of on_age() */
	struct loop_watch *timer, *faults; /* faults: of its own memory */
	uint64_t mask; /* of blocked signals; for now home blocks all */
	uint64_t owed; /* signals whose actions home does not know yet: bit N-1 */
	uint64_t action_change; /* during rt_sigaction(2): action_last_change() before the call */
	bool asks_more; /* we have asked for the old action, and it has not */
	unsigned writes; /* that it has tried to make */
	uint64_t held; /* the call that waits until it has an agent; 0: none */
	uint64_t daemon_ns; /* until when it may be in YOUNG_WAITS; 0: it has not been */
	enum young_phase phase;
};

static inline struct guest_thread *preexec_thread(const struct guest_young *y)
{
	return y->a->threads[0];
}

/* The child stands at its birth. regs: with which it begins. */
int preexec_begin(struct guest_thread *g, const struct guest_fork *f, const struct tracee *child,
		  const struct regs *regs) _must_check_;
struct guest_young *preexec_find(struct agent *a, pid_t pid); /* as we see it */
void preexec_take_call(struct guest_young *y, const struct seccomp_notif *req);
int preexec_reply(struct agent *a, const struct wire_reply *m) _must_check_;
/* The one that stands for its agent; NULL: none. */
static inline struct guest_young *preexec_standing(const struct agent *a)
{
	struct guest_young *y = a->young;

	while (y && y->phase != YOUNG_STANDS)
		y = y->next;
	return y;
}
int preexec_hand_on(struct guest_young *y) _must_check_; /* forks that, and frees y */
void preexec_stops(struct agent *a); /* looks for those that have stopped or ended */
int preexec_wanted(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* YOUNG_WANTED */
int preexec_grown(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* YOUNG_GROWN */
int preexec_gone(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* YOUNG_GONE */
/* What its guest needs, only an agent of its own can do. */
int preexec_needs_agent(struct agent *a) _must_check_;
/* The maker is about to change what home has at an address. Those with a memory of their own, whose pages come from
 * there, are to get their agents. 1: there are such; 0: there is none. */
int preexec_make_way(struct agent *a) _must_check_;
/* A child of fork() has the guest's detours, but not its windows. So nobody looks for them from just before its birth;
 * and again when no young process has a memory of its own. */
void preexec_hide_windows(struct agent *a);
void preexec_show_windows(struct agent *a);
/* In the child's new agent, a copy of its maker's: what it knows better of its guest. */
void preexec_inherit(struct agent *a, struct guest_young *y);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest creates a process. */
#ifndef GODWIT_GUEST_FORK_H
#define GODWIT_GUEST_FORK_H

#include <setjmp.h>

#include "guest/core/young.h"

/* The agent of a child is a fork of its maker's agent. The new process fills in this struct and jumps to `start` in
 * main.c. Otherwise each generation of agents would run on top of the stack frames of all earlier ones. */
struct fork_handover {
	jmp_buf start;
	struct guest_fork fork;
	struct tracee child;
	struct regs regs; /* The child starts with these registers. */
	int daemon; /* The new agent owns this connection to godwitd. */
};

/* Serves fork(), vfork() and their like. Returns CALL_PASSES if the process has to make the call at home. */
int fork_begin(struct guest_thread *g, const struct seccomp_notif *req);
/* Releases the child's slot, as home has not created the child. */
void fork_not_made(struct guest_thread *g);
/* These functions handle FORKED and YOUNG. */
int fork_told(struct agent *a, const uint8_t *body, size_t n);
int fork_young(struct agent *a, const uint8_t *body, size_t n);
/* Home has created the process, and this makes the guest do the same. `g` may be gone afterwards. */
int fork_made(struct guest_thread *g, pid_t pid);
/* Notes that a young process has ended at home, which may not have been created here yet. */
void fork_cancel(struct agent *a, int64_t pid);
/* Forks an agent for the stopped young process. Returns 0 or -errno, and only in the old agent. */
int fork_give_agent(struct guest_young *y, const struct regs *regs);

#endif

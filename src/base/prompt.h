/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Being run soon after waking up, on a machine whose CPUs are all busy.
 * Promise: best effort; a kernel or a missing privilege that refuses costs only time. Must not: use real-time policies,
 * which could starve the machine's own users.
 *
 * Helpers have a high weight only for a move and for memory on its way. With it, two guests that only make calls
 * would leave 6 % of their home's processor to a program there; without, a third.
 */
#ifndef GODWIT_BASE_PROMPT_H
#define GODWIT_BASE_PROMPT_H

#include <sys/types.h>

/* In a daemon's run directory: by how much the threads of guests are to be nicer than their homes say. */
#define GUESTS_NICE_FILE "guests.nice"

struct prompt_saved {
	int nice; /* as before prompt_raise() */
	int raised;
};

/* Gives the task (0: the caller) a higher weight and a short slice, so that it preempts busy ones when it wakes up:
 * sched_setattr(2); slices of single tasks since Linux 6.12. Needs CAP_SYS_NICE. What the caller forks is
 * as others are. saved may be nullptr. */
void prompt_raise(pid_t pid, struct prompt_saved *saved);
/* The same for a caller that somebody may have started from a shell: the weight of that session stays. */
void prompt_raise_daemon(void);
/* Undoes prompt_raise(). */
void prompt_restore(pid_t pid, struct prompt_saved *saved);
/* For a helper that has raised itself and then serves calls for hours: while nothing is urgent it has the weight of
 * others, or it would take the CPU from the machine's own users; its slice stays short. *relaxed is false at first.
 * Costs nothing when nothing changes. */
void prompt_hurry(bool *relaxed, bool urgent);
/* Before a helper gives up root's user: /proc/self/autogroup stays root's, as the helper is not dumpable. */
void prompt_keep_session(void);
/* In a helper that another has forked, which has lost the short slice by that. It gets a session of its own. */
void prompt_forked(bool *relaxed);
/* The caller, and what it forks: for who only makes helpers, which must not wait for their first time slice. */
void prompt_raise_heirs(void);

#endif

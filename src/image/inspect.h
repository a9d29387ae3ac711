/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What keeps a process at home, and the figures of a process that a move needs.
 * Promise: all reasons at once, each with a sentence that names the fact. Must not: stop or change the process.
 *
 * Only a frozen process shows ITIMER_VIRTUAL, ITIMER_PROF, x86 segments, MCL_FUTURE, PR_SET_MDWE, syscall user dispatch
 * and a robust mutex, so a dry run misses these.
 */
#ifndef GODWIT_IMAGE_INSPECT_H
#define GODWIT_IMAGE_INSPECT_H

#include "image.h"
#include "maps.h"

#define INSPECT_REASONS_MAX 24

struct inspect_reason {
	unsigned reason; /* enum reason */
	char sentence[ERR_TEXT_MAX];
};

struct inspect {
	struct inspect_reason reasons[INSPECT_REASONS_MAX];
	size_t n;
	char comm[64];
	char state; /* letter of /proc/PID/stat */
	pid_t inner_pid; /* the pid that the process sees itself */
	ino_t pid_namespace, time_namespace;
	size_t threads;
	pid_t waiter; /* the thread of REASON_UNINTERRUPTIBLE */
	uint64_t sig_blocked, sig_ignored, sig_caught, sig_waiting; /* bit n-1 is signal n; waiting: blocked or not */
	uint64_t limit_as, limit_data, limit_stack, limit_locked; /* bytes, RLIM_INFINITY as ~0 */
	uint64_t personality;
	struct image_mm mm; /* brk is only known to the page here: start of the heap's mapping end */
	uint64_t dirty_bytes; /* estimate of what a move sends */
	pid_t shares_with; /* somebody who has some of its shared memory, too; 0: nobody is known */
	bool is_our_tracee; /* The caller traces it, which is no reason against a move. */
	bool rings; /* it has mapped an io_uring */
	bool views; /* it has files of /proc open that tell of its memory or CPU time */
};

/* Reads everything about pid into *ret and its mappings, with flags, into *maps (both replaced). 0, -ESRCH, -EACCES,
 * -EAGAIN: it is in the midst of an exec. Reasons do not make it fail. */
[[nodiscard]] int inspect_process(pid_t pid, struct inspect *ret, struct image_maps *maps, struct err *e);
/* The same for a process that has been inspected and whose mappings are what they were: looks at all but these, which
 * is what takes long. */
[[nodiscard]] int inspect_again(pid_t pid, struct inspect *x, const struct image_maps *maps, struct err *e);
/* Adds REASON_TRACED if its code has a breakpoint or uprobe. inspect_again() does not look for those. */
void inspect_probes(pid_t pid, struct inspect *x, const struct image_maps *m);
/* The same without a look at its descriptors, for a process that will be looked at again when it stands: whoever looks
 * holds the file for a moment, and a program could see that a pipe's end which it has just closed is open. */
[[nodiscard]] int inspect_running(pid_t pid, struct inspect *ret, struct image_maps *maps, struct err *e);
struct proc_stat;
struct image_mm inspect_memory_fields(const struct proc_stat *st); /* /proc has no brk, so it is start_brk */
/* Signal masks and state letter only, from /proc/PID/status; cheap. */
[[nodiscard]] int inspect_signals(pid_t pid, struct inspect *ret);

/* Does a signal wait to be delivered to the process? sig 0: any that it does not block. False when it is gone. */
bool inspect_pending(pid_t pid, int sig);
int inspect_refuse_exec(pid_t pid, struct err *e); /* it executes a program, or ends */

/* A call that was interrupted is restart_syscall(2) when it goes on, and on a host the deputy takes it up: it sleeps or
 * polls as well as the thread itself. A futex must be waited for where those are that wake it. Which call it is, the
 * kernel does not tell; the arguments still are those of the first time. */
bool inspect_may_be_futex(uint64_t nr, const uint64_t args[static 4]);
#define INSPECT_TIMED_WAIT "thread %d has yet to end a timed wait that a stop or a failed move has interrupted"

#endif

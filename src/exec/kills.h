/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * kill(), sigqueue() and pidfd_open() in the pid namespace of a view (init.h). A pid that the namespace has never had
 * is one of the caller's node, as from a pid file. A seccomp filter hands such calls to init, which asks that node
 * through /mfs.
 *
 * A signal can interrupt a call that waits for init, and no program expects EINTR from kill(). So the filter passes
 * the command's pid, and those of its descendants as far as the caller's node does not use them.
 * Promise: a signal for a descendant that has ended goes nowhere. Must not: send one that the process may not send.
 */
#ifndef GODWIT_EXEC_KILLS_H
#define GODWIT_EXEC_KILLS_H

#include <stdint.h>
#include <sys/types.h>
#include "../base/cleanup.h"

constexpr pid_t KILLS_PID_LIMIT = 1 << 22; /* This is the highest kernel.pid_max. */
constexpr pid_t KILLS_BLOCK = 512;

/* Has a bit for each block of pids in which a node has a process. */
struct used_pids {
	uint8_t blocks[KILLS_PID_LIMIT / KILLS_BLOCK / 8];
};

/* The pids that a command and its descendants have had. The range may wrap around. */
struct own_pids {
	pid_t first, last;
};

void kills_find_used_pids(struct used_pids *ret); /* Finds those of this node. */

/* Gives this process the filter, which base/confinement.c allows for. Its descendants count on from first. Returns the
 * listener, or -errno. A child of vfork() may call it. */
[[nodiscard]] int kills_filter(const struct used_pids *callers, pid_t first, pid_t pid_max);

/* Answers a call that waits at the listener. far is the caller's root in /mfs, whose patience limits the wait.
 * Returns false if that node cannot be asked. The call then goes on waiting, and its process must be killed: a program
 * would take any error for the end of the process that it has asked about. */
[[nodiscard]] bool kills_answer(int listener, struct own_pids own, int far);

#endif

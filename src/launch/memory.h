/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The control group that bounds the memory of all guests of this node together.
 * Promise: agents, and what they start, live in it from their first instruction; the daemon may write its limit, and
 * ask to hear of it, and nothing else of it; it is gone when the last of them is. Where there is no such group, agents
 * run without one and the reason is known. Must not: touch any other group, or move a process that is not an agent.
 */
#ifndef GODWIT_LAUNCH_MEMORY_H
#define GODWIT_LAUNCH_MEMORY_H

#include <stdint.h>
#include <sys/types.h>
#include "base/err.h"
#include "group.h"

/* Makes it, with a limit of so many bytes (0: none yet), which `user` may change. Writes the name of the file that
 * takes new members. -errno with e; nothing is left behind then, but for -ENOTSUP: members can be taken, but there is
 * no limit. */
[[nodiscard]] int memory_make(const struct group *g, uint64_t bytes, uid_t user, char *procs, size_t cap,
			      struct err *e);
/* Version 1: with sleep, who needs a page beyond the limit waits for it instead of being killed (patience.c ends that).
 * -ENOTSUP for version 2, where memory.high slows down whom memory.max would kill. */
[[nodiscard]] int memory_sleep(const struct group *g, bool sleep);
/* Does somebody wait so? */
bool memory_stuck(const struct group *g);
/* A descriptor (eventfd, not blocking) that tells when somebody begins to wait, or the group is removed; or -errno. */
[[nodiscard]] int memory_events(const struct group *g);

#endif

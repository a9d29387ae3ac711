/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts a helper program with a clean slate.
 * Promise: the child has a new session, the descriptors 0 to 2 only, default signals, and no environment but PATH,
 * GODWIT_LOG, GODWIT_RUN, GODWIT_OOM_SCORE and GODWIT_FAULT*; that its program could not be executed is told to the
 * caller. Must not: know what helpers do.
 */
#ifndef GODWIT_LAUNCH_SPAWN_H
#define GODWIT_LAUNCH_SPAWN_H

#include <stdint.h>
#include <sys/types.h>
#include "base/err.h"

/* Protects the launcher from the OOM killer, and with it the shepherds, zygotes and godwit-files that it starts. All
 * other helpers get the score that the launcher had, or 0 if that was less. Once, before any start. As oom_protect().
 */
[[nodiscard]] int spawn_protect(void);

/* argv[0] is the path; users: it becomes a user, whose commands have the rights that they have after a login. Any other
 * can never have more than shepherds and agents need, and as a process stands still until it is ready, it does not wait
 * its turn among those that have kept the node busy even for its start (base/prompt.h). group: the file by which it
 * first enters a control group; nullptr: that of the helpers, if there is one (group.h). Returns the pid, or -errno
 * with e; no child is left behind then. */
[[nodiscard]] pid_t spawn_helper(char *const argv[], bool users, const char *group, struct err *e);
/* An opener, with the connection as its descriptor 0. */
[[nodiscard]] pid_t spawn_connected(char *const argv[], int connection, struct err *e);

/* A program that can be a zygote (base/zygote.h), as the launcher knows it. All 0: not tried yet. */
struct zygote {
	int fd; /* -1: none runs */
	uint64_t dev, ino, changed_ns; /* of the program's file: another one needs another zygote */
	uint64_t begun_ns; /* when it was started */
	bool known, useless; /* useless: it cannot be one */
};

/* The same as a fork of the program's zygote, which is started when there is none; none is a user's. A program that
 * cannot be one is started as above. */
[[nodiscard]] pid_t spawn_by_zygote(struct zygote *z, char *const argv[], const char *group, struct err *e);

/* Has the zygote of the program run, as it will be asked soon. Where that fails, the next spawn_by_zygote() says why.
 */
void spawn_zygote(struct zygote *z, char *path);

/* Finds the helper `name` as file_find_program() does. 0 or -ENOENT with e. */
[[nodiscard]] int spawn_find(const char *name, char *buf, size_t cap, struct err *e);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The helpers that the launcher has started.
 * Promise: their number is bounded; each is collected when it ends, and so are the control groups that it leaves empty.
 * Must not: signal a process that is not one of them.
 */
#ifndef GODWIT_LAUNCH_CHILDREN_H
#define GODWIT_LAUNCH_CHILDREN_H

#include "launcher.h"

/* Its pid, or -errno. z: of its program; nullptr: it is executed, and becomes a user. group: the file by which it
 * enters a control group, or nullptr. connection: of an opener; else -1. */
pid_t children_start(struct launcher *l, char *const argv[], struct zygote *z, const char *group, int connection,
		     struct err *e);
/* Starts godwit-files, if there is to be a tree; arg: the launcher. */
void children_start_files(void *arg);
/* Starts godwit-gate; arg: the launcher. */
void children_start_gate(void *arg);
bool children_has(struct launcher *l, int64_t pid);
/* Of one that children_has(). */
void children_end(struct launcher *l, pid_t pid);
/* After SIGCHLD. */
void children_reap(struct launcher *l);
/* They live on. */
void children_forget(struct launcher *l);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps a program from being overwritten while it runs on another node. Only execve() makes the kernel refuse writers
 * with ETXTBSY, so a child of the executor executes the file.
 * Promise: the child never runs an instruction of it, and dies with the executor. Must not: be called by a thread that
 * may end.
 */
#ifndef GODWIT_FILES_RUNNING_H
#define GODWIT_FILES_RUNNING_H

#include <sys/types.h>
#include "../base/cleanup.h"

/* Returns the child, or the -errno that execve() is to give on the other node. Returns 0 for a script, which needs no
 * protection, and for a program that this node cannot load. */
[[nodiscard]] pid_t running_begin(int fd);
void running_end(pid_t child); /* 0 is legal */

#endif

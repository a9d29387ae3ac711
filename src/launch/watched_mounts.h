/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Has a fanotify group report each close of a written file, on every file system that a process can write to.
 * Promise: a file system that cannot be watched is an error. Must not: watch one that our real user cannot reach.
 */
#ifndef GODWIT_LAUNCH_WATCHED_MOUNTS_H
#define GODWIT_LAUNCH_WATCHED_MOUNTS_H

#include <sys/types.h>

#include "base/err.h"

/* Returns 0 if all were watched before, and otherwise 1 with a sentence in e that names a new one, or -errno with e.
 * It may wait for a file server. */
[[nodiscard]] int watched_mounts_update(int group, pid_t pid, struct err *e);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Programs that watch a process, and that a move of it would mislead.
 * Promise: they are found by what /proc shows of them. Must not: stop them, or touch their memory.
 */
#ifndef GODWIT_IMAGE_WATCHERS_H
#define GODWIT_IMAGE_WATCHERS_H

#include <sys/types.h>

/* Returns true if the parent waits for the process with GLib 2.73.2 to 2.76, however that is linked. */
bool watchers_old_glib(pid_t pid, pid_t parent);
/* Returns the pid of a profiler that counts the process's events, or 0. */
pid_t watchers_profiler(pid_t pid);
/* Returns true if LeakSanitizer is going to trace the process when it exits. */
bool watchers_leak_check(pid_t pid);

#endif

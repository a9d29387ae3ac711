/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The threads of another process. /proc/PID shows only the main one, which may have ended. */
#ifndef GODWIT_BASE_THREADS_H
#define GODWIT_BASE_THREADS_H

#include <dirent.h>
#include <sys/types.h>

#include "cleanup.h"

struct thread_walk { /* begins with only pid set */
	pid_t pid, last;
	DIR *dir;
};

void thread_walk_release(struct thread_walk *w);
#define _cleanup_thread_walk_ _cleanup_(thread_walk_release)

pid_t thread_walk_next(struct thread_walk *w); /* the main one first; 0: there is no other */
/* Passes over those that share their descriptors with the last one. */
pid_t thread_walk_next_table(struct thread_walk *w);

/* All at once, the main one first, for a caller that must not miss any. *ret is to be freed. Their number, or -errno:
 * -ESRCH if the process is gone. */
[[nodiscard]] ssize_t thread_list(pid_t pid, pid_t **ret);

pid_t thread_process(pid_t tid); /* tid itself if that cannot be found out */
/* Returns the flags of the open(), openat(), creat() or execve() in which the thread sleeps. -EAGAIN: the thread runs.
 * -EINVAL: it is in another call, such as openat2(), whose flags lie in its memory, where a page could keep the caller
 * waiting. */
[[nodiscard]] int thread_open_flags(pid_t tid);

#endif

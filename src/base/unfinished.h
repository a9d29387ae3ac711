/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The regular files that a job has opened by itself, and was writing when a loss killed it. `godwit run --retry` keeps
 * a list of them, to which shepherds add. godwit-watcher tells it of those that the job opens to append, open or not at
 * the loss. Promise: a file that the list's owner holds as well is not on it. Must not:
 * change a file.
 */
#ifndef GODWIT_BASE_UNFINISHED_H
#define GODWIT_BASE_UNFINISHED_H

#include <limits.h>
#include <sys/types.h>

#define WATCHER_SOCKET "watcher.sock" /* It lies in the run directory. */

struct unfinished_file {
	bool is_appended;
	bool is_refused; /* The watcher has ended a try that was about to add to what a lost one has left. */
	bool is_last; /* The watcher has told all of a try. `path` is empty, or says why it may have missed a file. */
	off_t size_before; /* This is the size when the try first opened it to append, or 0 if that is not known. */
	char path[PATH_MAX];
};

/* Returns the descriptor of an empty list, which consists of such structures, or -errno. A process has one at most. */
[[nodiscard]] int unfinished_list_new(void);
/* Adds the files of a process that is about to be killed. Does nothing if `owner` has no list. */
void unfinished_note(pid_t owner, pid_t pid);

#endif

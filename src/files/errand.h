/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * System calls of godwit-files on its own tree. The loop has to answer them, so each errand has a thread.
 * Promise: the requests of that thread can be told from all others. Must not: touch anything of the loop's in work().
 */
#ifndef GODWIT_FILES_ERRAND_H
#define GODWIT_FILES_ERRAND_H

#include <limits.h>
#include <stdatomic.h>
#include "inodes.h"
#include "mount.h"

struct tree;

struct errand {
	struct errand *next;
	int (*work)(struct errand *e); /* runs in the thread */
	void (*done)(struct errand *e, int result); /* runs in the loop, and may free the errand */
	void *arg;
	const struct inode *opens_only; /* the one directory that it means to open; nullptr: any */
	struct tree *tree;
	_Atomic pid_t thread;
	int result;
	char path[PATH_MAX];
};

struct errands {
	struct errand *list;
	int ended[2]; /* a pipe for errands whose work is done */
};

[[nodiscard]] int errands_open(struct tree *t); /* -errno */
/* Sets e->path to that of the inode in this node's tree, with name behind it unless that is nullptr. 0 or -errno. */
[[nodiscard]] int errand_set_path(const struct tree *t, struct errand *e, const struct inode *i, const char *name);
/* Starts the thread. Returns 0, or -errno without calling done(). */
[[nodiscard]] int errand_start(struct tree *t, struct errand *e);
struct errand *errand_of(fuse_req_t req); /* nullptr if the request is somebody else's */

#endif

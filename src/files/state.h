/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state of the cluster as files: docs/files.md.
 * Promise: each file is what the daemon says when it is opened, to the user who opens it. Must not: keep any of it, but
 * why a wish was refused.
 */
#ifndef GODWIT_FILES_STATE_H
#define GODWIT_FILES_STATE_H

#include "../base/err.h"
#include "../base/loop.h"
#include "mount.h"

#define STATE_REFUSED_MAX 256

struct state_refused { /* why a process has not gone where this user wanted it */
	uid_t uid;
	pid_t pid;
	uint64_t start; /* of the process, in ticks after boot */
	uint64_t until_ns;
	char sentence[ERR_TEXT_MAX];
};

struct state {
	struct loop *loop;
	const char *run; /* of the daemon */
	struct mount mount;
	char (*nodes)[65]; /* by their numbers in inodes; names that were seen once */
	size_t n_nodes;
	struct state_refused refused[STATE_REFUSED_MAX];
	size_t next_refused;
};

[[nodiscard]] int state_open(struct state *s, struct loop *loop, const char *run, const char *dir, struct err *e);
void state_close(struct state *s);

#endif

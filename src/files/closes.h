/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Closes that are under way. Until its node has closed a file, it may be locked there, or too busy to be executed.
 * Promise: who connects to the socket of base/settle.h is let go when all such files are closed there that his user had
 * closed here. Who hears of a close in another way, and opens the file to flock it, waits in open(2) on its node.
 * Must not: read from a connection, or let one user's closes hold up another.
 */
#ifndef GODWIT_FILES_CLOSES_H
#define GODWIT_FILES_CLOSES_H

#include <stdint.h>
#include <sys/types.h>
#include "../base/loop.h"

struct file;
struct tree;

struct closes {
	int fd; /* the socket, while there is a watch */
	struct loop_watch *watch, *pulse;
	unsigned open; /* files whose close will matter */
	struct closing *closing; /* newest first */
	struct close_waiter *waiters;
	uint64_t serial; /* of the last close */
};

void closes_expect(struct tree *t, struct file *f); /* it is open for writing, or is being locked */
void closes_follow(struct tree *t, struct file *f, uint64_t identity); /* its FILES_CLOSE has just been asked */
/* A FLUSH does not say whether it is the last. Is it likely to end a flock? Then opens are to be barred there. */
bool closes_wants_bar(const struct file *f, pid_t thread);
void closes_barred(struct tree *t, struct file *f); /* until its close, or for a moment if that does not come */
void closes_lift_bar(struct file *f);
void closes_end(struct tree *t);

#endif

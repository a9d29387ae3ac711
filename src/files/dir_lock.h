/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * flock(2) on the directories of other nodes. The kernel never passes that call on, and locks only its own inode. So
 * while a directory is open in a way that may serve a lock, the executor holds the real lock. Until it has got that, we
 * hold the local one.
 * Promise: this may exclude more than the programs have asked for, but never less. Must not: make an open() wait for a
 * lock.
 */
#ifndef GODWIT_FILES_DIR_LOCK_H
#define GODWIT_FILES_DIR_LOCK_H

#include <fcntl.h>

struct call;
struct file;
struct tree;

/* opendir(3) and fts(3) have both flags. */
static inline bool dir_lock_may_follow(int open_flags)
{
	return !(open_flags & O_DIRECTORY) || !(open_flags & O_NONBLOCK);
}

/* Answers the OPENDIR c, at once or later. locked: the executor has got the lock by this open file. */
void dir_lock_join(struct call *c, bool locked);
void dir_lock_leave(struct tree *t,
		    struct file *f); /* closes a file that has joined, now or when the last one leaves */
bool dir_lock_hangs_on(const struct file *f); /* the executor holds the lock by that file, or is asked to */

#endif

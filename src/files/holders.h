/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The processes whose locks on another node end with its link. No call tells them, and they would go on as if nobody
 * else could have the lock. So they are killed.
 * Promise: only those die that have the very open file by which a lock is held, or a directory whose lock is in use;
 * each is named on its terminal and in the history. Must not: look at a process's descriptors in the loop.
 *
 * All locks end if this server is killed. So a second process, the survivor, shares its descriptors, and thereby keeps
 * the links and their locks until it has killed the holders. It cannot tell open files apart, so it kills whoever has
 * a locked file open. The server must not go on without it.
 */
#ifndef GODWIT_FILES_HOLDERS_H
#define GODWIT_FILES_HOLDERS_H

#include <sys/ioctl.h>
#include "../base/err.h"
#include "mount.h"

struct file;
struct remote;
struct tree;

#define HOLDERS_IOCTL _IO(0xd7, 0x72) /* Our errand has found this open file in a process. */

void holders_kill(void *tree, struct remote *r); /* for struct remotes */
void holders_kill_of(struct tree *t, struct file *f); /* only those of one open file */
void holders_found(fuse_req_t req, const struct file *f); /* answers HOLDERS_IOCTL */

/* Starts the survivor, before there is a thread. Returns a pidfd of it, or -errno with e. */
[[nodiscard]] int holders_start_survivor(const char *run, const char *tree_dir, struct err *e);
void holders_note(struct file *f); /* tells the survivor whether the file has a lock, before a program learns that */
void holders_dismiss_survivor(); /* It will kill nobody. */

#endif

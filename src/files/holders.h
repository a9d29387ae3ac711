/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The processes whose locks on another node end with its link. No call tells them, and they would go on as if nobody
 * else could have the lock. So they are killed.
 * Promise: only those die that have the very open file by which a lock is held, or a directory whose lock is in use;
 * each is named on its terminal and in the history. Must not: look at a process's descriptors in the loop.
 */
#ifndef GODWIT_FILES_HOLDERS_H
#define GODWIT_FILES_HOLDERS_H

#include <sys/ioctl.h>
#include "mount.h"

struct file;
struct remote;
struct tree;

#define HOLDERS_IOCTL _IO(0xd7, 0x72) /* Our errand has found this open file in a process. */

void holders_kill(void *tree, struct remote *r); /* for struct remotes */
void holders_kill_of(struct tree *t, struct file *f); /* only those of one open file */
void holders_found(fuse_req_t req, const struct file *f); /* answers HOLDERS_IOCTL */

#endif

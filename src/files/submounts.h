/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The mount points of other nodes. rm --one-file-system, find -xdev and du -x go by the device number, and a FUSE
 * connection has only one. So each file system of a node gets a connection, and each of its mount points a bind mount.
 * Promise: the mount is there when the first lookup of its mount point returns, and goes when it is not used. Must not:
 * decide what a user may see; every request below still names its whole path.
 */
#ifndef GODWIT_FILES_SUBMOUNTS_H
#define GODWIT_FILES_SUBMOUNTS_H

#include "inodes.h"
#include "mount.h"

struct call;
struct tree;

/* A file system of another node, other than its root's. */
struct volume {
	struct volume *next;
	const char *node;
	uint64_t dev;
	struct mount mount;
};

struct submounts {
	struct volume *volumes;
	unsigned n_volumes;
	struct submount *list;
	struct loop_watch *expiry;
};

[[nodiscard]] int submounts_open(struct tree *t); /* -errno */
void submounts_close(struct tree *t);
/* Answers the lookup c, which has found the mount point e, at once or later. root_dev is that of the node's root. */
void submounts_cross(struct call *c, const struct wire_file_entry *e, uint64_t root_dev);
/* Returns the inode for a name that exists only while something is being mounted, or nullptr. */
struct inode *submounts_find_staged(fuse_req_t req, const struct inode *parent, const char *name);
bool submounts_lie_below(const struct tree *t, const struct inode *dir); /* or on it */

#endif

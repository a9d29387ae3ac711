/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node's table of mounts, as in proc_pid_mountinfo(5), and whether a path leads to the same files on two nodes.
 * Promise: in doubt, they are not the same. Must not: touch a mounted file system, whose server may be down.
 */
#ifndef GODWIT_EXEC_MOUNTS_H
#define GODWIT_EXEC_MOUNTS_H

#include <stddef.h>
#include "../base/cleanup.h"

struct mounts_entry {
	const char *id, *parent, *dev, *root, *point, *options, *type, *source, *super_options;
};

struct mounts {
	char *text; /* The entries point into it. */
	struct mounts_entry *list;
	size_t n;
};

/* Reads a mountinfo file. Returns 0 or -errno; the caller releases *ret in either case. */
[[nodiscard]] int mounts_read(struct mounts *ret, const char *path);
void mounts_release(struct mounts *m);

/* Returns true if the absolute path is dir or lies below it. */
bool mounts_path_is_under(const char *path, const char *dir);

/* Returns true if both tables show the same files at the path, and each node sees the other's changes at once.
 * one_kernel says that the nodes are containers of one machine. */
bool mounts_agree(const struct mounts *a, const struct mounts *b, const char *path, bool one_kernel);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Has fanotify report each close of a written file, on every file system that a process can write to.
 * A report with a descriptor keeps the file and its mount in use, whoever has written it. So the usual local file
 * systems report by file handle, and only the others by descriptor.
 * Promise: a file system that cannot be watched is an error. Must not: watch one that our real user cannot reach.
 */
#ifndef GODWIT_LAUNCH_WATCHED_MOUNTS_H
#define GODWIT_LAUNCH_WATCHED_MOUNTS_H

#include <sys/fanotify.h>
#include <sys/types.h>

#include "base/err.h"

struct close_groups {
	int by_handle; /* This fanotify group has FAN_REPORT_FID. */
	int by_descriptor;
};

/* The file systems that report by handle, with a path to each. A descriptor would keep them from being unmounted. */
struct watched_mount {
	struct watched_mount *next;
	fsid_t id;
	dev_t device;
	char path[];
};

/* Renews the list. Returns 0 if all were watched before, and otherwise 1 with a sentence in e that names a new one, or
 * -errno with e. It may wait for a file server. */
[[nodiscard]] int watched_mounts_update(struct watched_mount **list, const struct close_groups *groups, pid_t pid,
					struct err *e);

/* Opens a reported file with O_PATH. Returns -errno: -ESTALE if it is gone, -ENODEV if the list has no way to it. */
[[nodiscard]] int watched_mounts_open(const struct watched_mount *list, struct fanotify_event_info_fid *file);

void watched_mounts_release(struct watched_mount **list);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The type of a file's file system, before we take a descriptor of our own for it.
 * Promise: the file is neither opened nor flushed. Must not: ask a server of FUSE that the process has mounted.
 *
 * Closing a copy of a descriptor flushes the file. On FUSE that takes away a write error that the process was to get
 * from its own close(). The server may also be slow, or be the very process whose calls we are to make.
 */
#include "file_systems.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

#include "base/clock.h"
#include "base/file.h"

#define KNOWN_NS NSEC_PER_SEC

/* The names are "fuse" and "fuseblk", with or without a dot and a subtype. "fusectl" is something else. */
static bool is_fuse(pid_t pid, uint64_t mount)
{
	char source[64];

	return proc_mount_source(pid, mount, source, sizeof(source)) == 0 && strncmp(source, "fuse", 4) == 0 &&
	       strncmp(source, "fusectl", 7) != 0;
}

static uint32_t find_type(pid_t pid, const char *link, uint64_t mount)
{
	struct statfs fs;

	if (is_fuse(pid, mount))
		return FUSE_SUPER_MAGIC;
	return statfs(link, &fs) < 0 ? 0 : (uint32_t)fs.f_type;
}

uint32_t file_systems_type(struct file_systems *all, pid_t pid, int fd)
{
	struct known_file_system *oldest = all->known;
	uint64_t now = clock_mono_ns();
	struct statx x;
	uint32_t type;
	dev_t dev;
	const char *link = proc_path(pid, "fd/%d", fd);

	if (statx(AT_FDCWD, link, AT_STATX_DONT_SYNC, STATX_MNT_ID, &x) < 0)
		return 0;
	dev = makedev(x.stx_dev_major, x.stx_dev_minor);
	for (struct known_file_system *k = all->known; k < all->known + ARRAY_SIZE(all->known); k++) {
		if (k->dev == dev && now < k->until_ns)
			return k->type;
		if (k->until_ns < oldest->until_ns)
			oldest = k;
	}
	type = find_type(pid, link, x.stx_mnt_id);
	if (type)
		*oldest = (struct known_file_system){dev, type, now + KNOWN_NS};
	return type;
}

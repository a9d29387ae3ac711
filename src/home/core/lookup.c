/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A call by the deputy costs twenty times as much as one by the shepherd, so the shepherd reads directories for it.
 * Promise: no function here consumes entries of a descriptor unless it says so. Must not: be used on a file system for
 * which file_leases_tell_all() is false, except for lookup_at(). Such file systems may ask a server, or change without
 * a new ctime.
 */
#include "lookup.h"

#include <stdio.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "base/file.h"

bool lookup_at(int fd, const char *name, uint32_t mask, struct statx *ret)
{
	return statx(fd, name, AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC, mask, ret) ==
	       0;
}

bool lookup_is_open(int fd)
{
	return faccessat(fd, ".", X_OK, AT_EACCESS) == 0;
}

/* File times come from the coarse clock, some in whole seconds. So two changes within one tick look like one. */
bool lookup_settled(int fd, struct statx *ret)
{
	struct timespec now;

	if (clock_gettime(CLOCK_REALTIME_COARSE, &now) < 0 || !lookup_at(fd, "", STATX_BASIC_STATS, ret))
		return false;
	if (ret->stx_ctime.tv_sec != now.tv_sec)
		return ret->stx_ctime.tv_sec < now.tv_sec;
	return ret->stx_ctime.tv_nsec && ret->stx_ctime.tv_nsec < now.tv_nsec;
}

bool lookup_notes_reading(int fd, bool directory, bool due)
{
	struct statvfs fs;

	if (fstatvfs(fd, &fs) < 0)
		return true;
	if (fs.f_flag & (ST_NOATIME | ST_RDONLY | (directory ? ST_NODIRATIME : 0)))
		return false;
	return due || !(fs.f_flag & ST_RELATIME);
}

bool lookup_same_ctime(const struct statx *a, const struct statx *b)
{
	return a->stx_ctime.tv_sec == b->stx_ctime.tv_sec && a->stx_ctime.tv_nsec == b->stx_ctime.tv_nsec;
}

ssize_t lookup_list(int fd, uint8_t *to, size_t cap)
{
	for (size_t n = 0;;) {
		ssize_t got = getdents64(fd, to + n, cap - n);

		if (got <= 0)
			return got < 0 ? -1 : (ssize_t)n;
		n += (size_t)got;
	}
}

bool lookup_same_tree(pid_t pid)
{
	struct statx ours, its;

	return lookup_at(AT_FDCWD, "/", STATX_INO | STATX_MNT_ID, &ours) &&
	       lookup_at(AT_FDCWD, proc_path(pid, "root/"), STATX_INO | STATX_MNT_ID, &its) &&
	       ours.stx_mnt_id == its.stx_mnt_id && ours.stx_ino == its.stx_ino;
}

bool lookup_same_root(pid_t pid)
{
	char root[2];

	return readlink(proc_path(pid, "root"), root, sizeof(root)) == 1;
}

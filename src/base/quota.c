/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See quota.h, and fs/quota/quota.c in Linux.
 * Promise: what cannot be found out counts as a quota that is used up. Must not: go by the options of a mount other
 * than XFS, as quotaon(8) and btrfs-quota(8) leave none; use Q_GETQUOTA, which waits while the file system is frozen.
 */
#include "quota.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/dqblk_xfs.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <linux/quota.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "btrfs.h"
#include "cleanup.h"
#include "file.h"

#define ENFORCED (FS_QUOTA_UDQ_ENFD | FS_QUOTA_GDQ_ENFD | FS_QUOTA_PDQ_ENFD)
#define BLOCK 512 /* the unit of struct fs_disk_quota */

static int ask_kernel(int fd, unsigned command, unsigned kind, uint32_t id, void *ret)
{
	return syscall(SYS_quotactl_fd, fd, QCMD(command, kind), id, ret) < 0 ? -errno : 0;
}

/* XFS gets its quotas when it is mounted, and shows "noquota" if it has none: xfs_fs_show_options(). */
static bool xfs_is_without(int fd)
{
	_cleanup_fclose_ FILE *mounts = fopen("/proc/self/mountinfo", "re");
	_cleanup_free_ char *line = nullptr;
	char device[32];
	struct statx x;
	size_t cap = 0;

	if (!mounts || statx(fd, "", AT_EMPTY_PATH, 0, &x) < 0)
		return false;
	(void)snprintf(device, sizeof(device), " %u:%u /", x.stx_dev_major, x.stx_dev_minor);
	while (getline(&line, &cap, mounts) > 0) {
		if (strstr(line, device))
			return strstr(strrchr(line, ' '), ",noquota");
	}
	return false;
}

/* For each open file of ext4 or tmpfs that has a quota, the kernel holds a record, and it counts those of the whole
 * machine. One without CONFIG_QUOTA has no such count. */
static bool machine_is_without(void)
{
	char count[24];
	ssize_t n = file_read_small("/proc/sys/fs/quota/allocated_dquots", count, sizeof(count));

	return n > 0 ? strtoull(count, nullptr, 10) == 0 : n == -ENOENT && access("/proc/sys/fs", F_OK) == 0;
}

/* The kinds that the file system enforces, of ENFORCED; -errno: it may have any. */
static int enforced_kinds(int fd, const struct statfs *fs)
{
	struct fs_quota_statv state = {.qs_version = FS_QSTATV_VERSION1};
	int r;

	if (fs->f_type == BTRFS_SUPER_MAGIC) /* it knows nothing of quotactl(2) */
		return btrfs_has_quotas(fd) == 0 ? 0 : -EOPNOTSUPP;
	r = ask_kernel(fd, Q_XGETQSTATV, USRQUOTA, 0, &state); /* anybody may, and it tells of all three kinds */
	if (r == 0)
		return state.qs_flags & ENFORCED;
	/* None is on, unless that is the answer of a container's filter, which would not look at the descriptor. */
	if (r == -ENOSYS && ask_kernel(-1, Q_XGETQSTATV, USRQUOTA, 0, &state) == -EBADF)
		return 0;
	return (fs->f_type == XFS_SUPER_MAGIC ? xfs_is_without(fd) : machine_is_without()) ? 0 : r;
}

bool quota_applies(int fd)
{
	struct statfs fs;

	return fstatfs(fd, &fs) < 0 || enforced_kinds(fd, &fs) != 0;
}

static uint64_t left_below(uint64_t limit, uint64_t used)
{
	if (!limit)
		return QUOTA_NONE;
	return limit > used ? MIN(limit - used, QUOTA_NONE / BLOCK) * BLOCK : 0;
}

/* Without CAP_SYS_ADMIN, the kernel tells only of the caller's own user and groups. */
static uint64_t left_for(int fd, unsigned kind, uint32_t id)
{
	struct fs_disk_quota q = {0};
	uint64_t data, realtime;

	if (ask_kernel(fd, Q_XGETQUOTA, kind, id, &q) < 0)
		return 0;
	data = MIN(left_below(q.d_blk_softlimit, q.d_bcount), left_below(q.d_blk_hardlimit, q.d_bcount));
	realtime = MIN(left_below(q.d_rtb_softlimit, q.d_rtbcount), left_below(q.d_rtb_hardlimit, q.d_rtbcount));
	return MIN(data, realtime);
}

static int open_directory_of(int fd)
{
	char link[40], path[PATH_MAX];
	ssize_t n;

	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	n = readlink(link, path, sizeof(path) - 1);
	if (n <= 0)
		return -ENOENT;
	path[n] = '\0';
	return open(dirname(path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* Only CAP_SYS_ADMIN may ask for a project's quota. But a directory that passes the project on to new files shows what
 * is left of it as its free space: ext4_statfs_project(), xfs_qm_statvfs(). XFS enforces nothing for project 0, whose
 * limits are the defaults of the others. */
static uint64_t left_for_project(int fd, const struct statfs *fs, dev_t device)
{
	_cleanup_close_ int dir = -1;
	struct fsxattr of_file, of_dir;
	struct statfs shown;
	struct stat st;

	if (ioctl(fd, FS_IOC_FSGETXATTR, &of_file) < 0)
		return 0;
	if (fs->f_type == XFS_SUPER_MAGIC && !of_file.fsx_projid)
		return QUOTA_NONE;
	dir = open_directory_of(fd);
	if (dir < 0 || fstat(dir, &st) < 0 || st.st_dev != device || ioctl(dir, FS_IOC_FSGETXATTR, &of_dir) < 0 ||
	    of_dir.fsx_projid != of_file.fsx_projid || !(of_dir.fsx_xflags & FS_XFLAG_PROJINHERIT) ||
	    fstatfs(dir, &shown) < 0)
		return 0;
	return shown.f_bavail * (uint64_t)shown.f_bsize;
}

uint64_t quota_left(int fd)
{
	uint64_t user, group, project;
	struct statfs fs;
	struct stat st;
	int kinds = fstatfs(fd, &fs) < 0 ? -errno : enforced_kinds(fd, &fs);

	if (kinds == 0)
		return QUOTA_NONE;
	if (kinds < 0 || fstat(fd, &st) < 0)
		return 0;
	user = kinds & FS_QUOTA_UDQ_ENFD ? left_for(fd, USRQUOTA, st.st_uid) : QUOTA_NONE;
	group = kinds & FS_QUOTA_GDQ_ENFD ? left_for(fd, GRPQUOTA, st.st_gid) : QUOTA_NONE;
	project = kinds & FS_QUOTA_PDQ_ENFD ? left_for_project(fd, &fs, st.st_dev) : QUOTA_NONE;
	return MIN(user, MIN(group, project));
}

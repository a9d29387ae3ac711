/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether a file has a quota: then no host may answer its writes (file_writes.c) or keep it (direct.c).
 * Promise: the file system itself is asked. Must not: go by the options of the mount, as quotaon(8) and btrfs-quota(8)
 * leave none.
 */
#include "room.h"

#include <errno.h>
#include <linux/btrfs.h>
#include <linux/dqblk_xfs.h>
#include <linux/magic.h>
#include <linux/quota.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

/* Btrfs knows nothing of quotactl(2). It has this directory while its quotas are on: fs/btrfs/sysfs.c, Linux 5.9. */
static bool has_qgroups(int fd)
{
	struct btrfs_ioctl_fs_info_args info = {0};
	char path[80] = "/sys/fs/btrfs/";
	size_t n = sizeof("/sys/fs/btrfs/") - 1;

	if (ioctl(fd, BTRFS_IOC_FS_INFO, &info) < 0)
		return true;
	for (unsigned i = 0; i < BTRFS_FSID_SIZE; i++) {
		bool dash = i == 4 || i == 6 || i == 8 || i == 10;

		n += (size_t)snprintf(path + n, sizeof(path) - n, dash ? "-%02x" : "%02x", info.fsid[i]);
	}
	if (access(path, F_OK) < 0)
		return true;
	(void)snprintf(path + n, sizeof(path) - n, "/qgroups");
	return access(path, F_OK) == 0 || errno != ENOENT;
}

bool room_has_quota(int fd)
{
	struct fs_quota_statv state = {.qs_version = FS_QSTATV_VERSION1};
	struct statfs fs;

	if (fstatfs(fd, &fs) < 0)
		return true;
	if (fs.f_type == BTRFS_SUPER_MAGIC)
		return has_qgroups(fd);
	/* Anybody may ask that, and it tells of all three kinds. ENOSYS: none is on; fs/quota/quota.c. */
	if (syscall(SYS_quotactl_fd, fd, QCMD((unsigned)Q_XGETQSTATV, USRQUOTA), 0, &state) < 0)
		return errno != ENOSYS;
	return state.qs_flags & (FS_QUOTA_UDQ_ENFD | FS_QUOTA_GDQ_ENFD | FS_QUOTA_PDQ_ENFD);
}

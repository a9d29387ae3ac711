/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether a file has a quota: then no host may answer its writes or keep its content.
 * Promise: the file system itself is asked. Must not: go by the options of the mount, as quotaon(8) and btrfs-quota(8)
 * leave none.
 */
#include "quota.h"

#include <errno.h>
#include <linux/dqblk_xfs.h>
#include <linux/magic.h>
#include <linux/quota.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "btrfs.h"

bool quota_applies(int fd)
{
	struct fs_quota_statv state = {.qs_version = FS_QSTATV_VERSION1};
	struct statfs fs;

	if (fstatfs(fd, &fs) < 0)
		return true;
	if (fs.f_type == BTRFS_SUPER_MAGIC) /* it knows nothing of quotactl(2) */
		return btrfs_has_quotas(fd) != 0;
	/* Anybody may ask that, and it tells of all three kinds. ENOSYS: none is on; fs/quota/quota.c. */
	if (syscall(SYS_quotactl_fd, fd, QCMD((unsigned)Q_XGETQSTATV, USRQUOTA), 0, &state) < 0)
		return errno != ENOSYS;
	return state.qs_flags & (FS_QUOTA_UDQ_ENFD | FS_QUOTA_GDQ_ENFD | FS_QUOTA_PDQ_ENFD);
}

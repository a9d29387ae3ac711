/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See btrfs.h, and fs/btrfs/sysfs.c in Linux. Anybody may read these files.
 * Promise: an error if sysfs does not show the file system. Must not: make it write anything.
 */
#include "btrfs.h"

#include <errno.h>
#include <linux/btrfs.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "file.h"

#define DIR_SIZE sizeof("/sys/fs/btrfs/01234567-0123-0123-0123-0123456789ab")

static int find_dir(int fd, char ret[static DIR_SIZE])
{
	struct btrfs_ioctl_fs_info_args info = {0};
	size_t n = (size_t)snprintf(ret, DIR_SIZE, "/sys/fs/btrfs/");

	if (ioctl(fd, BTRFS_IOC_FS_INFO, &info) < 0)
		return -errno;
	for (unsigned i = 0; i < BTRFS_FSID_SIZE; i++) {
		bool dash = i == 4 || i == 6 || i == 8 || i == 10;

		n += (size_t)snprintf(ret + n, DIR_SIZE - n, dash ? "-%02x" : "%02x", info.fsid[i]);
	}
	return access(ret, F_OK) < 0 ? -errno : 0;
}

int btrfs_has_quotas(int fd)
{
	char dir[DIR_SIZE], path[DIR_SIZE + 16];
	int r = find_dir(fd, dir);

	if (r < 0)
		return r;
	(void)snprintf(path, sizeof(path), "%s/qgroups", dir); /* Linux 5.9 */
	return access(path, F_OK) == 0 ? 1 : errno == ENOENT ? 0 : -errno;
}

/* Bytes pass from the first count to the second, and then to what statfs(2) knows. So none is missed in this order. */
static int read_pending(const char *dir, const char *space, uint64_t *ret)
{
	static const char *const counts[] = {"bytes_may_use", "bytes_reserved"};
	char path[DIR_SIZE + 48], text[24];

	*ret = 0;
	for (size_t i = 0; i < ARRAY_SIZE(counts); i++) {
		ssize_t n;

		(void)snprintf(path, sizeof(path), "%s/allocation/%s/%s", dir, space, counts[i]);
		n = file_read_small(path, text, sizeof(text));
		if (n < 0)
			return (int)n;
		*ret += strtoull(text, nullptr, 10);
	}
	return 0;
}

int btrfs_pending(int fd, uint64_t *ret)
{
	char dir[DIR_SIZE];
	int r = find_dir(fd, dir);

	if (r < 0)
		return r;
	r = read_pending(dir, "data", ret);
	return r == -ENOENT ? read_pending(dir, "mixed", ret) : r;
}

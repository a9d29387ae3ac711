/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See direct.h. */
#include "direct.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>
#include "../base/btrfs.h"
#include "../base/file.h"

/* Types of statfs(2).
 *
 * Some are only for reading. What is written into tmpfs would count as the memory of another control group. A server of
 * FUSE, and 9p with cache=loose, may keep a file's old size although we ask anew: home would miss what a host appends.
 */
static const struct file_system {
	uint32_t type;
	enum direct_kind kind;
	bool written;
} kinds[] = {
    {EXT4_SUPER_MAGIC, DIRECT_LOCAL, true},    {XFS_SUPER_MAGIC, DIRECT_LOCAL, true},
    {BTRFS_SUPER_MAGIC, DIRECT_LOCAL, true},   {TMPFS_MAGIC, DIRECT_LOCAL, false},
    {CEPH_SUPER_MAGIC, DIRECT_COHERENT, true}, {OCFS2_SUPER_MAGIC, DIRECT_COHERENT, true},
    {0x0bd00bd0, DIRECT_COHERENT, true}, /* Lustre */
    {0x01161970, DIRECT_COHERENT, true}, /* GFS2 */
    {0x47504653, DIRECT_COHERENT, true}, /* GPFS */
    {0x19830326, DIRECT_LOOSE, true}, /* BeeGFS */
    {NFS_SUPER_MAGIC, DIRECT_LOOSE, true},     {CIFS_SUPER_MAGIC, DIRECT_LOOSE, true},
    {SMB2_SUPER_MAGIC, DIRECT_LOOSE, true},    {FUSE_SUPER_MAGIC, DIRECT_LOOSE, false},
    {V9FS_MAGIC, DIRECT_LOOSE, false},
};

static struct file_system file_system_of(uint64_t type)
{
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		if (kinds[i].type == (uint32_t)type)
			return kinds[i];
	}
	return (struct file_system){.kind = DIRECT_NONE};
}

enum direct_kind direct_kind_of(uint64_t type)
{
	return file_system_of(type).kind;
}

bool direct_may_write(uint64_t type)
{
	return file_system_of(type).written;
}

int direct_boot(char ret[DIRECT_BOOT + 1])
{
	static char boot[DIRECT_BOOT + 2];

	if (!boot[0] && file_read_small("/proc/sys/kernel/random/boot_id", boot, sizeof(boot)) < DIRECT_BOOT)
		return -ENOENT;
	(void)snprintf(ret, DIRECT_BOOT + 1, "%.*s", DIRECT_BOOT, boot);
	return 0;
}

int direct_id_read(struct direct_id *ret, int fd, pid_t pid)
{
	struct statfs fs;
	struct statx x;

	if (statx(fd, "", AT_EMPTY_PATH | AT_STATX_FORCE_SYNC, STATX_BASIC_STATS | STATX_BTIME | STATX_MNT_ID, &x) <
		0 ||
	    fstatfs(fd, &fs) < 0)
		return -errno;
	if (!S_ISREG(x.stx_mode))
		return -EINVAL;
	*ret = (struct direct_id){.type = (uint32_t)fs.f_type,
				  .dev = makedev(x.stx_dev_major, x.stx_dev_minor),
				  .ino = x.stx_ino,
				  .size = x.stx_size,
				  .changed = {x.stx_ctime.tv_sec, x.stx_ctime.tv_nsec}};
	if (x.stx_mask & STATX_BTIME) {
		ret->born[0] = x.stx_btime.tv_sec;
		ret->born[1] = x.stx_btime.tv_nsec;
	}
	return direct_kind_of(ret->type) == DIRECT_LOCAL
		   ? direct_boot(ret->source)
		   : proc_mount_source(pid, x.stx_mnt_id, ret->source, sizeof(ret->source));
}

bool direct_id_same(const struct direct_id *a, const struct direct_id *b)
{
	enum direct_kind kind = direct_kind_of(a->type);

	if (kind == DIRECT_NONE || a->type != b->type || a->ino != b->ino ||
	    strncmp(a->source, b->source, sizeof(a->source)) != 0)
		return false;
	if (kind == DIRECT_LOCAL) /* the deputy has it open, so no other file has its number */
		return a->dev == b->dev;
	return a->size == b->size && memcmp(a->changed, b->changed, sizeof(a->changed)) == 0 &&
	       (!a->born[0] || !b->born[0] || memcmp(a->born, b->born, sizeof(a->born)) == 0);
}

bool direct_has_room(int fd, uint64_t bytes)
{
	uint64_t pending = 0;
	struct statfs fs;

	if (fstatfs(fd, &fs) < 0 ||
	    (fs.f_type == BTRFS_SUPER_MAGIC && (btrfs_pending(fd, &pending) < 0 || fstatfs(fd, &fs) < 0)))
		return false;
	return fs.f_bsize > 0 && fs.f_bavail >= (bytes + pending + DIRECT_ROOM) / (uint64_t)fs.f_bsize;
}

int direct_put(int fd, const void *p, size_t n, uint64_t at)
{
	for (size_t done = 0; done < n;) {
		ssize_t wrote = pwrite(fd, (const uint8_t *)p + done, n - done, (off_t)(at + done));

		if (wrote <= 0)
			return wrote < 0 ? -errno : -ENOSPC;
		done += (size_t)wrote;
	}
	return 0;
}

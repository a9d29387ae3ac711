/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Files that the guest reads without a lease: the bytes that follow serve only the calls that come at once
 * (src/guest/loan/readahead.c). The loan is that of a written file, whose position stays here unless we tell it.
 * Promise: all bytes of a part were in the file at one moment. Must not: read a file whose reads have effects, as in
 * /proc, or one of NFS or FUSE, which may wait while the link falls silent.
 */
#include "lent.h"
#include "home/shm/exclusive_shm.h"
#include "home/core/deputy.h"
#include "direct.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/file.h"
#include "image/at_home.h"

#define WORTH_BYTES (64 << 10)
#define ZFS_MAGIC 0x2fc12fc1 /* ZFS_SUPER_MAGIC in include/sys/fs/zfs.h of OpenZFS */

/* Besides those that have leases. */
static const uint32_t unleased[] = {ZFS_MAGIC, F2FS_SUPER_MAGIC, SQUASHFS_MAGIC, EROFS_SUPER_MAGIC_V1};

/* An overlay hides the type of its layers. But it passes this question on to the one that has the file's content
 * (ovl_fiemap() in fs/overlayfs/inode.c), and NFS and FUSE do not know it. */
static bool has_extents(int fd)
{
	return ioctl(fd, FS_IOC_FIEMAP, &(struct fiemap){.fm_length = 1}) == 0;
}

static bool may_be_local(uint32_t type)
{
	for (size_t i = 0; i < ARRAY_SIZE(unleased); i++) {
		if (type == unleased[i])
			return true;
	}
	return type == OVERLAYFS_SUPER_MAGIC || file_system_type_is_plain(type);
}

static bool is_local(int fd)
{
	struct statfs fs;

	return fstatfs(fd, &fs) == 0 && may_be_local((uint32_t)fs.f_type) &&
	       (fs.f_type != OVERLAYFS_SUPER_MAGIC || has_extents(fd));
}

static bool may_scan(struct shepherd *s, int fd)
{
	return !direct_forbids_ahead(s) && !direct_may_follow(s, fd);
}

int scans_offer_written(struct deputy *d, int fd)
{
	return may_scan(d->s, fd) ? writes_offer_ahead(d, fd) : 0;
}

int scans_offer_read(struct deputy *d, int fd, bool own_position)
{
	struct shepherd *s = d->s;
	struct shepherd_file f = {.loan = loan_of(LOAN_SCAN, 0, fd)}, *lent;
	struct loan_tags tags = {0};
	_cleanup_close_ int own = -1;
	struct stat st;

	if ((!own_position && !sysc_transfer_made(d->call.m.nr, d->call.m.args).at) ||
	    !may_be_local(files_system_of(s, fd)) || !may_scan(s, fd))
		return 0;
	f.own = own = proc_copy_fd(s->pid, fd);
	f.position = own_position ? POSITION_OWN : POSITION_UNKNOWN;
	if (own < 0 || !is_local(own) || (fcntl(own, F_GETFL) & (O_ACCMODE | O_DIRECT)) != O_RDONLY ||
	    fstat(own, &st) < 0 || st.st_size < WORTH_BYTES || exclusive_shm_has_file(s, &st) ||
	    at_home_has_inode(&s->maps, st.st_ino) || !(lent = lent_add(s, f)))
		return 0;
	(void)take_fd(&own);
	lent_tag_inode(&tags, &st);
	return loan_grant(d, &lent->loan, &tags);
}

/* A writer may change first what we have read already, and then what comes later. Bytes that are the same in a second
 * read were all there in between. */
bool scans_are_unchanged(struct shepherd *s, const struct shepherd_file *f, uint64_t at, struct wire_bytes read)
{
	static_assert(sizeof(s->page_buffer) >= WIRE_FILE_CONTENT_CONTENT_MAX, "for the second read");

	return pread(f->own, s->page_buffer, read.len, (off_t)at) == read.len &&
	       !memcmp(read.data, s->page_buffer, read.len);
}

/* Once its writers have closed the file, it can be lent under a lease instead. */
bool scans_must_end(struct shepherd *s, struct loan *l, enum loan_check check)
{
	if (!reads_could_lease(s, l->fd))
		return false;
	lent_count_anew(s, l->fd);
	return true;
}

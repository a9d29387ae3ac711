/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Disk space for the writes that a host has answered and that have not arrived yet.
 * Promise: the host's credit never exceeds what is allocated to a reserve on each file system that it writes, under the
 * same quotas. Must not: change a file of the process.
 *
 * A reserve is an unnamed file, which shrinks when a write finds the disk full. fallocate() on the process's own file
 * would change its times, would not cover a seek, and could not be undone while others append.
 *
 * The credit starts small, as most files are. It grows for a guest that writes much.
 */
#include "lent.h"
#include "home/core/deputy.h"
#include "home/transport/link.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fs.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/quota.h"
#include "image/window.h"
#include "wire/direct.h"

static constexpr uint32_t SMALL_CREDIT = 256 << 10;
static constexpr uint32_t LARGE_CREDIT = 8 << 20;
static constexpr size_t FEW_FILES = 16; /* Each may need one block more than its writes have cost. */
static constexpr unsigned MANY_WRITES = 8;
static constexpr uint64_t IDLE_NS = 50 * NSEC_PER_MSEC; /* So long a reserve waits for the next file. */

/* Returns the file's size for a credit. The surplus is for metadata and partial blocks. */
static uint64_t bytes_for(uint32_t credit)
{
	return credit + credit / 2;
}

static struct account account_of(int fd)
{
	struct fsxattr attributes = {};
	struct stat st = {};

	if (fstat(fd, &st) < 0 || !quota_applies(fd))
		return (struct account){.dev = st.st_dev};
	(void)ioctl(fd, FS_IOC_FSGETXATTR, &attributes);
	return (struct account){st.st_dev, st.st_uid, st.st_gid, attributes.fsx_projid};
}

static bool is_same_account(struct account a, struct account b)
{
	return a.dev == b.dev && a.uid == b.uid && a.gid == b.gid && a.project == b.project;
}

/* The host answers seeks and writes up to WINDOW_PLACE_END, so the file system must allow files of that size. */
static int open_in(const char *directory, struct account account)
{
	_cleanup_close_ int fd = -1;
	struct statx st;

	if (statx(AT_FDCWD, directory, AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, STATX_TYPE, &st) < 0 ||
	    makedev(st.stx_dev_major, st.stx_dev_minor) != account.dev)
		return -1;
	fd = open(directory, O_TMPFILE | O_WRONLY | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0 || !is_same_account(account_of(fd), account) || lseek(fd, WINDOW_PLACE_END / 2 * 3, SEEK_SET) < 0)
		return -1;
	return take_fd(&fd);
}

/* inotify reports an unnamed file to those who watch its directory. So the file's own directory is tried last. */
static int open_beside(const struct shepherd *s, int own, struct account account)
{
	char link[40], name[PATH_MAX], path[PATH_MAX + 40];
	int fd = open_in(DIRECT_TEMPORARY_DIR, account), root;

	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", own);
	root = snprintf(path, sizeof(path), "%s", proc_path(s->pid, "root"));
	(void)snprintf(path + root, sizeof(path) - (size_t)root, "%s",
		       proc_path_inside(s->pid, maps_link_name(link, name, sizeof(name))));
	for (char *slash = path + root; fd < 0 && (slash = strchr(slash, '/')); slash++) {
		*slash = '\0';
		fd = open_in(path, account);
		*slash = '/';
	}
	return fd;
}

/* A failed fallocate() may have taken all that was free. */
static bool grow(struct reserve *r, uint32_t credit)
{
	uint64_t bytes = bytes_for(credit);

	if (r->bytes >= bytes)
		return true;
	if (writes_have_space(r->fd, bytes) && fallocate(r->fd, 0, (off_t)r->bytes, (off_t)(bytes - r->bytes)) == 0)
		r->bytes = bytes;
	else
		(void)!ftruncate(r->fd, (off_t)r->bytes);
	return r->bytes == bytes;
}

static void close_unused(void *arg)
{
	struct reserves *all = arg;

	all->idle = nullptr;
	for (struct reserve **at = &all->first, *r; (r = *at);) {
		if (r->files) {
			at = &r->next;
			continue;
		}
		*at = r->next;
		(void)close(r->fd);
		all->closed_ns = clock_mono_ns();
		free(r);
	}
}

void reserves_forget(struct shepherd *s)
{
	if (s->loop) /* else the timer has ended with the loop of the process's parent */
		loop_remove(s->loans->reserves.idle);
	close_unused(&s->loans->reserves);
}

static int tell_credit(struct shepherd *s, uint64_t arrived)
{
	return wire_file_credit_encode(&(struct wire_file_credit){arrived, s->loans->reserves.credit},
				       link_out(s->link));
}

/* Returns true if the credit has grown. */
static bool raise_credit(struct reserves *all)
{
	if (all->credit == LARGE_CREDIT)
		return false;
	for (struct reserve *r = all->first; r; r = r->next) {
		if (!grow(r, LARGE_CREDIT))
			return false;
	}
	all->credit = LARGE_CREDIT;
	return true;
}

void reserve_release(struct shepherd *s, struct reserve *r)
{
	struct reserves *all = &s->loans->reserves;

	if (!r || --r->files || !s->loop)
		return;
	loop_remove(all->idle);
	all->idle = loop_add_timer(s->loop, clock_mono_ns() + IDLE_NS, close_unused, all);
}

struct reserve *reserve_take(struct shepherd *s, int own)
{
	struct reserves *all = &s->loans->reserves;
	struct account account = account_of(own);
	struct reserve *r = all->first;

	if (!r)
		all->credit = SMALL_CREDIT;
	while (r && !is_same_account(r->account, account))
		r = r->next;
	if (!r) {
		_cleanup_close_ int fd = open_beside(s, own, account);

		if (fd < 0 || !(r = malloc(sizeof(*r))))
			return nullptr;
		*r = (struct reserve){.next = all->first, .account = account, .fd = take_fd(&fd)};
		all->first = r;
	}
	if (++r->files > FEW_FILES)
		(void)raise_credit(all);
	if (grow(r, all->credit) && (r->files <= FEW_FILES || all->credit == LARGE_CREDIT))
		return r;
	reserve_release(s, r);
	return nullptr;
}

bool reserve_spend(struct reserve *r, uint64_t bytes)
{
	if (!r->bytes)
		return false;
	r->bytes -= MIN(r->bytes, bytes);
	return ftruncate(r->fd, (off_t)r->bytes) == 0;
}

bool reserves_may_have_failed(const struct deputy *d, int64_t ret)
{
	const struct reserves *all = &d->s->loans->reserves;
	bool can_repeat = sysc_stores(d->call.m.nr) || sysc_transfer(d->call.m.nr).writes;

	return (ret == -ENOSPC || ret == -EDQUOT) && can_repeat && (all->first || all->closed_ns > d->call.started_ns);
}

int reserves_note_trip(struct shepherd *s)
{
	return raise_credit(&s->loans->reserves) ? tell_credit(s, 0) : 0;
}

/* A guest that makes many small writes gets the large credit early, because a window needs that. */
int reserves_note_arrival(struct shepherd *s, struct shepherd_file *f, uint64_t cost)
{
	struct reserves *all = &s->loans->reserves;
	bool is_due = cost - all->told >= all->credit / 8;
	int r;

	if (++f->writes == MANY_WRITES)
		is_due |= raise_credit(all);
	if (!is_due || s->state == SHEPHERD_ENDS)
		return 0;
	all->told = cost;
	r = tell_credit(s, cost);
	return r < 0 ? r : shepherd_send(s);
}

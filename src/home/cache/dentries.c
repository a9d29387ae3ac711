/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The host finds names in its copies of listings (src/guest/cache/dentries.c). We say which of those are still true.
 * Promise: a directory is called reached only if its name leads to it now and the process may search it; and unchanged
 * only if no name in it has come or gone. Must not: make anybody wait, or keep a file system busy that the process does
 * not keep busy itself: so only directories on the mounts of its root, its working directory and its program are
 * opened.
 *
 * A file system sets a directory's ctime before a change of its names shows, and lists it only between changes.
 * Delegations (F_SETDELEG, Linux 6.19) would tell of changes beforehand, but not of mounts, and they make others' mkdir
 * or rename end with EINTR.
 */
#include "dentries.h"
#include "home/core/lookup.h"

#include <fcntl.h>
#include <limits.h>
#include <linux/fs.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"

#define IDENTITY (STATX_BASIC_STATS | STATX_MNT_ID)
#define MOUNTS_MOST (4U << 20) /* bytes */

struct directory {
	int fd;
	uint8_t parent;
	char name[NAME_MAX + 1];
	struct statx was; /* when it was opened, or listed */
};

struct paths {
	pid_t pid;
	struct directory v[NAMES_SLOTS];
	uint64_t open, listed;
	int mounts; /* tells of each change of the process's mounts: proc_pid_mounts(5) */
	char *mounted; /* its text; nullptr: not read since the last change */
	struct buf entries;
};

struct paths *dentries_new(pid_t pid)
{
	struct paths *p = calloc(1, sizeof(*p));
	const char *path;

	if (!p)
		return nullptr;
	path = proc_path(pid, "mounts");
	p->pid = pid;
	p->mounts = open(path, O_RDONLY | O_CLOEXEC);
	return p;
}

static void close_directories(struct paths *p, uint64_t set)
{
	for (uint64_t left = set & p->open; left; left &= left - 1)
		(void)close(p->v[__builtin_ctzll(left)].fd);
	p->open &= ~set;
	p->listed &= ~set;
}

void dentries_close_all(struct paths *p)
{
	close_directories(p, UINT64_MAX);
}

void dentries_close_removed(struct paths *p)
{
	for (uint64_t left = p->open; left; left &= left - 1) {
		unsigned slot = (unsigned)__builtin_ctzll(left);
		struct stat st;

		if (fstat(p->v[slot].fd, &st) < 0 || !st.st_nlink)
			close_directories(p, names_bit(slot));
	}
}

void dentries_free(struct paths *p)
{
	if (!p)
		return;
	dentries_close_all(p);
	cleanup_closep(&p->mounts);
	buf_release(&p->entries);
	free(p->mounted);
	free(p);
}

int dentries_descriptor(const struct paths *p, unsigned slot, struct statx *ret)
{
	if (slot >= NAMES_SLOTS || !(p->open & names_bit(slot)))
		return -1;
	*ret = p->v[slot].was;
	return p->v[slot].fd;
}

static const char *link_to(const struct paths *p, unsigned start, char link[static PROC_PATH_SIZE])
{
	return proc_format_path(link, p->pid, "%s", start == NAMES_ROOT ? "root" : "cwd");
}

static bool look_at_start(const struct paths *p, unsigned start, struct statx *ret)
{
	char link[PROC_PATH_SIZE];

	return statx(AT_FDCWD, link_to(p, start, link), AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC, IDENTITY, ret) == 0;
}

static bool is_same(const struct statx *a, const struct statx *b)
{
	return a->stx_ino == b->stx_ino && a->stx_mnt_id == b->stx_mnt_id && a->stx_dev_major == b->stx_dev_major &&
	       a->stx_dev_minor == b->stx_dev_minor;
}

/* What its name leads to now. */
static bool look_up(const struct paths *p, const struct directory *d, struct statx *ret)
{
	struct statx root;

	if (d->parent >= NAMES_SLOTS)
		return look_at_start(p, d->parent, ret);
	if (!(p->open & names_bit(d->parent)))
		return false;
	/* For the process ".." ends at its root, for us it does not. */
	if (names_is_dots(d->name) && (!look_at_start(p, NAMES_ROOT, &root) || is_same(&root, &p->v[d->parent].was)))
		return false;
	return lookup_at(p->v[d->parent].fd, d->name, IDENTITY, ret);
}

static bool has_on_mount(const struct paths *p, const char *what, uint64_t mount)
{
	struct statx x;

	return statx(AT_FDCWD, proc_path(p->pid, "%s", what), AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC, IDENTITY, &x) ==
		   0 &&
	       x.stx_mnt_id == mount;
}

/* An interpreter looks for its modules beside its program. */
static bool is_busy_anyway(const struct paths *p, const struct directory *d)
{
	uint64_t mount = d->was.stx_mnt_id;

	return d->parent >= NAMES_SLOTS || mount == p->v[d->parent].was.stx_mnt_id || has_on_mount(p, "cwd", mount) ||
	       has_on_mount(p, "exe", mount);
}

/* Its times are left alone where we may say so. */
static int open_quietly(int place)
{
	int fd = openat(place, ".", O_RDONLY | O_CLOEXEC | O_NOATIME);

	return fd >= 0 ? fd : openat(place, ".", O_RDONLY | O_CLOEXEC);
}

static void open_directory(struct paths *p, const struct wire_names_directory *asked)
{
	struct directory *d = &p->v[asked->slot];
	_cleanup_close_ int place = -1, fd = -1;
	struct statx x;
	char link[PROC_PATH_SIZE];

	d->parent = asked->parent;
	if (d->parent > NAMES_CWD || wire_str_copy(d->name, sizeof(d->name), asked->name) < 0 || strchr(d->name, '/') ||
	    !look_up(p, d, &d->was) || !S_ISDIR(d->was.stx_mode) || !is_busy_anyway(p, d))
		return;
	/* A mount that is yet to be made, or a server, hears nothing of O_PATH. */
	place = d->parent >= NAMES_SLOTS ? open(link_to(p, d->parent, link), O_PATH | O_CLOEXEC)
					 : openat(p->v[d->parent].fd, d->name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	if (place < 0 || !lookup_at(place, "", IDENTITY, &x) || !is_same(&x, &d->was) || !file_leases_tell_all(place))
		return;
	fd = open_quietly(place);
	if (fd < 0)
		return;
	d->fd = take_fd(&fd);
	p->open |= names_bit(asked->slot);
}

/* Elsewhere a name may be found that is not listed as such. */
static bool has_plain_names(int fd)
{
	int flags = 0;

	return ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0 && !(flags & (FS_CASEFOLD_FL | FS_ENCRYPT_FL));
}

/* A listing tells of the file below a mount, which may be that of a link. So an entry has no type that is called like
 * any mount point, or that would be written otherwise among them. */
static bool hide_covered(struct paths *p, uint8_t *entries, size_t n)
{
	char text[NAME_MAX + 3];
	struct names_entry e;

	if (!p->mounted && file_read_all(proc_path(p->pid, "mounts"), MOUNTS_MOST, &p->mounted, nullptr) < 0)
		return false;
	for (size_t at = 0; names_entry(entries, n, at, &e); at = e.next) {
		(void)snprintf(text, sizeof(text), "/%s ", e.name);
		if (e.type != DT_DIR && (strpbrk(e.name, " \t\n\\#") || strstr(p->mounted, text)))
			entries[at + offsetof(struct dirent64, d_type)] = DT_UNKNOWN;
	}
	return true;
}

/* Appends its entries. -1: they are too many, or not to be relied on. */
static ssize_t list_directory(struct paths *p, unsigned slot)
{
	struct directory *d = &p->v[slot];
	uint8_t *to = buf_reserve(&p->entries, NAMES_LISTING_MOST);
	struct statx x;
	ssize_t n;

	p->listed &= ~names_bit(slot);
	if (!to || !lookup_settled(d->fd, &x) || x.stx_size > 2 * NAMES_LISTING_MOST || !has_plain_names(d->fd) ||
	    lseek(d->fd, 0, SEEK_SET) < 0)
		return -1;
	n = lookup_list(d->fd, to, NAMES_LISTING_MOST);
	if (n < 0 || !lookup_is_open(d->fd) || !hide_covered(p, to, (size_t)n))
		return -1;
	buf_commit(&p->entries, (size_t)n);
	d->was.stx_ctime = x.stx_ctime;
	p->listed |= names_bit(slot);
	return n;
}

void dentries_learn(struct paths *p, const struct wire_names_want *want, struct wire_names *m,
		    struct wire_names_listing *listings)
{
	struct wire_list cursor = want->learn;
	struct wire_names_directory asked;
	size_t at = 0;

	close_directories(p, ~want->keep);
	buf_release(&p->entries);
	while (p->mounts >= 0 && wire_names_directory_next(&cursor, &asked)) {
		ssize_t n = -1;

		if (asked.slot >= NAMES_SLOTS)
			continue;
		if (!(p->open & names_bit(asked.slot)))
			open_directory(p, &asked);
		if (p->open & names_bit(asked.slot))
			n = list_directory(p, asked.slot);
		if (n >= 0)
			listings[m->listings.count++] = (struct wire_names_listing){asked.slot, {nullptr, (uint32_t)n}};
	}
	for (uint32_t i = 0; i < m->listings.count; at += listings[i++].entries.len)
		listings[i].entries.data = buf_head(&p->entries) + at;
	m->listings.items = listings;
}

/* Its mode and its access list are as they were while its ctime is. */
static bool check_directory(struct paths *p, unsigned slot)
{
	const struct directory *d = &p->v[slot];
	struct statx x;

	if (!look_up(p, d, &x) || !is_same(&x, &d->was))
		return false;
	if (!lookup_same_ctime(&x, &d->was))
		p->listed &= ~names_bit(slot);
	return (p->listed & names_bit(slot)) || lookup_is_open(d->fd);
}

void dentries_check(struct paths *p, uint64_t set, struct wire_names *m)
{
	struct pollfd mounts = {.fd = p->mounts, .events = POLLPRI};

	for (uint64_t left = set & p->open; left; left &= left - 1) {
		unsigned slot = (unsigned)__builtin_ctzll(left);

		if (!check_directory(p, slot))
			close_directories(p, names_bit(slot));
	}
	/* A mount changes no ctime, and may cover a file with a link. */
	if (poll(&mounts, 1, 0) != 0) {
		dentries_close_all(p);
		free(take_ptr(p->mounted));
	}
	m->reached = set & p->open;
	m->listed = set & p->listed;
}

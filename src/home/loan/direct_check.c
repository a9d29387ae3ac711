/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether a file that the deputy has open can be a direct file (direct.c), and of which kind.
 * Promise: what cannot be found out counts against it. Must not: change the file, or tell the host anything.
 *
 * Whatever its file system, a file is not direct if its descriptor is SYSC_DIRECT_FDS or higher; if it is open for
 * writing and is set-user-ID or set-group-ID, or the process has an RLIMIT_FSIZE; or if it is a standard stream of a
 * process whose parent is outside the node's container; or if shared memory of the process has stayed at home, in
 * which a call of the host's kernel would find no buffer. The host refuses it if the process has a writable shared
 * mapping of a file other than a named semaphore or Java's statistics, or if an open there has lately been too slow
 * (guest/loan/direct_offers.c).
 */
#include "direct_table.h"
#include "home/memory/shared_objects.h"
#include "lent.h"
#include "sharers.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/kcmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/file.h"

bool direct_is_named_loose(const struct direct *all, const char *path)
{
	size_t n;

	for (const char *dir = all->loose; *dir; dir += n + !!dir[n]) {
		n = strcspn(dir, " ");
		if (n && strncmp(path, dir, n) == 0 && (path[n] == '/' || dir[n - 1] == '/'))
			return true;
	}
	return false;
}

bool direct_read_path(const struct direct_file *f, char ret[static PATH_MAX])
{
	char link[40];
	ssize_t n;

	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", f->own);
	n = readlink(link, ret, PATH_MAX - 1);
	ret[n < 0 ? 0 : n] = '\0';
	return n > 0;
}

static bool hosts_write_there(const struct shepherd *s, uint64_t type)
{
	return direct_may_write(type) || (s->loans->direct->fuse_as_nfs && direct_kind_of(type) == DIRECT_LOOSE);
}

/* Only then do we take a copy of the descriptor: file_systems.c. */
static bool file_system_suits(const struct shepherd *s, int fd)
{
	uint32_t type = files_system_of(s, fd);
	enum direct_kind kind = direct_kind_of(type);

	if (kind != DIRECT_LOOSE)
		return kind != DIRECT_NONE;
	return s->loans->direct->loose[0] && (hosts_write_there(s, type) || proc_fd_is_read_only(s->pid, fd));
}

static bool host_may_write(const struct shepherd *s, const struct direct_file *f, uint64_t type)
{
	struct rlimit limit;

	if (!hosts_write_there(s, type))
		return false;
	return !(f->st.st_mode & (S_ISUID | S_ISGID)) && prlimit(s->pid, RLIMIT_FSIZE, nullptr, &limit) == 0 &&
	       limit.rlim_cur == RLIM_INFINITY;
}

/* The host has an open file of its own, and closes it whenever it gives the file back. If that is open for writing, its
 * kernel tells each watcher that a writer is done (IN_CLOSE_WRITE). So that must not be home's kernel, and the
 * administrator must have named the directory, as one that no host watches. */
static bool host_may_close(const struct shepherd *s, const struct direct_file *f)
{
	char path[PATH_MAX];

	return s->loans->direct->unwatched ||
	       (!direct_find_host(s, s->link)->same_kernel && direct_read_path(f, path) &&
		direct_is_named_loose(s->loans->direct, path));
}

static enum direct_kind kind_of(const struct shepherd *s, const struct direct_file *f, uint64_t type)
{
	enum direct_kind kind = direct_kind_of(type);

	if (kind == DIRECT_NONE || ((f->flags & O_ACCMODE) != O_RDONLY && !host_may_write(s, f, type)))
		return DIRECT_NONE;
	if (!f->st.st_nlink)
		return kind == DIRECT_LOCAL && (f->flags & (O_ACCMODE | O_APPEND)) == O_RDWR ? DIRECT_TEMPORARY
											     : DIRECT_NONE;
	if ((f->flags & O_ACCMODE) != O_RDONLY && !host_may_close(s, f))
		return DIRECT_NONE;
	if (kind == DIRECT_LOCAL)
		return direct_find_host(s, s->link)->same_kernel ? kind : DIRECT_NONE;
	/* Two clients would write behind the same end. */
	return kind == DIRECT_LOOSE && (!s->loans->direct->loose[0] || (f->flags & O_APPEND)) ? DIRECT_NONE : kind;
}

bool direct_look_at(struct shepherd *s, int fd, struct direct_file *f)
{
	struct statfs fs;

	if (!file_system_suits(s, fd))
		return false;
	f->own = proc_copy_fd(s->pid, fd);
	f->flags = fcntl(f->own, F_GETFL);
	if (f->flags < 0 || (f->flags & (O_PATH | O_DIRECT | O_ASYNC)) || fstat(f->own, &f->st) < 0 ||
	    !S_ISREG(f->st.st_mode) || fstatfs(f->own, &fs) < 0)
		return false;
	f->kind = kind_of(s, f, (uint64_t)fs.f_type);
	return f->kind != DIRECT_NONE;
}

/* Follows a block device's directory in sysfs down through partitions, LVM and RAID. cryptsetup(8) gives its devices a
 * UUID that begins with CRYPT-. */
static bool lies_on_encryption(const char *device, unsigned depth)
{
	_cleanup_closedir_ DIR *below = nullptr;
	char path[PATH_MAX], uuid[8];
	const struct dirent *e;

	if (depth > 8 || access(device, F_OK) < 0)
		return true;
	(void)snprintf(path, sizeof(path), "%s/dm/uuid", device);
	if (file_read_small(path, uuid, sizeof(uuid)) > 0 && strncmp(uuid, "CRYPT-", 6) == 0)
		return true;
	(void)snprintf(path, sizeof(path), "%s/partition", device);
	if (access(path, F_OK) == 0) {
		(void)snprintf(path, sizeof(path), "%s/..", device);
		return lies_on_encryption(path, depth + 1);
	}
	(void)snprintf(path, sizeof(path), "%s/slaves", device);
	below = opendir(path);
	while (below && (e = readdir(below))) {
		(void)snprintf(path, sizeof(path), "%s/slaves/%s", device, e->d_name);
		if (e->d_name[0] != '.' && lies_on_encryption(path, depth + 1))
			return true;
	}
	return false;
}

bool direct_is_encrypted(const struct shepherd *s, int own)
{
	char text[PATH_MAX];
	struct statx x;
	struct stat st;
	dev_t device;

	if (statx(own, "", AT_EMPTY_PATH, STATX_MNT_ID, &x) < 0 || (x.stx_attributes & STATX_ATTR_ENCRYPTED))
		return true;
	device = makedev(x.stx_dev_major, x.stx_dev_minor);
	if (!x.stx_dev_major) { /* Btrfs names its disk only as the source of the mount. */
		const char *source = proc_mount_source(s->pid, x.stx_mnt_id, text, sizeof(text)) == 0
					 ? strchr(text, '/')
					 : nullptr;

		if (!source || stat(source, &st) < 0 || !S_ISBLK(st.st_mode))
			return true;
		device = st.st_rdev;
	}
	(void)snprintf(text, sizeof(text), "/sys/dev/block/%u:%u", major(device), minor(device));
	return lies_on_encryption(text, 0);
}

bool direct_may_follow(struct shepherd *s, int fd)
{
	struct direct_file f = {.own = -1};
	bool may = s->loans->direct->allowed && direct_find_host(s, s->link) && direct_look_at(s, fd, &f);

	cleanup_closep(&f.own);
	return may;
}

/* The process's descriptors of the same open file. False: too many, or on a loose file system another open file. */
static bool find_numbers(const struct shepherd *s, int fd, struct direct_file *f)
{
	_cleanup_closedir_ DIR *dir = nullptr;
	const struct dirent *e;
	struct stat st;

	f->loan.fds[f->loan.fds_n++] = fd;
	if (s->loans->direct->numbers[fd].has == NUMBER_SINGLE && f->kind != DIRECT_LOOSE)
		return true;
	dir = opendir(proc_path(s->pid, "fd"));
	while (dir && (e = readdir(dir))) {
		long other = strtol(e->d_name, nullptr, 10), r;

		if (e->d_name[0] == '.' || other == fd)
			continue;
		r = syscall(SYS_kcmp, s->pid, s->pid, KCMP_FILE, (unsigned long)fd, other);
		if (r < 0 || (r == 0 && (other >= SYSC_DIRECT_FDS || f->loan.fds_n == LOAN_FDS)))
			return false;
		if (r == 0)
			f->loan.fds[f->loan.fds_n++] = (int)other;
		else if (f->kind == DIRECT_LOOSE && fstatat(dirfd(dir), e->d_name, &st, 0) == 0 &&
			 st.st_ino == f->st.st_ino && st.st_dev == f->st.st_dev)
			return false;
	}
	return dir;
}

/* By its number alone: Btrfs tells another device in /proc/PID/maps than to stat(). */
static bool may_be_mapped(const struct shepherd *s, const struct stat *st)
{
	for (size_t i = 0; i < s->maps.files_n; i++) {
		if (s->maps.files[i].ino == st->st_ino)
			return true;
	}
	return false;
}

bool direct_read_position(const struct shepherd *s, const struct direct_file *f, uint64_t *ret)
{
	struct proc_fd info;

	if (proc_read_fd(s->pid, f->loan.fds[0], &info) < 0)
		return false;
	*ret = info.position;
	return !info.locked || (f->kind != DIRECT_LOOSE && fcntl(f->own, F_GETLEASE) == F_UNLCK);
}

/* As after nsenter(1). We cannot see whether the parent uses the same open file. */
static bool may_be_from_outside(const struct shepherd *s, const struct direct_file *f)
{
	bool standard = false;
	struct proc_stat st;

	for (size_t i = 0; i < f->loan.fds_n; i++)
		standard |= f->loan.fds[i] <= STDERR_FILENO;
	return standard && (proc_read_stat(s->pid, &st) < 0 || !st.ppid);
}

bool direct_is_free(struct shepherd *s, int fd, struct direct_file *f)
{
	if (!shared_objects_are_semaphores(s) || !find_numbers(s, fd, f))
		return false;
	for (size_t i = 0; i < f->loan.fds_n; i++) {
		if (files_is_lent(s, f->loan.fds[i]) || direct_has_number(s, f->loan.fds[i]))
			return false;
	}
	if ((f->kind == DIRECT_LOOSE || f->kind == DIRECT_TEMPORARY) && may_be_mapped(s, &f->st))
		return false;
	/* Of an old temporary file another process may have a mapping and no descriptor. */
	return direct_is_own(s, fd) ||
	       (f->kind != DIRECT_TEMPORARY && !may_be_from_outside(s, f) &&
		sharers_find(s, (struct sharers_question){fd, .duplicates = true}) == SHARERS_NONE);
}

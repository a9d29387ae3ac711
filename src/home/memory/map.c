/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The guest maps a file: so does its deputy, from whose mapping the pages will come.
 * Promise: the deputy has the file at the guest's own address, or nothing has changed and the call is made when the
 * process is home. Must not: cover what the deputy itself needs; map what a host cannot stand in for.
 *
 * A guest comes home to truncate a file that it maps, and for any truncation by openat2(). But it keeps its pages if
 * another process or a child of vfork() truncates the file, or if it names the file by a link of its own to
 * /proc/self/fd.
 */
#include "map.h"
#include "home/shm/exclusive_shm.h"
#include "home/core/buffers.h"
#include "home/core/deputy.h"
#include "leases.h"
#include "home/core/lookup.h"
#include "home/core/mailbox.h"
#include "mappings.h"
#include "per_cpu.h"
#include "precopy.h"
#include "unmapped.h"
#include "home/signal/stop.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/file.h"
#include "image/at_home.h"
#include "wire/reasons.h"

#define HUGE_BLOCK (2U << 20)
#define NONE (-1)
#define FILES_MOST \
	((1U << BUILD_FILE_BITS) - 64) /* in one stay; some numbers are for what the deputy maps for itself */

/* Calls that make a file shorter. */
static const struct {
	unsigned nr;
	int8_t dir, name, length,
	    flags; /* arguments; NONE: there is none. A name without dir: from the working directory */
} cuts[] = {
    {SYS_ftruncate, 0, NONE, 1, NONE}, {SYS_truncate, NONE, 0, 1, NONE}, {SYS_open, NONE, 0, NONE, 1},
    {SYS_creat, NONE, 0, NONE, NONE},  {SYS_openat, 0, 1, NONE, 2},
};

static bool ranges_overlap(uint64_t start, uint64_t end, uint64_t at, uint64_t size)
{
	return at < end && start < at + size;
}

static bool well_formed(const struct wire_call *m)
{
	const uint64_t *args = m->args;

	return !m->segments.len && args[0] && args[1] && !((args[0] | args[1]) & (IMAGE_PAGE - 1)) &&
	       args[1] <= IMAGE_TASK_END && args[0] <= IMAGE_TASK_END - args[1] && (args[3] & MAP_FIXED);
}

/* A regular file whose pages are ordinary ones. Unless it is code, nobody may write it meanwhile: the guest gets
 * copies of its pages. */
static bool can_be_lent(struct shepherd *s, const uint64_t args[6], size_t *ret_lease)
{
	bool shared = (args[3] & MAP_TYPE) != MAP_PRIVATE;
	bool is_code = (args[2] & PROT_EXEC) || (args[3] & MAP_DENYWRITE); /* The dynamic loader passes that flag. */
	struct statx st;
	const char *path = proc_path(s->pid, "fd/%d", (int)args[4]);

	if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_TYPE | STATX_INO, &st) < 0)
		return errno == ENOENT; /* the kernel will say EBADF */
	if (at_home_has_inode(&s->maps, st.stx_ino))
		return false;
	/* hugetlbfs tells the size of its pages here, and wants addresses to match. */
	if (!S_ISREG(st.stx_mode) || st.stx_blksize >= HUGE_BLOCK || ((args[2] & PROT_EXEC) && per_cpu_forbid(s, path)))
		return false;
	return (!shared && is_code) || leases_take(s, (int)args[4], shared, ret_lease) == 0;
}

/* Does the deputy need what lies there? */
static bool in_the_way(const struct shepherd *s, uint64_t start, uint64_t end)
{
	const struct image_maps *m = &s->maps;

	for (size_t i = maps_above(m->v, m->n, sizeof(*m->v), start); i < m->n && m->v[i].start < end; i++) {
		if (m->v[i].flags & (VMA_VDSO | VMA_VVAR))
			return true;
	}
	return buffers_scratch_is_used(s, start, end) ||
	       (mailbox_size(s) && ranges_overlap(start, end, MAILBOX_AT, mailbox_size(s)));
}

bool map_is_needed(const struct shepherd *s, uint64_t start, uint64_t end)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		const struct deputy *d = s->threads[i];
		uint64_t from, to;

		if (buffers_in_place(d, &from, &to) && ranges_overlap(start, end, from, to - from))
			return true;
		for (size_t k = 0; d->restart.live && k < ARRAY_SIZE(d->restart.args); k++) {
			if (ranges_overlap(start, end, d->restart.args[k], 1))
				return true;
		}
	}
	return in_the_way(s, start, end);
}

static int send_mapped(struct deputy *d, size_t lease)
{
	struct shepherd *s = d->s;
	struct wire_mapped m = {.seq = d->call.m.seq, .tid = d->call.m.tid};
	const struct image_vma *v;
	int r = maps_read_one(&s->maps, s->pid, d->call.m.args[0]);

	if (r < 0)
		return r;
	v = maps_find(&s->maps, d->call.m.args[0]);
	m.file = v ? v->file : 0;
	r = m.file ? leases_note_file(s, lease, m.file) : -EPROTO;
	return r < 0 ? r : wire_mapped_encode(&m, link_out(s->link));
}

/* Names that lead us to our own descriptors, and where the process's are in its directory of /proc. */
static const struct {
	const char *begins, *there;
} selves[] = {
    {"/proc/self/", ""},    {"/proc/thread-self/", ""}, {"/dev/fd/", "fd/"},
    {"/dev/stdin", "fd/0"}, {"/dev/stdout", "fd/1"},    {"/dev/stderr", "fd/2"},
};

static void absolute_path(pid_t pid, const char *name, char *ret, size_t cap)
{
	const char *there = "root";

	for (size_t i = 0; i < ARRAY_SIZE(selves); i++) {
		if (strncmp(name, selves[i].begins, strlen(selves[i].begins)) == 0) {
			there = selves[i].there;
			name += strlen(selves[i].begins);
			break;
		}
	}
	(void)snprintf(ret, cap, "%s%s", proc_path(pid, "%s", there), name);
}

/* We lack the process's capabilities. 1: found. */
static int ask_deputy(struct deputy *d, int fd, uint64_t name, struct stat *ret)
{
	uint64_t at = 0;
	int64_t v = 0;
	int r = d->call.by_mail ? -EACCES : buffers_aside(d, &at);

	if (r == 0)
		r = tracee_mask_all(&d->t);
	if (r == 0)
		r = tracee_syscall(&d->t, &v, SYS_newfstatat, (uint64_t)fd, name, at, 0, 0, 0);
	if (r < 0 || v < 0)
		return r;
	r = tracee_read(&d->t, at, ret, sizeof(*ret));
	return r < 0 ? r : 1;
}

/* For us an absolute link begins at our root, and ".." does not end at the process's. */
static bool may_mislead(pid_t pid, int fd, const char *name)
{
	struct open_how how = {.flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_NO_SYMLINKS};
	_cleanup_close_ int start = -1, end = -1;

	if (!*name || lookup_same_tree(pid))
		return false;
	if (strstr(name, ".."))
		return true;
	if (*name == '/' || fd == AT_FDCWD)
		start = open(proc_path(pid, "%s", *name == '/' ? "root" : "cwd"), O_PATH | O_CLOEXEC);
	else
		start = open(proc_path(pid, "fd/%d", fd), O_PATH | O_CLOEXEC);
	end = (int)syscall(SYS_openat2, start, name + strspn(name, "/"), &how, sizeof(how));
	return end < 0 && errno != ENOENT;
}

/* What the call in row i is about, as the process sees it. 1: found. */
static int find_file(struct deputy *d, size_t i, struct stat *ret)
{
	const uint64_t *args = d->call.m.args;
	int fd = cuts[i].dir == NONE ? AT_FDCWD : (int)args[cuts[i].dir];
	const char *name = "";
	char path[PATH_MAX + 60];

	if (cuts[i].name != NONE)
		name = (const char *)d->local + (d->call.args[cuts[i].name] - d->call.base);
	if (may_mislead(d->t.pid, fd, name))
		return ask_deputy(d, fd, d->call.args[cuts[i].name], ret);
	if (*name == '/')
		absolute_path(d->t.pid, name, path, sizeof(path));
	else if (fd == AT_FDCWD)
		(void)snprintf(path, sizeof(path), "%s/%s", proc_path(d->t.pid, "cwd"), name);
	else
		(void)snprintf(path, sizeof(path), "%s%s%s", proc_path(d->t.pid, "fd/%d", fd), *name ? "/" : "", name);
	if (stat(path, ret) == 0)
		return 1;
	return errno == EACCES && *name ? ask_deputy(d, fd, d->call.args[cuts[i].name], ret) : 0;
}

/* Its flags are in memory, and may have the name looked up in other ways. */
static bool is_openat2_that_empties(const struct deputy *d)
{
	uint64_t flags, at = d->call.args[2] - d->call.base;

	if (d->call.m.nr != SYS_openat2 || at > d->image_size || d->image_size - at < sizeof(flags))
		return false;
	memcpy(&flags, d->local + at, sizeof(flags));
	return flags & O_TRUNC;
}

/* Is some of the file mapped beyond that length? By its number alone: Btrfs tells another device in /proc/PID/maps than
 * to stat(). */
static bool maps_beyond(const struct image_maps *m, uint64_t ino, uint64_t length)
{
	for (size_t k = 0; k < m->n; k++) {
		const struct image_vma *v = &m->v[k];

		if (v->file && m->files[v->file - 1].ino == ino && v->offset + (v->end - v->start) > length)
			return true;
	}
	return false;
}

static bool may_open_to_write(uint64_t flags)
{
	return (flags & (O_TRUNC | O_WRONLY | O_RDWR)) && (flags & (O_CREAT | O_EXCL)) != (O_CREAT | O_EXCL);
}

int map_is_cut(struct deputy *d)
{
	const uint64_t *args = d->call.m.args;
	uint64_t length;
	struct stat st;
	size_t i = 0;
	int r;

	if (exclusive_shm_is_written(d) || is_openat2_that_empties(d))
		return true;
	while (i < ARRAY_SIZE(cuts) && cuts[i].nr != d->call.m.nr)
		i++;
	if (i == ARRAY_SIZE(cuts) || (cuts[i].flags != NONE && !may_open_to_write(args[cuts[i].flags])) ||
	    (cuts[i].name != NONE && !args[cuts[i].name]))
		return false;
	r = find_file(d, i, &st);
	if (r <= 0)
		return r;
	if (leases_has(d->s, &st) || exclusive_shm_has_file(d->s, &st)) /* it would have to wait for itself */
		return true;
	if (cuts[i].flags != NONE && !(args[cuts[i].flags] & O_TRUNC))
		return false;
	if (d->s->shares) /* its maker would keep the pages all the same */
		return false;
	length = cuts[i].length == NONE ? 0 : args[cuts[i].length];
	if (length >= (uint64_t)st.st_size) /* else the rest of its last page becomes zeros */
		length = (length + IMAGE_PAGE - 1) & ~(IMAGE_PAGE - 1);
	return maps_beyond(&d->s->maps, st.st_ino, length);
}

bool map_outlives_close(const struct deputy *d)
{
	const struct shepherd *s = d->s;
	int fd = (int)d->call.m.args[0];
	struct proc_fd info;
	struct statx st;

	if (call_is(&d->call.m) != SYSC_IS_CLOSE || s->shares) /* the mappings of such a deputy end with its execve() */
		return false;
	if (statx(AT_FDCWD, proc_path(d->t.pid, "fd/%d", fd), AT_STATX_DONT_SYNC, STATX_TYPE | STATX_MODE | STATX_INO,
		  &st) < 0 ||
	    !S_ISREG(st.stx_mode) || !maps_beyond(&s->maps, st.stx_ino, 0))
		return false;
	return proc_read_fd(d->t.pid, fd, &info) < 0 || info.holds_lock ||
	       ((st.stx_mode & (S_IXUSR | S_IXGRP | S_IXOTH)) && (info.flags & O_ACCMODE) != O_RDONLY);
}

int deputy_map(struct deputy *d, int64_t *ret_result)
{
	struct shepherd *s = d->s;
	const uint64_t *a = d->call.m.args;
	size_t lease = LEASE_NONE;
	int64_t ret = 0;
	int r;

	if (!well_formed(&d->call.m))
		return -EPROTO;
	d->call.started_ns = clock_mono_ns();
	if (s->maps.files_n >= FILES_MOST || !can_be_lent(s, a, &lease) || in_the_way(s, a[0], a[0] + a[1]))
		return call_take_home(d, REASON_CALL_HOME);
	unmapped_forget(s);
	mappings_forget(s); /* the mapping may replace its like, which has other flags */
	r = tracee_mask_all(&d->t);
	if (r == 0)
		r = tracee_syscall(&d->t, &ret, SYS_mmap, a[0], a[1], a[2], a[3], a[4], a[5]);
	if (r == 0)
		r = tracee_unmask(&d->t);
	if (d->t.stop == TRACEE_ENDED)
		return process_ended(s);
	/* The deputy has other mappings and limits of its own than the process would have at home. */
	if (r == 0 && ret == -ENOMEM)
		return call_take_home(d, REASON_CALL_HOME);
	if (r == 0 && ret == (int64_t)a[0]) {
		buffers_forget_scratch(s, a[0], a[0] + a[1]);
		r = precopy_mapped(s, &(struct image_vma){.start = a[0], .end = a[0] + a[1]});
		if (r == 0)
			r = send_mapped(d, lease);
	}
	*ret_result = ret;
	return r < 0 ? r : 1;
}

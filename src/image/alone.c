/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Shared memory without a name, and who else has it; see alone.h. */
#include "alone.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <linux/futex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/file.h"
#include "../base/file.h"
#include "../base/threads.h"

#define TEXT_MAX ((size_t)256 << 20)
#define KTHREAD 0x200000U /* PF_KTHREAD */

bool alone_find_device(uint64_t *ret)
{
	_cleanup_close_ int fd = memfd_create("godwit", MFD_CLOEXEC);
	struct stat st;

	if (fd < 0 || fstat(fd, &st) < 0)
		return false;
	*ret = (uint64_t)major(st.st_dev) << 32 | minor(st.st_dev);
	return true;
}

bool alone_has(const struct image_maps *m, size_t i, uint64_t place)
{
	const struct image_vma *v = &m->v[i];

	return (v->flags & VMA_NAMELESS) && alone_place(v, v->start) >> BUILD_FILE_SHIFT == place >> BUILD_FILE_SHIFT;
}

bool alone_part(const struct image_maps *m, size_t i, uint64_t at, uint64_t *ret_end)
{
	uint64_t place = alone_place(&m->v[i], at), until = place + (m->v[i].end - at);

	for (size_t k = 0; k < i; k++) {
		uint64_t start = alone_place(&m->v[k], m->v[k].start), end = start + (m->v[k].end - m->v[k].start);

		if (!alone_has(m, k, place) || end <= place || start >= until)
			continue;
		if (start <= place) {
			*ret_end = at + ((end < until ? end : until) - place);
			return true;
		}
		until = start;
	}
	*ret_end = at + (until - place);
	return false;
}

/* Somebody may have made a file of such a name. Home empties the memory by way of each mapping when it comes back. */
static bool can_be_rebuilt(const struct image_maps *m)
{
	uint64_t bytes = 0, dev = 0;

	if (!alone_find_device(&dev))
		return false;
	for (size_t i = 0; i < m->n; i++) {
		const struct image_vma *v = &m->v[i];

		if (!(v->flags & VMA_NAMELESS))
			continue;
		bytes += v->end - v->start;
		if (bytes > ALONE_MAX || (v->flags & VMA_LOCKED) || !v->file ||
		    !(v->flags & (VMA_MAYWRITE | VMA_FILED)) || (v->offset + (v->end - v->start)) >> BUILD_FILE_SHIFT ||
		    (!(v->flags & (VMA_FILED | VMA_RING)) && m->files[v->file - 1].dev != dev))
			return false;
	}
	return true;
}

static bool is_of(const struct image_maps *m, uint64_t dev, uint64_t ino)
{
	for (size_t i = 0; i < m->n; i++) {
		const struct image_vma *v = &m->v[i];

		if ((v->flags & VMA_NAMELESS) && m->files[v->file - 1].dev == dev && m->files[v->file - 1].ino == ino)
			return true;
	}
	return false;
}

/* 1; 0: it has not; -ESRCH: the thread has ended, and has no mappings any more; other errors: it cannot be known. */
static int thread_has_some(pid_t pid, pid_t tid, const struct image_maps *of)
{
	_cleanup_free_ char *text = nullptr;
	int r;

	r = file_read_all(proc_path(pid, "task/%d/maps", tid), TEXT_MAX, &text, nullptr);
	if (r < 0 || !*text)
		return r < 0 && r != -ENOENT ? r : -ESRCH;
	for (const char *line = text; line && *line; line = strchr(line, '\n')) {
		unsigned major, minor;
		const char *perms;
		uint64_t ino;

		line += *line == '\n';
		perms = strchr(line, ' ');
		/* sscanf() measures the whole text each time. */
		if (perms && strnlen(perms, 5) == 5 && perms[4] == 's' &&
		    sscanf(perms + 5, "%*x %x:%x %" SCNu64, &major, &minor, &ino) == 3 &&
		    is_of(of, (uint64_t)major << 32 | minor, ino))
			return 1;
	}
	return 0;
}

/* A process keeps its memory until its last thread has ended, which need not be the main one. */
static int has_some(pid_t pid, const struct image_maps *of)
{
	_cleanup_free_ pid_t *tids = nullptr;
	int r = thread_has_some(pid, pid, of);
	ssize_t n = r == -ESRCH ? thread_list(pid, &tids) : 0;

	if (n < 0)
		r = (int)n;
	for (ssize_t i = 1; tids && r == -ESRCH && i < n; i++)
		r = thread_has_some(pid, tids[i], of);
	return r == -ESRCH ? 0 : r;
}

bool alone_with_memory(pid_t pid, const struct image_maps *m, pid_t *ret_other)
{
	_cleanup_closedir_ DIR *dir = nullptr;
	struct proc_stat own, st;
	const struct dirent *d;
	bool some = false, alone = true;

	*ret_other = 0;
	for (size_t i = 0; i < m->n; i++)
		some |= (m->v[i].flags & VMA_NAMELESS) != 0;
	if (!some)
		return true;
	if (!can_be_rebuilt(m) || proc_read_stat(pid, &own) < 0)
		return false;
	dir = opendir("/proc");
	if (!dir)
		return false;
	while ((d = readdir(dir))) {
		pid_t other = (pid_t)strtol(d->d_name, nullptr, 10);
		int has;

		/* Two processes have such memory in common by fork(), and until one of them executes a program. */
		if (other <= 0 || other == pid || proc_read_stat(other, &st) < 0 || (st.flags & KTHREAD) ||
		    !((own.flags | st.flags) & PROC_FORKED))
			continue;
		has = has_some(other, m);
		alone &= has == 0;
		if (has > 0) {
			*ret_other = other;
			break;
		}
	}
	return alone;
}

bool alone_holds_lock(const struct image_maps *m, uint64_t list,
		      int (*read)(void *ctx, uint64_t addr, void *p, size_t n), void *ctx)
{
	uint64_t at = list;
	bool any = false;

	for (size_t i = 0; i < m->n; i++)
		any |= (m->v[i].flags & (VMA_FILED | VMA_AT_HOME)) != 0;
	/* Each entry lies in its mutex and begins with the address of the next; bit 0 marks a PI mutex. */
	for (int n = 0; any && at && n < ROBUST_LIST_LIMIT && read(ctx, at, &at, sizeof(at)) == 0; n++) {
		const struct image_vma *v;

		at &= ~1ULL;
		if (at == list)
			return false;
		v = maps_find(m, at);
		if (v && (v->flags & (VMA_FILED | VMA_AT_HOME)))
			return true;
	}
	return false;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which rings may travel; see io_uring.h. The fields are those of io_uring/fdinfo.c.
 *
 * As many completions as submissions do not prove a ring idle: one request may complete many times. Nor does the kernel
 * show a ring of provided buffers, whose pages it has pinned. So only libuv's rings pass, which are known to have
 * neither. libuv makes one for each epoll descriptor, of a fixed size, and sends nothing but epoll_ctl(2) through it.
 *
 * A ring passes if it has 256 entries, no request in flight and no registered files or buffers, and the process has an
 * epoll descriptor for each ring; at least one must have carried an epoll_ctl. Some versions of libuv, such as Julia
 * 1.12's, have the kernel poll a second ring, which confines the process.
 */
#include "io_uring.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/io_uring.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/file.h"
#include "../base/file.h"

#define ENTRIES 256

struct census {
	size_t rings, epolls;
	size_t requests; /* of epoll_ctl(), that the rings still show */
	size_t mappings; /* of those rings */
};

/* False: there is no such line. */
static bool read_field(const char *text, const char *name, long long *ret)
{
	const char *line = strstr(text, name);

	*ret = line ? strtoll(line + strlen(name), nullptr, 0) : 0;
	return line;
}

static bool has_field(const char *text, const char *name, long long value)
{
	long long is;

	return read_field(text, name, &is) && is == value;
}

/* A slot keeps its request after the kernel has taken it. One that was never used reads as IORING_OP_NOP. */
static bool count_requests(pid_t pid, const struct image_vma *v, struct census *c)
{
	struct io_uring_sqe slots[ENTRIES];
	struct iovec here = {slots, sizeof(slots)}, there = {(void *)(uintptr_t)v->start, sizeof(slots)};

	if (v->end - v->start != sizeof(slots) || process_vm_readv(pid, &here, 1, &there, 1, 0) != sizeof(slots))
		return false;
	for (size_t i = 0; i < ENTRIES; i++) {
		if (slots[i].opcode != IORING_OP_EPOLL_CTL && slots[i].opcode != IORING_OP_NOP)
			return false;
		c->requests += slots[i].opcode == IORING_OP_EPOLL_CTL;
	}
	return true;
}

/* libuv has one mapping for the two queues, and one for the requests. */
static bool is_mapped_as_usual(pid_t pid, const struct image_maps *m, uint64_t ino, struct census *c)
{
	size_t queues = 0, requests = 0;

	for (const struct image_vma *v = m->v; v < m->v + m->n; v++) {
		if (!(v->flags & VMA_RING) || m->files[v->file - 1].ino != ino)
			continue;
		queues += v->offset == IORING_OFF_SQ_RING;
		requests += v->offset == IORING_OFF_SQES && count_requests(pid, v, c);
	}
	c->mappings += queues + requests;
	return queues == 1 && requests == 1;
}

static enum uring_state judge_ring(pid_t pid, const char *fd, const struct image_maps *m, struct census *c)
{
	_cleanup_free_ char *text = nullptr;
	long long ino, thread, submitted, completed;
	char path[300];

	c->rings++;
	(void)snprintf(path, sizeof(path), "/proc/%d/fdinfo/%s", pid, fd);
	/* The kernel leaves out these lines while the ring is locked. */
	if (file_read_all(path, 1 << 20, &text, nullptr) < 0 || !read_field(text, "\nSqThread:", &thread))
		return URING_BUSY;
	if (thread != -1)
		return URING_POLLED;
	if (!has_field(text, "\nSqMask:", ENTRIES - 1) || !has_field(text, "\nCqMask:", 2 * ENTRIES - 1) ||
	    !has_field(text, "\nUserFiles:", 0) || !has_field(text, "\nUserBufs:", 0) ||
	    !read_field(text, "\nino:", &ino) || !is_mapped_as_usual(pid, m, (uint64_t)ino, c) ||
	    !read_field(text, "\nCachedSqHead:", &submitted) || !read_field(text, "\nCqTail:", &completed))
		return URING_OTHER;
	return submitted == completed ? URING_IDLE : URING_BUSY;
}

enum uring_state uring_state_of(pid_t pid, const struct image_maps *m)
{
	_cleanup_closedir_ DIR *dir = nullptr;
	enum uring_state state = URING_IDLE;
	struct census c = {0};
	const struct dirent *d;
	size_t mappings = 0;

	for (const struct image_vma *v = m->v; v < m->v + m->n; v++) {
		if ((v->flags & VMA_RING) && (v->flags & VMA_DEVICE))
			return URING_CLOSED;
		mappings += (v->flags & VMA_RING) != 0;
	}
	if (!mappings)
		return URING_NONE;
	dir = opendir(proc_path(pid, "fd"));
	while (dir && (d = readdir(dir))) {
		enum uring_state one = URING_IDLE;
		char name[32] = "";

		(void)!readlinkat(dirfd(dir), d->d_name, name, sizeof(name) - 1);
		c.epolls += strcmp(name, "anon_inode:[eventpoll]") == 0;
		if (strcmp(name, URING_NAME) == 0)
			one = judge_ring(pid, d->d_name, m, &c);
		if (one == URING_POLLED)
			return one;
		state = MAX(state, one);
	}
	if (state == URING_IDLE && (c.mappings != mappings || c.rings > c.epolls || !c.requests))
		return URING_OTHER;
	return state;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Who has the ends of a guest's pipe, and how much it holds; see pipe_ends.h.
 * Promise: nothing here waits for the pipe. Must not: change a size that a program has chosen.
 */
#include "pipe_ends.h"
#include "deputy.h"
#include "lent.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "../base/clock.h"
#include "../base/file.h"

#define LOOK_NS (50 * NSEC_PER_MSEC)
#define ORDINARY_PAGES 16 /* pipe(7); another size is a program's own choice */
#define SPARE_PIPES 16 /* of PIPE_STREAM_BYTES: a quarter of what a user may have by default */

bool pipe_is_unnamed(const struct shepherd *s, int fd)
{
	struct statfs fs;
	char path[60];

	(void)snprintf(path, sizeof(path), "/proc/%d/fd/%d", s->pid, fd);
	return statfs(path, &fs) == 0 && fs.f_type == PIPEFS_MAGIC;
}

int pipe_open_end(const struct shepherd *s, int fd, int access)
{
	char path[60];

	(void)snprintf(path, sizeof(path), "/proc/%d/fd/%d", s->pid, fd);
	fd = open(path, access | O_NONBLOCK | O_CLOEXEC);
	return fd < 0 ? -errno : fd;
}

/* The mode of a link tells how its descriptor is open: proc_pid_fd(5). */
int pipe_has_end(pid_t pid, const struct stat *pipe, mode_t end)
{
	_cleanup_closedir_ DIR *dir = NULL;
	char path[40], name[40];
	struct dirent *e;
	struct stat st;

	(void)snprintf(path, sizeof(path), "/proc/%d/fd", pid);
	(void)snprintf(name, sizeof(name), "pipe:[%llu]", (unsigned long long)pipe->st_ino);
	dir = opendir(path);
	if (!dir)
		return -errno;
	while ((e = readdir(dir))) {
		char link[40] = "";

		if (readlinkat(dirfd(dir), e->d_name, link, sizeof(link) - 1) > 0 && strcmp(link, name) == 0 &&
		    (fstatat(dirfd(dir), e->d_name, &st, AT_SYMLINK_NOFOLLOW) < 0 || (st.st_mode & end)))
			return 1;
	}
	return 0;
}

/* The guest, or another process of its user, may have opened the pipe anew, as /dev/stdout. */
static bool others_have_end(const struct shepherd *s, const struct stat *pipe, mode_t end, struct waiters *but)
{
	_cleanup_closedir_ DIR *proc = opendir("/proc");
	uint64_t deadline = clock_mono_ns() + LOOK_NS;
	struct dirent *e;

	while (proc && (e = readdir(proc))) {
		pid_t pid = (pid_t)strtol(e->d_name, NULL, 10);

		if (pid > 0 && pid != s->pid && pid != getpid() &&
		    ((pipe_has_end(pid, pipe, end) > 0 && !waiters_excuse(but, pid)) || clock_mono_ns() > deadline))
			return true;
	}
	return !proc;
}

bool pipe_end_is_own(struct shepherd *s, int fd, const struct stat *pipe, mode_t end, struct waiters *ret)
{
	*ret = waiters_find(s->pid);
	return files_nobody_else_has(s, fd, ret) && !others_have_end(s, pipe, end, ret);
}

bool pipe_may_be_lent(const struct deputy *d, bool to_read)
{
	const struct shepherd *s = d->s;

	if (d->call.m.seq != s->files->pipes.seq)
		return false;
	for (size_t i = 0; i < s->threads_n; i++) {
		const struct deputy *other = s->threads[i];
		const struct wire_call *m = &other->call.m;

		if (other == d || (other->state != DEPUTY_BUSY && other->call.phase == CALL_NONE))
			continue;
		if (!sysc_waits(m->nr) || (to_read && m->nr == SYS_read && lent_type(s, (int)m->args[0]) == S_IFIFO))
			return false;
	}
	return true;
}

uint32_t pipe_pages(int own)
{
	int bytes = fcntl(own, F_GETPIPE_SZ);

	return bytes < 0 ? 0 : (uint32_t)bytes / PIPE_PAGE;
}

/* A user whose pipes are beyond /proc/sys/fs/pipe-user-pages-soft gets only tiny new ones. The kernel does not tell how
 * far that is, so we try. */
static bool user_has_spare_pages(void)
{
	int held[SPARE_PIPES], ends[2];
	size_t n = 0;
	bool has = true;

	while (has && n < ARRAY_SIZE(held) && (has = pipe2(ends, O_CLOEXEC) == 0)) {
		(void)close(ends[1]);
		held[n++] = ends[0];
		has = fcntl(ends[0], F_SETPIPE_SZ, PIPE_STREAM_BYTES) > 0;
	}
	while (n)
		(void)close(held[--n]);
	return has;
}

bool pipe_note_stream(int own, uint64_t *streamed, uint64_t bytes)
{
	bool begins = *streamed < PIPE_STREAM_BYTES && *streamed + bytes >= PIPE_STREAM_BYTES;

	*streamed += bytes;
	return begins && pipe_pages(own) == ORDINARY_PAGES && user_has_spare_pages() &&
	       fcntl(own, F_SETPIPE_SZ, PIPE_STREAM_BYTES) > 0;
}

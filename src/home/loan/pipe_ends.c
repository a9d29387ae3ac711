/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Who has the ends of a guest's pipe, and how much it holds; see pipe_ends.h.
 * Promise: nothing here waits for the pipe for more than a moment. Must not: change a size that a program has chosen.
 */
#include "pipe_ends.h"
#include "home/core/deputy.h"
#include "lent.h"
#include "home/core/timed_write.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"

#define ORDINARY_PAGES 16 /* pipe(7) */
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
	int own;

	(void)snprintf(path, sizeof(path), "/proc/%d/fd/%d", s->pid, fd);
	own = open(path, access | O_NONBLOCK | O_CLOEXEC);
	return own >= 0 ? own : errno == EACCES ? proc_copy_fd(s->pid, fd) : -errno;
}

ssize_t pipe_write_now(int own, const void *p, size_t n)
{
	ssize_t wrote;

	if (!(fcntl(own, F_GETFL) & O_NONBLOCK)) {
		wrote = timed_write(own, p, n, NSEC_PER_MSEC);
		return wrote == -EINTR ? -EAGAIN : wrote;
	}
	wrote = write(own, p, n);
	return wrote < 0 ? -errno : wrote;
}

/* The mode of a link tells how its descriptor is open: proc_pid_fd(5). */
int pipe_is_end_at(int links, const char *number, const struct stat *pipe, mode_t end)
{
	char link[40] = "";
	struct stat st;

	if (readlinkat(links, number, link, sizeof(link) - 1) < 0)
		return errno == ENOENT ? 0 : -errno;
	if (strncmp(link, "pipe:[", 6) != 0 || strtoull(link + 6, NULL, 10) != pipe->st_ino)
		return 0;
	return fstatat(links, number, &st, AT_SYMLINK_NOFOLLOW) < 0 || (st.st_mode & end);
}

/* Compares only the inode's number. If a file has the same, the pipe counts as shared, and is merely slow. */
int pipe_is_end_in(int infos, const char *number, const struct stat *pipe, mode_t end)
{
	_cleanup_close_ int info = openat(infos, number, O_RDONLY | O_CLOEXEC);
	char text[128] = "";
	unsigned flags;
	uint64_t ino;

	if (info < 0 || read(info, text, sizeof(text) - 1) < 0)
		return errno == ENOENT ? 0 : -errno;
	if (sscanf(text, "pos: %*d flags: %o mnt_id: %*d ino: %" SCNu64, &flags, &ino) != 2)
		return -EPROTO;
	return ino == pipe->st_ino && (flags & O_ACCMODE) != (end == S_IRUSR ? O_WRONLY : O_RDONLY);
}

int pipe_has_end(pid_t pid, const struct stat *pipe, mode_t end)
{
	_cleanup_closedir_ DIR *dir = NULL;
	struct dirent *e;
	char path[40];

	(void)snprintf(path, sizeof(path), "/proc/%d/fd", pid);
	dir = opendir(path);
	if (!dir)
		return -errno;
	while ((e = readdir(dir))) {
		if (pipe_is_end_at(dirfd(dir), e->d_name, pipe, end) > 0)
			return 1;
	}
	return 0;
}

/* The guest, or another process of its user, may have opened the pipe anew, as /dev/stdout. */
bool pipe_end_is_own(struct shepherd *s, int fd, const struct stat *pipe, mode_t end, struct waiters *ret)
{
	const struct sharers_question q = {fd, .duplicates = true, .but = ret, .pipe = pipe, .end = end};

	*ret = idle_ancestors_find(s->pid);
	return sharers_find(s, q) == SHARERS_NONE;
}

bool pipe_may_be_lent(const struct deputy *d, bool to_read)
{
	const struct shepherd *s = d->s;

	if (d->call.m.seq != s->loans->pipes.seq)
		return false;
	for (size_t i = 0; i < s->threads_n; i++) {
		const struct deputy *other = s->threads[i];
		const struct wire_call *m = &other->call.m;

		if (other == d || (other->state != DEPUTY_BUSY && other->call.phase == CALL_NONE))
			continue;
		if (!sysc_is_passive(m->nr) ||
		    (to_read && sysc_transfer(m->nr).reads && lent_type(s, (int)m->args[0]) == S_IFIFO))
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

static bool has_no_chosen_size(int own)
{
	uint32_t pages = pipe_pages(own);

	return pages == ORDINARY_PAGES || pages == 2 * ORDINARY_PAGES;
}

/* Its pages count against the user who has made it. */
static bool is_ours(int own)
{
	struct stat st;

	return fstat(own, &st) == 0 && st.st_uid == geteuid();
}

bool pipe_note_stream(int own, uint64_t *streamed, uint64_t bytes)
{
	bool begins = *streamed < PIPE_STREAM_BYTES && *streamed + bytes >= PIPE_STREAM_BYTES;

	*streamed += bytes;
	return begins && has_no_chosen_size(own) && is_ours(own) && user_has_spare_pages() &&
	       fcntl(own, F_SETPIPE_SZ, PIPE_STREAM_BYTES) > 0;
}

/* Many small writes that come as one may begin a new page, where each by itself would have filled the last. The pipe
 * then holds less than at home, and a parent that reads only once its child has ended would wait for ever. To split
 * them would show the reader a part of a write. Any two pages in a row hold more than one full page does. */
void pipe_note_backlog(int own, uint64_t room_used)
{
	if (room_used >= ORDINARY_PAGES / 2 * PIPE_PAGE && pipe_pages(own) == ORDINARY_PAGES)
		(void)fcntl(own, F_SETPIPE_SZ, 2 * ORDINARY_PAGES * PIPE_PAGE);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See writers.h. Linux tells no ordinary user who has written to a file, so this rules out all others:
 *
 * - Whoever has appended through an open file of its own has left our position short of the end.
 * - Whoever holds it open must have made no write at all meanwhile. /proc/PID/io counts those, also of the children
 *   that were waited for. So the shell of a script that only waits for us is no obstacle.
 * - /proc hides the files of other users. No holder may have a child that is hidden in this way. If other users may
 *   open the file, a write lease has to be granted, which Linux refuses if anybody has opened it apart from us.
 * - Nothing rules out another machine, so a file that machines share always has other writers.
 */
#include "writers.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>
#include "base/cleanup.h"
#include "base/file.h"
#include "exec/place.h"

#define HOLDERS_MAX 64

struct holder {
	pid_t pid;
	uint64_t start, writes;
};

struct holders {
	struct holder v[HOLDERS_MAX]; /* who may write */
	size_t n;
	bool unclear; /* what one of them does cannot be seen */
};

struct writers {
	int fd;
	struct stat file;
	struct holders before;
};

static bool is_same_file(const struct writers *w, int dir, const char *name)
{
	struct statx st;

	/* It may be any file of any process, so no file server is asked. */
	return statx(dir, name, AT_STATX_DONT_SYNC, STATX_INO, &st) == 0 && st.stx_ino == w->file.st_ino &&
	       makedev(st.stx_dev_major, st.stx_dev_minor) == w->file.st_dev;
}

static bool has_hidden_child(pid_t pid)
{
	_cleanup_fclose_ FILE *children = proc_open_children(pid, pid);

	for (pid_t child; (child = proc_next_child(children));) {
		if (access(proc_path(child, "fd"), R_OK) < 0)
			return true;
	}
	return false;
}

/* A guest's writes are not counted at home. */
static void add_holder(struct holders *all, pid_t pid)
{
	struct proc_stat st;
	struct proc_io io;
	char tracer[16];

	if (all->n == HOLDERS_MAX || proc_read_stat(pid, &st) < 0 || proc_read_io(pid, &io) < 0 ||
	    proc_read_status(pid, "TracerPid", tracer, sizeof(tracer)) < 0 || strtol(tracer, nullptr, 10) ||
	    has_hidden_child(pid))
		all->unclear = true;
	else
		all->v[all->n++] = (struct holder){.pid = pid, .start = st.start_time, .writes = io.writes};
}

static void look_at_process(const struct writers *w, pid_t pid, struct holders *all)
{
	const struct dirent *e;
	bool writes = false;
	DIR *fds;

	fds = opendir(proc_path(pid, "fd"));
	if (!fds)
		return;
	while ((e = readdir(fds))) {
		int fd = (int)strtol(e->d_name, nullptr, 10);

		if (e->d_name[0] == '.' || !is_same_file(w, dirfd(fds), e->d_name))
			continue;
		writes |= !proc_fd_is_read_only(pid, fd);
	}
	(void)closedir(fds);
	if (writes && pid != getpid())
		add_holder(all, pid);
}

static void find_holders(const struct writers *w, struct holders *ret)
{
	DIR *all = opendir("/proc");
	const struct dirent *e;

	*ret = (struct holders){.unclear = !all};
	if (!all)
		return;
	while ((e = readdir(all))) {
		pid_t pid = (pid_t)strtol(e->d_name, nullptr, 10);

		if (pid > 0)
			look_at_process(w, pid, ret);
	}
	(void)closedir(all);
}

struct writers *writers_watch(int fd)
{
	struct writers *w = calloc(1, sizeof(*w));

	if (!w || fstat(fd, &w->file) < 0) {
		free(w);
		return nullptr;
	}
	w->fd = fd;
	find_holders(w, &w->before);
	return w;
}

void writers_free(struct writers *w)
{
	free(w);
}

static bool has_written(const struct holder *h)
{
	struct proc_stat st;
	struct proc_io io;

	return proc_read_stat(h->pid, &st) < 0 || st.start_time != h->start || proc_read_io(h->pid, &io) < 0 ||
	       io.writes != h->writes;
}

static bool is_among(const struct holders *all, pid_t pid)
{
	for (size_t i = 0; i < all->n; i++)
		if (all->v[i].pid == pid)
			return true;
	return false;
}

/* 0: nobody else has the file open. -EAGAIN: somebody has. Other errors: Linux does not tell. */
static int try_lease(int fd)
{
	sighandler_t before = signal(SIGIO, SIG_IGN);
	int r = fcntl(fd, F_SETLEASE, F_WRLCK) < 0 ? -errno : 0;

	(void)fcntl(fd, F_SETLEASE, F_UNLCK);
	(void)signal(SIGIO, before);
	return r;
}

/* On another machine, or of another user. The group's bits also bound what an ACL allows. */
static bool may_have_strangers(int fd)
{
	struct statfs fs;
	struct stat st;

	if (fstatfs(fd, &fs) < 0 || fstat(fd, &st) < 0 || place_is_shared_type((uint64_t)fs.f_type))
		return true;
	return (st.st_uid != geteuid() || st.st_mode & (S_IWGRP | S_IWOTH)) && try_lease(fd) < 0;
}

bool writers_any(struct writers *w)
{
	struct holders now;
	struct stat st;

	if (!w || may_have_strangers(w->fd) || fstat(w->fd, &st) < 0 || st.st_size != lseek(w->fd, 0, SEEK_CUR))
		return true;
	find_holders(w, &now);
	if (w->before.unclear || now.unclear)
		return true;
	for (size_t i = 0; i < w->before.n; i++)
		if (has_written(&w->before.v[i]))
			return true;
	for (size_t i = 0; i < now.n; i++)
		if (now.v[i].writes && !is_among(&w->before, now.v[i].pid))
			return true;
	return false;
}

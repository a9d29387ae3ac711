/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See inherited.h. What was read from a pipe or a terminal is gone, so inotify watches whether anything is. A socket
 * raises no such event.
 */
#include "inherited.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/major.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>
#include "writers.h"

#define CONTENT_MAX ((off_t)64 << 20) /* that is kept in memory, of a file that is both input and output */

enum kind { KIND_FILE, KIND_PLACE, KIND_PIPE, KIND_TERMINAL, KIND_SOCKET, KIND_DEVICE, KIND_NONE };

static const char *const kind_words[] = {
    [KIND_FILE] = "a file",         [KIND_PLACE] = "a disk or directory", [KIND_PIPE] = "a pipe",
    [KIND_TERMINAL] = "a terminal", [KIND_SOCKET] = "a socket",           [KIND_DEVICE] = "a device"};

enum input { INPUT_WHOLE, INPUT_READ, INPUT_UNSEEN };

struct descriptor {
	int fd;
	enum kind kind;
	bool reads, writes, appends;
	struct stat st;
	off_t at; /* KIND_FILE, KIND_PLACE */
	/* Of a file. The first of its descriptors that writes stands for all. */
	struct descriptor *writer;
	struct writers *others;
	char *content; /* NULL: not kept */
	enum { FILE_SAME, FILE_OURS, FILE_SHARED } change;
	/* Of the other kinds */
	int watch;
	enum input input;
};

struct inherited {
	struct descriptor *v;
	size_t n;
	int events;
	char repeats[300];
};

struct name {
	char s[64];
};

static struct name name_of(const struct descriptor *d, const char *kind)
{
	static const char *const standard[] = {"input", "output", "error"};
	struct name name;

	if (d->fd <= STDERR_FILENO)
		(void)snprintf(name.s, sizeof(name.s), "standard %s (%s)", standard[d->fd], kind);
	else
		(void)snprintf(name.s, sizeof(name.s), "descriptor %d (%s)", d->fd, kind);
	return name;
}

static bool is_same_file(const struct descriptor *a, const struct descriptor *b)
{
	return a->st.st_dev == b->st.st_dev && a->st.st_ino == b->st.st_ino;
}

/* ---- before a try --------------------------------------------------------------------------------------------- */

static bool is_listener(int fd)
{
	int listens = 0;
	socklen_t n = sizeof(listens);

	return getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &n) == 0 && listens;
}

static enum kind kind_of(int fd, const struct stat *st)
{
	switch (st->st_mode & S_IFMT) {
	case S_IFREG:
		return lseek(fd, 0, SEEK_CUR) < 0 ? KIND_DEVICE : KIND_FILE;
	case S_IFBLK:
	case S_IFDIR:
		return KIND_PLACE;
	case S_IFIFO:
		return KIND_PIPE;
	case S_IFSOCK:
		return is_listener(fd) ? KIND_NONE : KIND_SOCKET;
	case S_IFCHR: /* /dev/null, /dev/zero and /dev/urandom are always the same */
		return major(st->st_rdev) == MEM_MAJOR ? KIND_NONE : isatty(fd) ? KIND_TERMINAL : KIND_DEVICE;
	default:
		return KIND_NONE;
	}
}

static int add_descriptor(struct inherited *all, int fd)
{
	struct descriptor d = {.fd = fd, .watch = -1}, *more;
	int flags = fcntl(fd, F_GETFL);

	if (fcntl(fd, F_GETFD) != 0 || flags & O_PATH || fstat(fd, &d.st) < 0)
		return 0;
	d.kind = kind_of(fd, &d.st);
	if (d.kind == KIND_NONE)
		return 0;
	d.reads = (flags & O_ACCMODE) != O_WRONLY;
	d.writes = (flags & O_ACCMODE) != O_RDONLY;
	d.appends = flags & O_APPEND;
	if (d.kind <= KIND_PLACE)
		d.at = lseek(fd, 0, SEEK_CUR);
	if (d.kind == KIND_SOCKET) /* it is open both ways, also as the output of a service */
		d.reads = fd != STDOUT_FILENO && fd != STDERR_FILENO;
	if (d.kind > KIND_PLACE && fd == STDIN_FILENO)
		d.writes = false;
	more = reallocarray(all->v, all->n + 1, sizeof(*more));
	if (!more)
		return -ENOMEM;
	all->v = more;
	all->v[all->n++] = d;
	return 0;
}

static int add_descriptors(struct inherited *all)
{
	DIR *fds = opendir("/proc/self/fd");
	const struct dirent *e;
	int r = 0;

	if (!fds)
		return -errno;
	while (r == 0 && (e = readdir(fds)))
		r = e->d_name[0] == '.' ? 0 : add_descriptor(all, (int)strtol(e->d_name, NULL, 10));
	(void)closedir(fds);
	return r;
}

static int watch_reads(int events, int fd, uint32_t more)
{
	char path[40];

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	return inotify_add_watch(events, path, IN_ACCESS | more);
}

/* Older kernels raise no event for splice(2). */
static bool pipes_tell_all(void)
{
	_cleanup_close_ int events = inotify_init1(IN_CLOEXEC | IN_NONBLOCK),
			    null = open("/dev/null", O_WRONLY | O_CLOEXEC);
	bool told;
	int p[2];

	if (pipe2(p, O_CLOEXEC) < 0)
		return false;
	told = watch_reads(events, p[0], 0) >= 0 && write(p[1], "", 1) == 1 &&
	       splice(p[0], NULL, null, NULL, 1, 0) == 1 && poll(&(struct pollfd){events, POLLIN, 0}, 1, 0) == 1;
	(void)close(p[0]);
	(void)close(p[1]);
	return told;
}

static void watch_stream(struct inherited *all, struct descriptor *d)
{
	struct pollfd now = {.fd = d->fd, .events = POLLIN};

	if (d->kind == KIND_PIPE && poll(&now, 1, 0) == 1 && now.revents == POLLHUP)
		return; /* it is empty, and has no writer */
	if (all->events < 0)
		all->events = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
	if (d->kind != KIND_SOCKET && (d->kind != KIND_PIPE || pipes_tell_all()))
		d->watch = watch_reads(all->events, d->fd, d->kind == KIND_TERMINAL ? 0 : IN_ONESHOT);
	if (d->watch < 0)
		d->input = INPUT_UNSEEN;
}

/* The descriptor by which the command can write over what it may read by this one; NULL: there is none. */
static const struct descriptor *overwriter(const struct inherited *all, const struct descriptor *of)
{
	for (size_t i = 0; of->reads && of->st.st_size && i < all->n; i++)
		if (is_same_file(&all->v[i], of) && all->v[i].writes && !all->v[i].appends)
			return &all->v[i];
	return NULL;
}

static void note_file(struct inherited *all, struct descriptor *d)
{
	size_t size = (size_t)d->st.st_size;

	for (size_t i = 0; i < all->n && !d->writer; i++)
		if (is_same_file(&all->v[i], d) && all->v[i].writes)
			d->writer = &all->v[i];
	if (d->writer == d)
		d->others = writers_watch(d->fd);
	if (!overwriter(all, d) || d->st.st_size > CONTENT_MAX)
		return;
	d->content = malloc(size);
	if (d->content && pread(d->fd, d->content, size, 0) != (ssize_t)size)
		free(take_ptr(d->content));
}

int inherited_note(struct inherited **ret, struct err *e)
{
	_cleanup_(inherited_free) struct inherited *all = calloc(1, sizeof(*all));
	int r = -ENOMEM;

	if (all) {
		all->events = -1;
		r = add_descriptors(all);
	}
	if (r < 0)
		return err_set(e, r, "its descriptors cannot be listed: %s", strerror(-r));
	for (size_t i = 0; i < all->n; i++) {
		if (all->v[i].kind == KIND_FILE)
			note_file(all, &all->v[i]);
		else if (all->v[i].kind > KIND_PLACE && all->v[i].reads)
			watch_stream(all, &all->v[i]);
	}
	*ret = take_ptr(all);
	return 0;
}

int inherited_foresee(const struct inherited *all, struct err *e)
{
	for (size_t i = 0; all && i < all->n; i++)
		if (all->v[i].input == INPUT_UNSEEN)
			return err_set(e, -ESPIPE,
				       "godwit cannot see whether it reads its %s; give it a file or /dev/null",
				       name_of(&all->v[i], kind_words[all->v[i].kind]).s);
	return 0;
}

void inherited_free(struct inherited **of)
{
	struct inherited *all = take_ptr(*of);

	if (!all)
		return;
	for (size_t i = 0; i < all->n; i++) {
		writers_free(all->v[i].others);
		free(all->v[i].content);
	}
	if (all->events >= 0)
		(void)close(all->events);
	free(all->v);
	free(all);
}

/* ---- meanwhile ------------------------------------------------------------------------------------------------ */

int inherited_events(const struct inherited *all)
{
	return all ? all->events : -1;
}

/* A job in the background cannot read its terminal: that was the shell, or another job. */
static bool is_in_background(const struct descriptor *d)
{
	pid_t foreground = d->kind == KIND_TERMINAL ? tcgetpgrp(d->fd) : -1;

	return foreground > 0 && foreground != getpgrp();
}

void inherited_look(void *arg)
{
	struct inherited *all = arg;
	struct inotify_event event; /* of a watched file, it has no name */

	while (read(all->events, &event, sizeof(event)) > 0)
		for (struct descriptor *d = all->v; d < all->v + all->n; d++)
			if (d->watch >= 0 && (d->watch == event.wd || event.mask & IN_Q_OVERFLOW) &&
			    !is_in_background(d))
				d->input = INPUT_READ;
}

/* ---- after a try ---------------------------------------------------------------------------------------------- */

static bool has_changed(const struct descriptor *d, off_t *ret_size)
{
	struct stat st = {0};

	(void)!fstat(d->fd, &st);
	*ret_size = st.st_size;
	return st.st_size != d->st.st_size || st.st_mtim.tv_sec != d->st.st_mtim.tv_sec ||
	       st.st_mtim.tv_nsec != d->st.st_mtim.tv_nsec;
}

/* Why the next try would not find the file as this one did; NULL: it will. One that has only grown lacks nothing. */
static const char *file_obstacle(const struct inherited *all, const struct descriptor *d)
{
	off_t size;

	if (!has_changed(d, &size))
		return NULL;
	if (!d->writer)
		return size > d->st.st_size ? NULL : "has been changed";
	if (!d->reads)
		return NULL;
	if (d->writer->change == FILE_SHARED)
		return "has been changed, perhaps also by another process";
	if (!d->content && (overwriter(all, d) || size < d->st.st_size))
		return "has been changed, and no copy of it was kept";
	return NULL;
}

static const char *obstacle(const struct inherited *all, const struct descriptor *d)
{
	if (d->kind == KIND_FILE)
		return file_obstacle(all, d);
	if (d->kind == KIND_PLACE)
		return d->reads && d->writes ? "may have been changed" : NULL;
	if (d->input == INPUT_READ)
		return "has been read from, and a second try would get only the rest; give it a file instead";
	if (d->input == INPUT_UNSEEN)
		return "may have been read from, and a second try would get only the rest; give it a file or /dev/null";
	return NULL;
}

static int put_back(const struct inherited *all, const struct descriptor *d)
{
	off_t size;

	if (d->kind > KIND_PLACE || (d->writer && d->writer->change == FILE_SHARED))
		return 0;
	if (d->writer && d->writer->change == FILE_OURS) {
		errno = ENOSPC; /* of a short write */
		if (d->content && pwrite(overwriter(all, d)->fd, d->content, (size_t)d->st.st_size, 0) != d->st.st_size)
			return -errno;
		if (d->writes && has_changed(d, &size) && size > d->st.st_size && ftruncate(d->fd, d->st.st_size) < 0)
			return -errno;
	}
	return lseek(d->fd, d->at, SEEK_SET) < 0 ? -errno : 0;
}

static void note_if_repeats(struct inherited *all, const struct descriptor *d)
{
	size_t n = strlen(all->repeats);

	if (!d->writes || d->kind == KIND_PLACE || (d->kind == KIND_FILE && d->change != FILE_SHARED))
		return;
	for (const struct descriptor *earlier = all->v; earlier < d; earlier++)
		if (earlier->writes && is_same_file(earlier, d))
			return;
	(void)snprintf(
	    all->repeats + n, sizeof(all->repeats) - n, "%s%s", n ? " and " : "",
	    name_of(d, d->kind == KIND_FILE ? "a file that others may have written to" : kind_words[d->kind]).s);
}

int inherited_put_back(struct inherited *all, struct err *e)
{
	struct descriptor *d, *end = all->v + all->n;
	off_t size;

	inherited_look(all);
	for (d = all->v; d < end; d++)
		if (d->writer == d && has_changed(d, &size))
			d->change = writers_any(d->others) ? FILE_SHARED : FILE_OURS;
	for (d = all->v; d < end; d++) {
		const char *why = obstacle(all, d);

		if (why)
			return err_set(e, -ESPIPE, "its %s %s", name_of(d, kind_words[d->kind]).s, why);
	}
	for (d = all->v; d < end; d++) {
		int r = put_back(all, d);

		if (r < 0)
			return err_set(e, r, "its %s cannot be put back as it was: %s",
				       name_of(d, kind_words[d->kind]).s, strerror(-r));
		note_if_repeats(all, d);
	}
	return 0;
}

const char *inherited_repeats(const struct inherited *all)
{
	return all->repeats;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See inherited.h. What was read from a pipe or a terminal, or written to a pipe, cannot be put back, so inotify
 * watches whether anything is. A socket raises no such event. Files need no inotify.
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
#include <sys/un.h>
#include <unistd.h>
#include "cut_output.h"
#include "writers.h"

/* Linux gives a user 128 inotify instances by default, of which all the user's jobs together take only so many. */
constexpr unsigned INOTIFY_SLOTS = 32;

enum kind { KIND_FILE, KIND_PLACE, KIND_PIPE, KIND_TERMINAL, KIND_SOCKET, KIND_DEVICE, KIND_NONE };

static const char *const kind_words[] = {[KIND_FILE] = "a file",     [KIND_PLACE] = "a disk or directory",
					 [KIND_PIPE] = "a pipe",     [KIND_TERMINAL] = "a terminal",
					 [KIND_SOCKET] = "a socket", [KIND_DEVICE] = "a device"};

enum use { USE_NONE, USE_SEEN, USE_UNKNOWN };

struct descriptor {
	int fd;
	enum kind kind;
	bool reads, writes, appends;
	bool may_repeat; /* by --repeat-output */
	struct stat st;
	off_t at; /* KIND_FILE, KIND_PLACE */
	/* Of a file. The first of its descriptors that writes stands for all. */
	struct descriptor *writer;
	struct writers *others;
	enum { FILE_SAME, FILE_OURS, FILE_KEPT } change; /* The last one keeps its bytes and its position. */
	/* Of the other kinds */
	int watch;
	enum use use;
};

struct inherited {
	struct descriptor *v;
	size_t n;
	int events, slot; /* inotify, and the socket that reserves it */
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
		r = e->d_name[0] == '.' ? 0 : add_descriptor(all, (int)strtol(e->d_name, nullptr, 10));
	(void)closedir(fds);
	return r;
}

/* A slot is a name in the abstract namespace of sockets, which is free again as soon as its holder ends. */
static void open_inotify(struct inherited *all, unsigned slots)
{
	_cleanup_close_ int slot = all->events < 0 ? socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0) : -1;

	for (unsigned i = 0; slot >= 0 && i < slots; i++) {
		struct sockaddr_un name = {AF_UNIX};

		(void)snprintf(name.sun_path + 1, sizeof(name.sun_path) - 1, "godwit/inotify/%u/%u", geteuid(), i);
		if (bind(slot, (struct sockaddr *)&name, sizeof(name)) < 0)
			continue;
		all->events = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
		if (all->events >= 0)
			all->slot = take_fd(&slot);
		return;
	}
}

static int add_watch(int events, int fd, uint32_t mask)
{
	char path[40];

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	return inotify_add_watch(events, path, mask | IN_MASK_ADD);
}

/* Older kernels raise no event for splice(2). An event removes the watch. */
static bool pipes_tell_all(int events)
{
	_cleanup_close_ int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
	int p[2], watch;
	bool told;

	if (pipe2(p, O_CLOEXEC) < 0)
		return false;
	watch = add_watch(events, p[0], IN_ACCESS | IN_ONESHOT);
	told = watch >= 0 && write(p[1], "", 1) == 1 && splice(p[0], nullptr, null, nullptr, 1, 0) == 1 &&
	       inotify_rm_watch(events, watch) < 0;
	(void)close(p[0]);
	(void)close(p[1]);
	return told;
}

/* Standard error by itself carries messages, which may repeat in a pipe as they do on a terminal. */
static bool is_output_pipe(const struct descriptor *d)
{
	return d->kind == KIND_PIPE && d->writes && !d->may_repeat && d->fd != STDERR_FILENO;
}

/* Terminals leave half of the slots to pipes. A terminal that gets none is not the input of so many jobs at once. */
static void watch_stream(struct inherited *all, struct descriptor *d)
{
	uint32_t mask = (d->reads ? IN_ACCESS : 0) | (is_output_pipe(d) ? IN_MODIFY : 0);
	struct pollfd now = {.fd = d->fd, .events = POLLIN};
	bool is_terminal = d->kind == KIND_TERMINAL;

	if (!mask || (d->kind == KIND_PIPE && poll(&now, 1, 0) == 1 && now.revents == POLLHUP))
		return; /* it is empty, and has no writer */
	if (d->kind != KIND_SOCKET)
		open_inotify(all, is_terminal ? INOTIFY_SLOTS / 2 : INOTIFY_SLOTS);
	if (d->kind != KIND_SOCKET && (d->kind != KIND_PIPE || pipes_tell_all(all->events)))
		d->watch = add_watch(all->events, d->fd, mask | (is_terminal ? 0 : IN_ONESHOT));
	if (d->watch < 0 && !is_terminal)
		d->use = USE_UNKNOWN;
}

static void note_file(struct inherited *all, struct descriptor *d)
{
	for (size_t i = 0; i < all->n && !d->writer; i++)
		if (is_same_file(&all->v[i], d) && all->v[i].writes)
			d->writer = &all->v[i];
	if (d->writer == d && !d->appends && !d->may_repeat)
		d->others = writers_watch(d->fd);
}

int inherited_note(bool may_repeat, struct inherited **ret, struct err *e)
{
	_cleanup_(inherited_free) struct inherited *all = calloc(1, sizeof(*all));
	int r = -ENOMEM;

	if (all) {
		all->events = all->slot = -1;
		r = add_descriptors(all);
	}
	if (r < 0)
		return err_set(e, r, "its descriptors cannot be listed: %s", strerror(-r));
	for (struct descriptor *d = all->v; d < all->v + all->n; d++) {
		d->may_repeat = may_repeat && (d->fd == STDOUT_FILENO || d->fd == STDERR_FILENO);
		if (d->kind == KIND_FILE)
			note_file(all, d);
		else if (d->kind > KIND_PLACE)
			watch_stream(all, d);
	}
	*ret = take_ptr(all);
	return 0;
}

int inherited_foresee(const struct inherited *all, struct err *e)
{
	for (size_t i = 0; all && i < all->n; i++)
		if (all->v[i].reads && all->v[i].use == USE_UNKNOWN)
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
	for (size_t i = 0; i < all->n; i++)
		writers_free(all->v[i].others);
	cleanup_closep(&all->events);
	cleanup_closep(&all->slot);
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
				d->use = USE_SEEN;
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

/* Decides what becomes of a file that the command can write. Returns why there can be no other try, or nullptr. */
static const char *judge_output(struct descriptor *d)
{
	off_t size;

	if (!has_changed(d, &size))
		return nullptr;
	d->change = FILE_KEPT;
	if (d->may_repeat || cut_output_is_needless(d->fd, d->st.st_size))
		return nullptr;
	if (d->appends)
		return "has been appended to";
	if (d->at != d->st.st_size || size <= d->st.st_size)
		return "has been overwritten";
	if (writers_any(d->others))
		return "has been written to, perhaps also by another process";
	d->change = FILE_OURS;
	return nullptr;
}

static bool is_journal(int fd)
{
	struct sockaddr_un peer = {};

	return getpeername(fd, (struct sockaddr *)&peer, &(socklen_t){sizeof(peer) - 1}) == 0 &&
	       peer.sun_family == AF_UNIX && strstr(peer.sun_path, "/systemd/journal");
}

/* Returns why the output of a second try would be wrong, or nullptr. */
static const char *output_obstacle(struct descriptor *d)
{
	if (d->writer == d)
		return judge_output(d);
	if (is_output_pipe(d) && d->use != USE_NONE)
		return d->use == USE_SEEN ? "has been written to" : "may have been written to";
	if (d->kind == KIND_SOCKET && d->fd == STDOUT_FILENO && !d->may_repeat && !is_journal(d->fd))
		return "may have been written to";
	return nullptr;
}

/* Returns why a second try would not find the input that this one found, or nullptr. A file that another process has
 * only extended lacks nothing. */
static const char *input_obstacle(const struct descriptor *d)
{
	off_t size;

	if (!d->reads)
		return nullptr;
	if (d->kind == KIND_FILE) {
		bool lacks_nothing = !has_changed(d, &size) || !d->st.st_size || (!d->writer && size > d->st.st_size);

		return lacks_nothing || (d->may_repeat && d->writes) ? nullptr : "has been changed";
	}
	if (d->kind == KIND_PLACE)
		return d->writes ? "may have been changed" : nullptr;
	if (d->use == USE_SEEN)
		return "has been read from, and a second try would get only the rest; give it a file instead";
	if (d->use == USE_UNKNOWN)
		return "may have been read from, and a second try would get only the rest; give it a file or /dev/null";
	return nullptr;
}

static bool is_standard_error(const struct inherited *all, const struct descriptor *of)
{
	for (const struct descriptor *d = all->v; d < all->v + all->n; d++)
		if (d->fd == STDERR_FILENO)
			return is_same_file(d, of);
	return false;
}

static int put_back(const struct inherited *all, const struct descriptor *d)
{
	int r = d->change == FILE_OURS ? cut_output(d->fd, d->st.st_size, is_standard_error(all, d)) : 0;

	if (r < 0 || d->kind > KIND_PLACE || (d->writer && d->writer->change == FILE_KEPT))
		return r;
	return lseek(d->fd, d->at, SEEK_SET) < 0 ? -errno : 0;
}

static void note_if_repeats(struct inherited *all, const struct descriptor *d)
{
	bool is_unused = d->kind == KIND_FILE ? !d->may_repeat || d->change == FILE_SAME
					      : is_output_pipe(d) && d->use == USE_NONE;
	size_t n = strlen(all->repeats);

	if (!d->writes || d->kind == KIND_PLACE || is_unused)
		return;
	for (const struct descriptor *earlier = all->v; earlier < d; earlier++)
		if (earlier->writes && is_same_file(earlier, d))
			return;
	(void)snprintf(all->repeats + n, sizeof(all->repeats) - n, "%s%s", n ? " and " : "",
		       name_of(d, kind_words[d->kind]).s);
}

int inherited_put_back(struct inherited *all, struct err *e)
{
	struct descriptor *d, *end = all->v + all->n;

	inherited_look(all);
	for (d = all->v; d < end; d++) {
		const char *why = input_obstacle(d), *advice = d->fd <= STDERR_FILENO
								   ? "--repeat-output allows that"
								   : "let the command open it by itself";

		if (why)
			return err_set(e, -ESPIPE, "its %s %s", name_of(d, kind_words[d->kind]).s, why);
		why = output_obstacle(d);
		if (why)
			return err_set(e, -ESPIPE, "its %s %s, so that output could repeat; %s",
				       name_of(d, kind_words[d->kind]).s, why, advice);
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

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Bytes that the process appends to a file can be cut off again, as long as no other process has opened, read or
 * extended the file since the first of them. inotify(7) tells of that.
 * Promise: a file is only cut while it has the size that our writes gave it. Must not: leave the user short of inotify
 * instances, of which there are 128 by default.
 *
 * A process that has mapped the file earlier is not noticed as a reader.
 */
#include "appends.h"
#include "deputy.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/inotify.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/file.h"

#define INSTANCES_LEFT 32 /* for the user's own programs */

struct appended {
	uint64_t device, inode;
	int own; /* a descriptor's copy; not owned */
	int watch; /* -1: none */
	uint64_t size, end; /* before our first write, and behind our last */
	int writer; /* a descriptor by which it was written; if possible, one whose output may not repeat */
	bool stays; /* its output repeats */
};

struct appends {
	int notify; /* kept once it is had, as closing one takes milliseconds; -1: none */
	struct loop_watch *watch;
	struct appended *v;
	size_t n;
};

static struct appended *find_file(const struct appends *all, const struct undo_descriptor *x)
{
	for (size_t i = 0; all && i < all->n; i++) {
		if (all->v[i].device == x->device && all->v[i].inode == x->inode)
			return &all->v[i];
	}
	return NULL;
}

/* False: that was an effect, and f is gone. */
static bool give_up(struct shepherd *s, struct appended *f, enum effect why)
{
	if (!undo_note_output(s, f->writer, why))
		return false;
	f->stays = true;
	return true;
}

static bool is_being_written(const struct shepherd *s)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		if (s->threads[i]->call.appends && s->threads[i]->state == DEPUTY_BUSY)
			return true;
	}
	return false;
}

static bool check_size(struct shepherd *s, struct appended *f)
{
	struct stat st;

	if (f->stays || is_being_written(s) || (fstat(f->own, &st) == 0 && (uint64_t)st.st_size == f->end))
		return true;
	return give_up(s, f, EFFECT_WRITER);
}

static bool look_for_readers(struct shepherd *s)
{
	struct appends *all = s->undo->appends;
	struct inotify_event events[64]; /* those of a file have no name */
	ssize_t n;

	while (all->notify >= 0 && (n = read(all->notify, events, sizeof(events))) > 0) {
		for (const struct inotify_event *e = events; e < events + (size_t)n / sizeof(*e); e++) {
			for (struct appended *f = all->v; f < all->v + all->n; f++) {
				bool seen = e->mask & IN_Q_OVERFLOW ||
					    (e->wd == f->watch && e->mask & (IN_ACCESS | IN_OPEN));

				if (seen && !give_up(s, f, EFFECT_READER))
					return false;
			}
		}
	}
	return true;
}

void appends_look(struct shepherd *s)
{
	struct appends *all = s->undo->appends;

	if (!all || !look_for_readers(s))
		return;
	for (size_t i = 0; i < all->n && check_size(s, &all->v[i]); i++)
		;
}

static void on_event(void *arg, int fd, uint32_t events)
{
	appends_look(arg);
}

static int open_instance(void)
{
	int fds[INSTANCES_LEFT + 1], n = 0;
	bool enough;

	while (n <= INSTANCES_LEFT && (fds[n] = inotify_init1(IN_NONBLOCK | IN_CLOEXEC)) >= 0)
		n++;
	enough = n > INSTANCES_LEFT;
	while (n > (enough ? 1 : 0))
		(void)close(fds[--n]);
	return enough ? fds[0] : -1;
}

static int watch_file(struct shepherd *s, int own)
{
	struct appends *all = s->undo->appends;
	char path[40];

	if (all->notify < 0)
		all->notify = open_instance();
	if (all->notify >= 0 && !all->watch)
		all->watch = loop_add_fd(s->loop, all->notify, EPOLLIN, on_event, s);
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", own);
	return all->watch ? inotify_add_watch(all->notify, path, IN_ACCESS | IN_OPEN | IN_MODIFY) : -1;
}

/* Nobody tells us of the other clients of a file server. */
static bool can_be_cut(int own, uint64_t *ret_size)
{
	int seals = fcntl(own, F_GET_SEALS);
	struct statx st;

	if (!file_system_is_plain(own) || (seals > 0 && (seals & F_SEAL_SHRINK)) ||
	    statx(own, "", AT_EMPTY_PATH, STATX_SIZE, &st) < 0 || (st.stx_attributes & STATX_ATTR_APPEND))
		return false;
	*ret_size = st.stx_size;
	return true;
}

/* NULL: it is an effect. */
static struct appended *add_file(struct shepherd *s, int fd, const struct undo_descriptor *x)
{
	struct appends *all = s->undo->appends ?: calloc(1, sizeof(*all));
	struct appended *v, *f;

	if (all && !s->undo->appends)
		all->notify = -1;
	s->undo->appends = all;
	v = all ? reallocarray(all->v, all->n + 1, sizeof(*v)) : NULL;
	if (!v) {
		undo_note_effect(s, EFFECT_UNWATCHED, NULL);
		return NULL;
	}
	all->v = v;
	f = &v[all->n++];
	*f = (struct appended){x->device, x->inode, x->copy, .watch = -1, .writer = fd};
	if (can_be_cut(x->copy, &f->size))
		f->watch = watch_file(s, x->copy);
	f->end = f->size;
	return f->watch >= 0 || give_up(s, f, EFFECT_UNWATCHED) ? f : NULL;
}

void appends_before(struct shepherd *s, int fd, struct undo_descriptor *x, int64_t at)
{
	struct appended *f = find_file(s->undo->appends, x) ?: add_file(s, fd, x);
	int64_t position;

	if (!f)
		return;
	if (fd != STDOUT_FILENO && fd != STDERR_FILENO)
		f->writer = fd;
	x->written |= at < 0;
	if (f->stays) {
		(void)give_up(s, f, EFFECT_READER);
		return;
	}
	if (fcntl(x->copy, F_GETFL) & O_APPEND)
		return;
	position = at < 0 ? lseek(x->copy, 0, SEEK_CUR) : at;
	if (position < (int64_t)f->size)
		(void)give_up(s, f, EFFECT_OVERWRITE);
	else if (at < 0 && !x->own && position != (int64_t)f->end && !is_being_written(s))
		(void)give_up(s, f, EFFECT_POSITION);
}

void appends_after(struct shepherd *s, int fd, struct undo_descriptor *x, int64_t at, uint64_t bytes)
{
	struct appended *f = find_file(s->undo->appends, x);

	if (!f || f->stays || !bytes)
		return;
	if (fcntl(x->copy, F_GETFL) & O_APPEND)
		f->end += bytes;
	else if (at >= 0)
		f->end = MAX(f->end, (uint64_t)at + bytes);
	else if (x->own)
		f->end = MAX(f->end, (uint64_t)lseek(x->copy, 0, SEEK_CUR));
	else /* the position would count what others have written, too */
		f->end += bytes;
	(void)check_size(s, f);
}

int appends_take_back(struct shepherd *s)
{
	struct appends *all = s->undo->appends;

	for (size_t i = 0; all && i < all->n && check_size(s, &all->v[i]); i++) {
		struct appended *f = &all->v[i];

		if (f->stays || f->end == f->size)
			continue;
		if (ftruncate(f->own, (off_t)f->size) < 0)
			return -errno;
		f->end = f->size;
		(void)!fault_point(FAULT_SHEP_CUT);
	}
	appends_look(s);
	return 0;
}

int64_t appends_position(const struct shepherd *s, const struct undo_descriptor *x)
{
	const struct appended *f = find_file(s->undo->appends, x);

	if (f && f->stays && !x->read_only)
		return -1;
	return (int64_t)(f && !x->own ? f->size : x->position);
}

void appends_end(struct shepherd *s)
{
	struct appends *all = s->undo->appends;

	while (all && all->n) {
		if (all->v[--all->n].watch >= 0)
			(void)inotify_rm_watch(all->notify, all->v[all->n].watch);
	}
}

/* The watch was the maker's loop's. */
void appends_forget(struct shepherd *s)
{
	_cleanup_free_ struct appends *all = take_ptr(s->undo->appends);

	if (!all)
		return;
	cleanup_closep(&all->notify);
	free(all->v);
}

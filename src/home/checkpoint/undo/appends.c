/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Bytes that the process appends to a file can be cut off again, as long as no other process has opened, read or
 * extended the file since the first of them. inotify(7) tells of openers and readers, and the size reveals other
 * writers.
 * Promise: a file is only cut while it has the size that the process's writes gave it. Must not: create an inotify
 * instance, of which a user has 128 by default.
 *
 * All shepherds of a user share one instance, which godwitd has made. So no shepherd can rely on reading its own
 * events. Each watch has IN_ONESHOT instead, and a file is untouched for as long as its watch exists. An event only
 * wakes the shepherds.
 *
 * A process that has mapped the file earlier is not noticed as a reader.
 */
#include "appends.h"
#include "home/core/deputy.h"
#include "inputs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/file.h"

/* An empty queue would wake no shepherd, and a full one takes no event. */
static constexpr int EVENT_BYTES_KEPT = 4096;

struct appended {
	uint64_t device, inode;
	int own; /* This is the copy of a descriptor; not owned. */
	int watch; /* This is the inotify watch, or -1. */
	uint64_t size, end; /* These are the file's size before the process's first write, and the end of its last. */
	int writer; /* The file was written by this descriptor. One whose output may not repeat is preferred. */
	bool stays; /* The file is not cut, so its output will repeat. */
};

struct appends {
	int notify; /* This is the inotify instance, or -1. */
	int next_notify; /* A new godwitd has sent this instance, which takes over when no file is watched; or -1. */
	struct loop_watch *watch;
	struct appended *v;
	size_t n;
};

static struct appended *find_inode(const struct appends *all, uint64_t device, uint64_t inode)
{
	for (size_t i = 0; all && i < all->n; i++) {
		if (all->v[i].device == device && all->v[i].inode == inode)
			return &all->v[i];
	}
	return nullptr;
}

static struct appended *find_file(const struct appends *all, const struct undo_descriptor *x)
{
	return find_inode(all, x->device, x->inode);
}

bool appends_has(const struct shepherd *s, uint64_t device, uint64_t inode)
{
	return find_inode(s->undo->appends, device, inode);
}

/* Stops tracking the file. Returns false if that was an effect, which has freed f. */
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

/* Returns the file's watch, which is a new one if the last has fired; -1 if it can have none. */
static int watch_file(const struct appends *all, int own)
{
	char path[40];

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", own);
	return inotify_add_watch(all->notify, path, IN_ACCESS | IN_OPEN | IN_ONESHOT | IN_MASK_ADD);
}

static bool check_readers(struct shepherd *s, struct appended *f)
{
	int before = f->watch;

	if (f->stays)
		return true;
	f->watch = watch_file(s->undo->appends, f->own);
	return f->watch == before || give_up(s, f, EFFECT_READER);
}

void appends_check(struct shepherd *s)
{
	struct appends *all = s->undo->appends;

	for (size_t i = 0; all && i < all->n && check_readers(s, &all->v[i]) && check_size(s, &all->v[i]); i++)
		;
}

static void on_event(void *arg, int fd, uint32_t events)
{
	struct inotify_event old[16]; /* The events of a file have no name. */
	int bytes;

	while (ioctl(fd, FIONREAD, &bytes) == 0 && bytes > EVENT_BYTES_KEPT && read(fd, old, sizeof(old)) > 0)
		;
	appends_check(arg);
}

/* Returns nullptr if memory is short. */
static struct appends *table_of(struct shepherd *s)
{
	struct undo *u = s->undo;

	if (!u->appends && (u->appends = malloc(sizeof(*u->appends))))
		*u->appends = (struct appends){.notify = -1, .next_notify = -1};
	return u->appends;
}

static void switch_notifier(struct shepherd *s)
{
	struct appends *all = s->undo->appends;

	if (all->n || all->next_notify < 0)
		return;
	loop_remove(all->watch);
	cleanup_closep(&all->notify);
	all->notify = take_fd(&all->next_notify);
	all->watch = loop_add_fd(s->loop, all->notify, EPOLLIN | EPOLLET, on_event, s);
}

void appends_set_notifier(struct shepherd *s, int fd)
{
	struct appends *all = table_of(s);

	if (!all) {
		(void)close(fd);
		return;
	}
	cleanup_closep(&all->next_notify);
	all->next_notify = fd;
	switch_notifier(s);
}

/* inotify does not report the other clients of a file server. */
static bool can_be_cut(int own, uint64_t *ret_size)
{
	int seals = fcntl(own, F_GET_SEALS);
	bool is_sealed = seals > 0 && (seals & F_SEAL_SHRINK);
	struct statx st;

	if (!file_system_is_plain(own) || is_sealed)
		return false;
	if (statx(own, "", AT_EMPTY_PATH, STATX_SIZE, &st) < 0 || (st.stx_attributes & STATX_ATTR_APPEND))
		return false;
	*ret_size = st.stx_size;
	return true;
}

/* Returns nullptr after an effect. */
static struct appended *add_file(struct shepherd *s, int fd, const struct undo_descriptor *x)
{
	struct appends *all = table_of(s);
	struct appended *v, *f;

	v = all ? reallocarray(all->v, all->n + 1, sizeof(*v)) : nullptr;
	if (!v) {
		undo_note_effect(s, EFFECT_UNWATCHED, nullptr);
		return nullptr;
	}
	all->v = v;
	f = &v[all->n++];
	*f = (struct appended){x->device, x->inode, x->copy, .watch = -1, .writer = fd};
	if (all->watch && can_be_cut(x->copy, &f->size))
		f->watch = watch_file(all, x->copy);
	f->end = f->size;
	return f->watch >= 0 || give_up(s, f, EFFECT_UNWATCHED) ? f : nullptr;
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
	else /* The position would also count what other processes have written. */
		f->end += bytes;
	if (check_size(s, f) && !f->stays)
		inputs_note_output(s);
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
	appends_check(s);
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
	if (all)
		switch_notifier(s);
}

/* The watch belonged to the parent's loop. */
void appends_forget(struct shepherd *s)
{
	_cleanup_free_ struct appends *all = take_ptr(s->undo->appends);

	if (!all)
		return;
	cleanup_closep(&all->notify);
	cleanup_closep(&all->next_notify);
	free(all->v);
}

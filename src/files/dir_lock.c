/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See dir_lock.h. The local kernel decides between the openers of one inode, so they share one lock on its node. */
#include "dir_lock.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>
#include "files.h"
#include "tree.h"

constexpr uint64_t RETRY_NS = 50 * NSEC_PER_MSEC;

struct dir_lock {
	struct tree *tree;
	struct file *holder; /* by which the executor has the lock, or is asked for it */
	bool holder_has_left;
	bool held; /* by the executor */
	bool asking, guarding; /* a question or the errand is under way */
	int guard; /* our own descriptor with the local lock, or -1 */
	unsigned openers;
	struct call *waiting; /* for the guard */
	struct loop_watch *retry;
	struct errand errand;
};

static void free_if_unused(struct dir_lock *d)
{
	if (d->openers || d->asking || d->guarding)
		return;
	loop_remove(d->retry);
	cleanup_closep(&d->guard);
	d->holder->inode->dir_lock = nullptr;
	file_close(d->tree, d->holder);
	free(d);
}

void dir_lock_leave(struct tree *t, struct file *f)
{
	struct dir_lock *d = f->inode->dir_lock;

	if (f == d->holder)
		d->holder_has_left = true;
	else
		file_close(t, f);
	d->openers--;
	free_if_unused(d);
}

bool dir_lock_hangs_on(const struct file *f)
{
	return f->inode->dir_lock && f->inode->dir_lock->holder == f;
}

static void answer(struct call *c, int error)
{
	if (error || fuse_reply_open(c->req, &c->fi) == -ENOENT)
		dir_lock_leave(c->tree, c->file);
	if (error)
		call_fail(c, error);
	else
		call_free(c);
}

static void set_held(struct dir_lock *d)
{
	d->held = true;
	if (d->guard >= 0)
		(void)close(take_fd(&d->guard));
}

static void ask(void *arg);

static void ask_later(struct dir_lock *d)
{
	if (!d->held && !d->asking && !d->retry)
		d->retry = loop_add_timer(d->tree->loop, clock_mono_ns() + RETRY_NS, ask, d);
}

/* A file system that cannot lock a directory has no holders to exclude. */
static void told(void *arg, const struct wire_files_answer *a)
{
	struct dir_lock *d = arg;

	d->asking = false;
	if (a->error != -EAGAIN && a->error != -EIO)
		set_held(d);
	ask_later(d);
	free_if_unused(d);
}

static void ask(void *arg)
{
	struct dir_lock *d = arg;
	struct wire_files_ask m = {.what = FILES_LOCK_ALL, .file = d->holder->number, .flags = LOCK_EX};

	d->retry = nullptr;
	d->asking = !d->held && remote_ask(d->holder->remote, &m, told, d) == 0;
}

static int take_guard(struct errand *e)
{
	_cleanup_close_ int fd = open(e->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	return fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0 ? -errno : take_fd(&fd);
}

static void guarded(struct errand *e, int result)
{
	struct dir_lock *d = e->arg;
	struct call *next = take_ptr(d->waiting);

	d->guard = result < 0 ? -1 : result;
	if (d->held)
		set_held(d);
	for (struct call *c; (c = next); answer(c, d->held || result >= 0 ? 0 : ENOLCK))
		next = c->next;
	d->guarding = false;
	free_if_unused(d);
}

static void replace_holder(struct dir_lock *d, struct file *f)
{
	if (d->holder_has_left)
		file_close(d->tree, d->holder);
	d->holder = f;
	d->holder_has_left = d->held = false;
}

void dir_lock_join(struct call *c, bool locked)
{
	struct dir_lock *d = c->inode->dir_lock ?: malloc(sizeof(*d));

	if (!d) {
		file_close(c->tree, c->file);
		call_fail(c, ENOMEM);
		return;
	}
	if (!c->inode->dir_lock)
		*d = (struct dir_lock){.tree = c->tree, .holder = c->file, .guard = -1};
	c->inode->dir_lock = d;
	c->file->may_lock_dir = true;
	d->openers++;
	closes_expect(c->tree, c->file);
	if (locked || d->holder->remote->state == REMOTE_LOST)
		replace_holder(d, c->file);
	if (locked)
		set_held(d);
	ask_later(d);
	if (!d->held && d->guard < 0 && !d->guarding) {
		d->errand = (struct errand){.work = take_guard, .done = guarded, .arg = d, .opens_only = c->inode};
		d->guarding = errand_set_path(c->tree, &d->errand, c->inode, nullptr) == 0 &&
			      errand_start(c->tree, &d->errand) == 0;
	}
	if (d->held || !d->guarding) {
		answer(c, d->held || d->guard >= 0 ? 0 : ENOLCK);
		return;
	}
	c->next = d->waiting;
	d->waiting = c;
}

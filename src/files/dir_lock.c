/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See dir_lock.h. The local kernel decides between the openers of one inode, so they share one lock on its node.
 *
 *   the executor has   our guard is   local processes can get
 *   LOCK_EX            closed         any lock
 *   LOCK_SH            LOCK_SH        a shared lock
 *   nothing            LOCK_EX        none
 *
 * Nothing tells us what they wait for. So while none has a lock, we alternate between the last two rows, which also
 * lets another node get to the first.
 */
#include "dir_lock.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>
#include "files.h"
#include "holders.h"
#include "tree.h"

constexpr uint64_t RETRY_NS = 50 * NSEC_PER_MSEC;

struct dir_lock {
	struct tree *tree;
	struct file *holder; /* by which the executor has the lock, or is asked for it */
	bool holder_has_left;
	bool held; /* LOCK_EX, by the executor */
	bool shared; /* the guard has LOCK_SH */
	int asked; /* LOCK_EX or LOCK_SH */
	bool may_share; /* if LOCK_EX is refused this time */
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

static void answer_waiting(struct dir_lock *d)
{
	struct call *next = take_ptr(d->waiting);

	d->openers++; /* The last one to leave must not free it yet. */
	for (struct call *c; (c = next); answer(c, d->held || d->guard >= 0 ? 0 : ENOLCK))
		next = c->next;
	d->openers--;
}

static void set_held(struct dir_lock *d)
{
	d->held = true;
	d->shared = false;
	if (d->guard >= 0)
		(void)close(take_fd(&d->guard));
}

static void told(void *arg, const struct wire_files_answer *a);
static void retry(void *arg);

static void ask(struct dir_lock *d, int how)
{
	struct wire_files_ask m = {.what = FILES_LOCK_ALL, .file = d->holder->number, .flags = (uint32_t)how};

	d->asked = how;
	d->asking = remote_ask(d->holder->remote, &m, told, d) == 0;
}

/* Two nodes must not keep in step, so the pause varies. */
static void go_on(struct dir_lock *d)
{
	uint64_t pause_ns = RETRY_NS + (uint64_t)random() % RETRY_NS;

	if (d->asking || d->guarding)
		return;
	answer_waiting(d);
	if (d->guard >= 0 && !d->retry && d->holder->remote->state != REMOTE_LOST)
		d->retry = loop_add_timer(d->tree->loop, clock_mono_ns() + pause_ns, retry, d);
	free_if_unused(d);
}

/* A file system that cannot lock a directory has no holders to exclude. */
static void told(void *arg, const struct wire_files_answer *a)
{
	struct dir_lock *d = arg;
	bool refused = a->error == -EAGAIN || a->error == -EIO;

	d->asking = false;
	if (!refused && d->asked == LOCK_EX)
		set_held(d);
	else if (!refused && !d->held)
		d->shared = flock(d->guard, LOCK_SH | LOCK_NB) == 0;
	else if (!d->held && d->asked == LOCK_EX && d->may_share)
		ask(d, LOCK_SH);
	go_on(d);
}

/* A lock that cannot be converted is lost, here and there. If a waiter gets in before we have ours again, it has a lock
 * that the executor lacks. */
static void retry(void *arg)
{
	struct dir_lock *d = arg;

	d->retry = nullptr;
	if (d->guard < 0 || d->asking)
		return;
	d->may_share = !d->shared;
	if (!d->shared || flock(d->guard, LOCK_EX | LOCK_NB) == 0) {
		d->shared = false;
		ask(d, LOCK_EX);
	} else if (flock(d->guard, LOCK_SH | LOCK_NB) < 0) {
		holders_kill_of(d->tree, d->holder);
	}
	go_on(d);
}

static int take_guard(struct errand *e)
{
	_cleanup_close_ int fd = open(e->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	return fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0 ? -errno : take_fd(&fd);
}

static void guarded(struct errand *e, int result)
{
	struct dir_lock *d = e->arg;

	d->guarding = d->shared = false;
	d->guard = result < 0 ? -1 : result;
	if (d->held)
		set_held(d);
	else if (d->guard >= 0 && !d->asking)
		ask(d, LOCK_SH);
	go_on(d);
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
	holders_note(c->file);
	d->openers++;
	closes_expect(c->tree, c->file);
	if (locked || d->holder->remote->state == REMOTE_LOST)
		replace_holder(d, c->file);
	if (locked)
		set_held(d);
	if (!d->held && d->guard < 0 && !d->guarding) {
		d->errand = (struct errand){.work = take_guard, .done = guarded, .arg = d, .opens_only = c->inode};
		d->guarding = errand_set_path(c->tree, &d->errand, c->inode, nullptr) == 0 &&
			      errand_start(c->tree, &d->errand) == 0;
	}
	c->next = d->waiting;
	d->waiting = c;
	go_on(d);
}

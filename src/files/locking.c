/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Locks on other nodes' files. That node never waits for one (locks.h), so who waits has it asked again. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include "../base/clock.h"
#include "files.h"
#include "holders.h"
#include "tree.h"

#define LOCK_AGAIN_NS (5 * NSEC_PER_MSEC) /* for who waits for a lock; then ever later */
#define LOCK_AGAIN_MOST_NS (200 * NSEC_PER_MSEC)

struct lock_owner {
	struct lock_owner *next;
	uint64_t id;
};

void locking_forget_owner(const struct file *f, uint64_t owner)
{
	for (struct file *other = f->inode->files; other; other = other->next) {
		struct lock_owner **p = &other->owners, *found;

		while (*p && (*p)->id != owner)
			p = &(*p)->next;
		found = other->remote == f->remote ? *p : nullptr;
		if (found)
			*p = found->next;
		free(found);
	}
}

void locking_forget_file(struct file *f)
{
	for (struct lock_owner *o; (o = f->owners); free(o))
		f->owners = o->next;
}

static void lock_told(void *arg, const struct wire_files_answer *a);

static void lock_again(void *arg)
{
	struct call *c = arg;

	c->again = nullptr;
	if (c->flags) /* interrupted */
		call_fail(c, EINTR);
	else
		call_ask(c, &c->lock, lock_told);
}

static void lock_interrupted(fuse_req_t req, void *arg)
{
	struct call *c = arg;

	c->flags = 1;
	if (!c->again)
		return; /* it is being asked for */
	loop_remove(c->again);
	c->again = loop_add_timer(c->tree->loop, 0, lock_again, c);
}

static void grant(void *arg)
{
	call_fail(arg, 0);
}

static bool unlocks(const struct wire_files_ask *m)
{
	return m->what == FILES_LOCK ? m->mode == F_UNLCK : m->flags & LOCK_UN;
}

/* Who had the lock may have written, or removed the file. */
static void catch_up(struct call *c, const struct wire_files_answer *a)
{
	struct wire_file_entry e;

	tree_changed(c->tree, c->inode);
	if (file_has_lost_lease(c->file)) /* another one's private mapping may have left pages */
		notice_content(c->tree->notices, c->inode, 0, 0);
	if (tree_entry(a, &e))
		tree_is_now(c->tree, c->inode, &e);
	else /* the lock is held, although the file cannot be examined */
		tree_doubt(c->tree, c->inode);
}

/* Notes what is held now, for holders.h. A flock that cannot be converted is lost. */
static void note_locks(const struct call *c, const struct wire_files_answer *a)
{
	struct lock_owner *o;

	if (c->lock.what == FILES_LOCK_ALL && (!a->error || a->error == -EAGAIN))
		c->file->flocked = !a->error && !unlocks(&c->lock);
	if (c->lock.what != FILES_LOCK || a->error)
		return;
	locking_forget_owner(c->file, c->lock.owner);
	o = a->value ? malloc(sizeof(*o)) : nullptr;
	if (o) {
		*o = (struct lock_owner){c->file->owners, c->lock.owner};
		c->file->owners = o;
	}
}

static void lock_told(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;

	note_locks(c, a);
	holders_note(c->file);
	if (a->error != -EAGAIN || !c->size) {
		fuse_req_interrupt_func(c->req, nullptr, nullptr);
		if (!a->error && !unlocks(&c->lock))
			catch_up(c, a);
		if (a->error)
			c->file->flocker = 0;
		if (a->error)
			call_fail(c, a->error);
		else /* and pages from before that may be waiting to be dropped */
			notices_then(c->tree->notices, (uintptr_t)c->inode, grant, c);
		return;
	}
	c->again = loop_add_timer(c->tree->loop, c->flags ? 0 : clock_mono_ns() + c->size, lock_again, c);
	c->size = 2 * c->size < LOCK_AGAIN_MOST_NS ? 2 * c->size : LOCK_AGAIN_MOST_NS;
}

static void ask_lock(fuse_req_t req, const struct fuse_file_info *fi, struct wire_files_ask m, bool waits)
{
	struct call *c = file_call(req, fi);

	if (!c)
		return;
	if (c->file->barred) { /* for good: SQLite opens it anew */
		call_fail(c, waits ? ENOLCK : EAGAIN);
		return;
	}
	c->inode->locked = true;
	closes_expect(c->tree, c->file);
	closes_lift_bar(c->file);
	if (m.what == FILES_LOCK_ALL)
		c->file->flocker = unlocks(&m) ? 0 : fuse_req_ctx(req)->pid;
	m.file = c->file->number;
	m.owner = fi->lock_owner;
	c->lock = m;
	c->size = waits ? LOCK_AGAIN_NS : 0;
	if (waits)
		fuse_req_interrupt_func(req, lock_interrupted, c);
	call_ask(c, &c->lock, lock_told);
}

static void set_lock(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *l, int waits)
{
	ask_lock(req, fi,
		 (struct wire_files_ask){.what = FILES_LOCK,
					 .mode = (uint32_t)l->l_type,
					 .at = (uint64_t)l->l_start,
					 .size = (uint64_t)l->l_len},
		 waits);
}

static void lock_all(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, int op)
{
	ask_lock(req, fi, (struct wire_files_ask){.what = FILES_LOCK_ALL, .flags = (uint32_t)op}, !(op & LOCK_NB));
}

static void lock_tested(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;
	uint64_t v[4];

	if (a->error || a->data.len < sizeof(v)) {
		call_fail(c, a->error ? a->error : EIO);
		return;
	}
	memcpy(v, a->data.data, sizeof(v));
	const struct flock l = {.l_type = (short)v[0],
				.l_whence = SEEK_SET,
				.l_start = (off_t)v[1],
				.l_len = (off_t)v[2]}; /* here the holder's pid would be another process's */

	(void)fuse_reply_lock(c->req, &l);
	call_free(c);
}

static void test_lock(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *l)
{
	struct wire_files_ask m = {.what = FILES_LOCK_TEST,
				   .file = file_of(fi)->number,
				   .owner = fi->lock_owner,
				   .mode = (uint32_t)l->l_type,
				   .at = (uint64_t)l->l_start,
				   .size = (uint64_t)l->l_len};
	struct call *c = file_call(req, fi);

	if (!c)
		return;
	if (c->file->barred) {
		(void)fuse_reply_lock(req, &(struct flock){.l_type = F_WRLCK, .l_whence = SEEK_SET});
		call_free(c);
		return;
	}
	c->inode->locked = true; /* the other node knows him as an owner from now on */
	closes_lift_bar(c->file);
	call_ask(c, &m, lock_tested);
}

void locking_ops(struct fuse_lowlevel_ops *ops)
{
	ops->setlk = set_lock;
	ops->getlk = test_lock;
	ops->flock = lock_all;
}

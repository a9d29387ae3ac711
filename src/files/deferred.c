/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files that are open here, and not yet on their node; see recall.h. */
#include "recall.h"

#include <fcntl.h>
#include "files.h"
#include "tree.h"

/* If the name has gone to another file meanwhile, the copy is all that is left of this one, and it stays. */
static void opened(void *arg, const struct wire_files_answer *a)
{
	struct file *f = arg;
	struct wire_file_entry e;

	f->opening = false;
	if (f->inode && tree_entry(a, &e) && inode_is(f->inode, &e)) {
		f->is_copy = false;
		if (!(a->kept & FILES_KEPT) || e.ctime_ns != f->copied.ctime_ns)
			data_wanted(f->remote->all->arg, f, false);
	}
	file_loose(f);
}

/* The executor carries out later questions about the file behind this one, so nobody has to wait here. */
void deferred_open(struct file *f)
{
	struct wire_files_ask m = {.what = FILES_OPEN, .file = f->number, .flags = O_RDONLY};
	char path[PATH_MAX + 1];

	if (!f->unopened || inode_path(f->inode, nullptr, path) != 0)
		return;
	m.path = wire_str(path);
	m.size = inode_identity(f->inode);
	m.mtime_ns = f->copied.ctime_ns;
	f->opening = remote_ask(f->remote, &m, opened, f) == 0;
	f->unopened = !f->opening;
}

static void stays_open(void *arg)
{
	struct file *f = arg;

	f->pause = nullptr;
	deferred_open(f);
}

void deferred_begin(struct tree *t, struct file *f, const struct wire_file_entry *e)
{
	f->is_copy = true;
	f->copied = *e;
	f->copied.name = (struct wire_bytes){};
	f->pause = loop_add_timer(t->loop, clock_mono_ns() + RECALL_NS, stays_open, f);
	if (!f->pause || f->content.len != e->size)
		deferred_open(f);
}

const struct wire_file_entry *deferred_entry(const struct inode *i, uid_t uid)
{
	for (const struct file *f = i->files; f; f = f->next)
		if (f->is_copy && f->remote->uid == uid && f->copied.ctime_ns == i->lent_ctime_ns)
			return &f->copied;
	return nullptr;
}

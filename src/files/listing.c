/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Open directories of other nodes. Their entries come in batches. */
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include "dir_lock.h"
#include "files.h"
#include "tree.h"

static int take_list(struct file *f, const struct wire_files_answer *a)
{
	buf_clear(&f->content);
	if (buf_append(&f->content, a->entries.data, a->entries.len) < 0)
		return ENOMEM;
	f->entries = (struct wire_list){
	    .count = a->entries.count, .data = buf_head(&f->content), .len = a->entries.len};
	f->end = a->value;
	f->listed_ns = f->remote->asked_ns;
	f->came_ns = clock_mono_ns();
	return 0;
}

static void dir_opened(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;
	struct tree *t = c->tree;
	struct file *f = c->file;
	int error = a->error ? a->error : take_list(f, a);

	if (error) {
		file_close(t, f);
		call_fail(c, stale_if_gone(error));
		return;
	}
	file_opened(f, c->inode);
	c->fi.fh = (uintptr_t)f;
	if (dir_lock_may_follow(c->fi.flags)) {
		dir_lock_join(c, a->kept & FILES_LOCKED);
		return;
	}
	if (fuse_reply_open(c->req, &c->fi) == -ENOENT)
		file_close(t, f);
	call_free(c);
}

/* The first entries come with it. */
void listing_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct wire_files_ask m = {.what = FILES_LIST};
	struct call *c = open_call(req, ino, fi, &m);
	char path[PATH_MAX + 1] = "";
	int error;

	if (!c)
		return;
	m.flags = dir_lock_may_follow(fi->flags) ? FILES_TRY_LOCK : 0;
	m.owner = inode_identity(c->inode);
	/* The caller does not see the mount on it, and could not tell that it leaves its file system. */
	error = c->inode->mount_point ? EXDEV : inode_path(c->inode, nullptr, path);
	m.path = wire_str(path);
	ask_open(c, &m, error, dir_opened);
}

static void give_entries(struct call *c)
{
	struct file *f = c->file;
	_cleanup_free_ char *bytes = malloc(c->size);
	struct wire_list left = f->entries;
	struct wire_file_entry e;
	char name[NAME_MAX + 1];
	struct stat st;
	size_t at = 0, n;

	while (bytes && wire_file_entry_next(&left, &e)) {
		(void)!wire_str_copy(name, sizeof(name), e.name);
		e.dev = e.links ? e.dev : f->inode->dev;
		tree_stat(f->inode, &e, &st);
		n = fuse_add_direntry(c->req, bytes + at, c->size - at, name, &st, (off_t)e.next);
		if (n > c->size - at)
			break;
		at += n;
		f->at = e.next;
		f->entries = left;
	}
	(void)(bytes ? fuse_reply_buf(c->req, bytes, at) : fuse_reply_err(c->req, ENOMEM));
	call_free(c);
}

static void listed(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;
	int error = a->error ? a->error : take_list(c->file, a);

	if (error)
		call_fail(c, error);
	else
		give_entries(c);
}

/* Who reads from the start, as after rewinddir(3), sees the directory as it is then, not as it was opened. */
static bool is_old(const struct tree *t, const struct file *f)
{
	return t->named_ns >= f->listed_ns || clock_mono_ns() > f->came_ns + TOLD_NS;
}

void listing_read(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off, struct fuse_file_info *fi)
{
	struct file *f = file_of(fi);
	struct wire_files_ask m = {.what = FILES_LIST, .file = f->number, .at = (uint64_t)off};
	struct call *c = file_call(req, fi);

	if (!c)
		return;
	c->size = size;
	if (m.at == f->at && (f->entries.count || f->end) && (off || !is_old(c->tree, f))) {
		give_entries(c);
		return;
	}
	f->at = m.at; /* on with the next ones, or from where the reader has gone to */
	call_ask(c, &m, listed);
}

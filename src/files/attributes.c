/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What is known of another node's file without opening it, and how long the kernel may believe that. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include "../base/clock.h"
#include "files.h"
#include "tree.h"

bool tree_entry(const struct wire_files_answer *a, struct wire_file_entry *ret)
{
	struct wire_list list = a->entries;

	return !a->error && wire_file_entry_next(&list, ret);
}

static struct timespec timespec_of(int64_t ns)
{
	int64_t rest = ns % (int64_t)NSEC_PER_SEC;

	rest += rest < 0 ? (int64_t)NSEC_PER_SEC : 0;
	return (struct timespec){(ns - rest) / (int64_t)NSEC_PER_SEC, rest};
}

void tree_stat(const struct inode *i, const struct wire_file_entry *e, struct stat *ret)
{
	*ret = (struct stat){.st_ino = files_ino(i->node, e->dev, e->ino),
			     .st_mode = e->mode,
			     .st_nlink = e->links,
			     .st_uid = e->uid,
			     .st_gid = e->gid,
			     .st_rdev = e->rdev,
			     .st_size = (off_t)(i->target ? strlen(i->target) : e->size),
			     .st_blksize = (blksize_t)(128 << 10),
			     .st_blocks = (blkcnt_t)e->blocks,
			     .st_atim = timespec_of(e->atime_ns),
			     .st_mtim = timespec_of(e->mtime_ns),
			     .st_ctim = timespec_of(e->ctime_ns)};
}

void tree_changed_name(struct tree *t)
{
	t->named_ns = clock_mono_ns();
}

void tree_changed(struct tree *t, const struct inode *i)
{
	told_drop(t->told, i);
}

void tree_doubt(struct tree *t, const struct inode *i)
{
	tree_changed(t, i);
	(void)fuse_lowlevel_notify_inval_inode(i->mount->session, (uintptr_t)i, -1, 0); /* waits for no page */
}

/* After each doubt the kernel discards the answers that are under way, and their askers go on with the old size. So
 * there is one doubt for each change, however many learn of it. */
void tree_is_now(struct tree *t, struct inode *i, const struct wire_file_entry *e)
{
	if (i->lent_anew || (i->lent_ctime_ns && (i->lent_size != e->size || i->lent_ctime_ns != e->ctime_ns))) {
		tree_doubt(t, i);
		tree_lend(i, e);
	}
	i->lent_anew = false;
}

void tree_lend(struct inode *i, const struct wire_file_entry *e)
{
	i->lent_anew |= i->lent_ctime_ns && i->lent_size != e->size;
	i->lent_size = e->size;
	i->lent_ctime_ns = e->ctime_ns;
}

/* It is open, and nobody can write to it before we have heard of that. */
static bool is_leased(const struct inode *i)
{
	const struct file *f = i->files;

	while (f && f->kept)
		f = f->next;
	return i->files && !f;
}

/* Only under a lease may the kernel keep them: it wants the size for each read() that reaches the end. */
static void give_attributes(fuse_req_t req, struct inode *i, const struct wire_file_entry *e)
{
	struct stat st;

	tree_stat(i, e, &st);
	tree_lend(i, e);
	(void)fuse_reply_attr(req, &st, is_leased(i) ? (double)TOLD_NS / NSEC_PER_SEC : 0);
}

void tree_apply_umask(fuse_req_t req, struct wire_files_ask *m)
{
	m->uid = m->mode & fuse_req_ctx(req)->umask & 0777;
	m->mode &= ~m->uid;
}

/* A question about the file itself, by an open one or its path. */
static void ask_about(fuse_req_t req, fuse_ino_t ino, struct file *f, struct wire_files_ask *m, remote_fn fn)
{
	struct call *c = call_new(req, ino);
	char path[PATH_MAX + 1];
	int error;

	if (!c)
		return;
	c->size = m->size;
	c->file = f;
	if (f) /* its number means it only on the link by which it was opened */
		c->remote = f->remote;
	error = call_names(c, f, path, m);
	m->owner = m->what == FILES_CHANGE ? inode_identity(c->inode) : 0;
	if (error)
		call_fail(c, error);
	else
		call_ask(c, m, fn);
}

/* The same by its path alone: what can only be done by that. */
static void ask_by_path(fuse_req_t req, fuse_ino_t ino, struct wire_files_ask *m, remote_fn fn)
{
	struct call *c = call_new(req, ino);
	char path[PATH_MAX + 1];
	int error;

	if (!c)
		return;
	c->size = m->size;
	error = inode_path(c->inode, nullptr, path);
	m->path = wire_str(path);
	m->owner = inode_identity(c->inode);
	if (error)
		call_fail(c, error);
	else
		call_ask(c, m, fn);
}

/* The target has come with the lookup, and another target makes another inode. */
static void read_link(fuse_req_t req, fuse_ino_t ino)
{
	const struct inode *i = tree_inode(ino);

	if (!i)
		root_read_link(req, ino);
	else if (i->target && strlen(i->target) < PATH_MAX)
		(void)fuse_reply_readlink(req, i->target);
	else
		(void)fuse_reply_err(req, i->target ? ENAMETOOLONG : EACCES);
}

static void tree_reply_attributes(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;
	struct wire_file_entry e;

	tree_changed(c->tree, c->inode);
	if (!tree_entry(a, &e)) {
		/* Of a name that was believed to be there: the kernel is to look for it. */
		call_fail(c, a->error == -ENOENT ? ESTALE : a->error ? a->error : EIO);
		return;
	}
	if (!inode_is(c->inode, &e) && !c->inode->top) {
		call_fail(c, ESTALE); /* the name leads to another file now */
		return;
	}
	give_attributes(c->req, c->inode, &e);
	call_free(c);
}

/* Has the other node just said what there is to know of the file? */
static bool told_about(fuse_req_t req, const struct inode *i, struct wire_file_entry *ret)
{
	struct tree *t = fuse_req_userdata(req);

	return told_take(t->told, fuse_req_ctx(req)->pid, i, t->named_ns, ret) && (!i->files || is_leased(i));
}

static void get_attributes(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct wire_files_ask m = {.what = FILES_LOOK};
	struct inode *i = tree_inode(ino);
	struct file *f = fi ? (struct file *)(uintptr_t)fi->fh : nullptr; // NOLINT(performance-no-int-to-ptr)
	const struct wire_file_entry *copied = i ? deferred_entry(i, fuse_req_ctx(req)->uid) : nullptr;
	struct wire_file_entry e;

	if (!i || i->top) {
		root_attributes(req, ino);
		return;
	}
	if (copied || told_about(req, i, &e)) {
		give_attributes(req, i, copied ?: &e);
		return;
	}
	ask_about(req, ino, f, &m, tree_reply_attributes);
}

static int64_t time_of(const struct timespec *t, bool now)
{
	return now ? FILES_NOW : files_ns(t->tv_sec, t->tv_nsec);
}

static void set_attributes(fuse_req_t req, fuse_ino_t ino, struct stat *st, int what, struct fuse_file_info *fi)
{
	static const struct {
		int fuse;
		enum files_change change;
	} bits[] = {{FUSE_SET_ATTR_MODE, FILES_MODE},   {FUSE_SET_ATTR_UID, FILES_UID},
		    {FUSE_SET_ATTR_GID, FILES_GID},     {FUSE_SET_ATTR_SIZE, FILES_SIZE},
		    {FUSE_SET_ATTR_ATIME, FILES_ATIME}, {FUSE_SET_ATTR_ATIME_NOW, FILES_ATIME},
		    {FUSE_SET_ATTR_MTIME, FILES_MTIME}, {FUSE_SET_ATTR_MTIME_NOW, FILES_MTIME}};
	struct wire_files_ask m = {.what = FILES_CHANGE,
				   .mode = st->st_mode,
				   .uid = st->st_uid,
				   .gid = st->st_gid,
				   .size = (uint64_t)st->st_size,
				   .atime_ns = time_of(&st->st_atim, what & FUSE_SET_ATTR_ATIME_NOW),
				   .mtime_ns = time_of(&st->st_mtim, what & FUSE_SET_ATTR_MTIME_NOW)};
	struct inode *i = tree_inode(ino);
	struct file *f = fi ? (struct file *)(uintptr_t)fi->fh : nullptr; // NOLINT(performance-no-int-to-ptr)

	for (size_t k = 0; k < ARRAY_SIZE(bits); k++)
		m.flags |= what & bits[k].fuse ? bits[k].change : 0;
	if (i)
		tree_changed(fuse_req_userdata(req), i);
	/* The kernel names the open file only for a new size. One that is found by chance may be one for reading. */
	if (f || !i || !i->name || !(m.flags & FILES_SIZE))
		ask_about(req, ino, f, &m, tree_reply_attributes);
	else
		ask_by_path(req, ino, &m, tree_reply_attributes);
}

static void may(fuse_req_t req, fuse_ino_t ino, int mask)
{
	struct wire_files_ask m = {.what = FILES_MAY, .mode = (uint32_t)mask};

	if (tree_inode(ino) && !tree_inode(ino)->top)
		ask_by_path(req, ino, &m, call_done);
	else if (tree_inode(ino) && tree_inode(ino)->verbatim)
		recall_renew(req, ino);
	else
		(void)fuse_reply_err(req, 0);
}

static void space_told(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;
	uint64_t v[11];

	if (a->error || a->data.len < sizeof(v)) {
		call_fail(c, a->error ? a->error : EIO);
		return;
	}
	memcpy(v, a->data.data, sizeof(v));
	const struct statvfs s = {.f_bsize = v[0],
				  .f_frsize = v[1],
				  .f_blocks = v[2],
				  .f_bfree = v[3],
				  .f_bavail = v[4],
				  .f_files = v[5],
				  .f_ffree = v[6],
				  .f_favail = v[7],
				  .f_namemax = v[10]};

	(void)fuse_reply_statfs(c->req, &s);
	call_free(c);
}

static void space(fuse_req_t req, fuse_ino_t ino)
{
	struct wire_files_ask m = {.what = FILES_SPACE};
	const struct statvfs none = {.f_namemax = NAME_MAX};

	if (tree_inode(ino))
		ask_by_path(req, ino, &m, space_told);
	else
		(void)fuse_reply_statfs(req, &none); /* df looks here for /mfs itself */
}

/* ---- extended attributes ---------------------------------------------------------------------------------------- */

static void xattr_told(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;

	if (a->error || (c->size && a->data.len > c->size)) {
		call_fail(c, a->error ? a->error : ERANGE);
		return;
	}
	if (c->size)
		(void)fuse_reply_buf(c->req, (const char *)a->data.data, a->data.len);
	else
		(void)fuse_reply_xattr(c->req, a->data.len);
	call_free(c);
}

static void get_xattr(fuse_req_t req, fuse_ino_t ino, const char *name, size_t size)
{
	struct wire_files_ask m = {.what = FILES_GET, .other = wire_str(name), .size = size};
	struct wire_file_entry e;

	if (tree_inode(ino) && !(told_about(req, tree_inode(ino), &e) && e.plain))
		ask_about(req, ino, nullptr, &m, xattr_told);
	else
		(void)fuse_reply_err(req, ENODATA);
}

static void list_xattrs(fuse_req_t req, fuse_ino_t ino, size_t size)
{
	struct wire_files_ask m = {.what = FILES_GET_ALL, .size = size};
	struct wire_file_entry e;

	if (!tree_inode(ino) || (told_about(req, tree_inode(ino), &e) && e.plain))
		(void)(size ? fuse_reply_buf(req, nullptr, 0) : fuse_reply_xattr(req, 0));
	else
		ask_about(req, ino, nullptr, &m, xattr_told);
}

static void set_xattr(fuse_req_t req, fuse_ino_t ino, const char *name, const char *value, size_t size, int flags)
{
	struct wire_files_ask m = {.what = FILES_SET,
				   .other = wire_str(name),
				   .flags = (uint32_t)flags,
				   .data = {(const uint8_t *)value, size}};

	if (tree_inode(ino))
		tree_changed(fuse_req_userdata(req), tree_inode(ino));
	ask_by_path(req, ino, &m, call_done);
}

static void remove_xattr(fuse_req_t req, fuse_ino_t ino, const char *name)
{
	struct wire_files_ask m = {.what = FILES_UNSET, .other = wire_str(name)};

	if (tree_inode(ino))
		tree_changed(fuse_req_userdata(req), tree_inode(ino));
	ask_by_path(req, ino, &m, call_done);
}

void attributes_ops(struct fuse_lowlevel_ops *ops)
{
	ops->getattr = get_attributes;
	ops->setattr = set_attributes;
	ops->readlink = read_link;
	ops->access = may;
	ops->statfs = space;
	ops->getxattr = get_xattr;
	ops->listxattr = list_xattrs;
	ops->setxattr = set_xattr;
	ops->removexattr = remove_xattr;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Names of other nodes' files: looking them up, making, removing and changing them. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include "../base/threads.h"
#include "files.h"
#include "links.h"
#include "reopen.h"
#include "tree.h"

/* For a request about a name in a directory. */
static struct call *name_call(fuse_req_t req, fuse_ino_t parent, const char *name, char path[static PATH_MAX + 1])
{
	struct call *c = call_new(req, parent);
	int error;

	if (!c)
		return nullptr;
	c->parent = take_ptr(c->inode);
	error = strlen(name) > NAME_MAX ? ENAMETOOLONG : inode_path(c->parent, name, path);
	if (error) {
		call_fail(c, error);
		return nullptr;
	}
	(void)snprintf(c->name, sizeof(c->name), "%s", name);
	return c;
}

static void ask_in_directory(struct call *c, struct wire_files_ask *m, remote_fn fn)
{
	m->owner = inode_identity_as_parent(c->parent);
	call_ask(c, m, fn);
}

void names_give(struct call *c, struct inode *i, const struct wire_file_entry *e)
{
	struct fuse_entry_param p = {.ino = (uintptr_t)i,
				     .entry_timeout = i && i->directory && i->name ? DIR_SECONDS : 0};

	if (!i) {
		call_fail(c, ENOMEM);
		return;
	}
	tree_stat(i, e, &p.attr);
	tree_lend(i, e);
	told_keep(c->tree->told, fuse_req_ctx(c->req)->pid, i, e);
	i->looked_ns = clock_mono_ns();
	if (fuse_reply_entry(c->req, &p) == -ENOENT)
		inode_forget(&c->tree->inodes, i, 1); /* who asked was interrupted */
	call_free(c);
}

static void give_entry(struct call *c, const struct wire_file_entry *e)
{
	names_give(c, inode_look(&c->tree->inodes, c->parent, c->name, e), e);
}

static void reply_entry(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;
	struct wire_file_entry e;
	struct inode *i;

	if (!tree_entry(a, &e)) {
		call_fail(c, a->error ? a->error : EIO);
		return;
	}
	i = inode_look(&c->tree->inodes, c->parent, c->name, &e);
	if (i && S_ISLNK(e.mode) && link_set_target(i, c->tree->dir, a->data))
		inode_forget(&c->tree->inodes, take_ptr(i), 1);
	names_give(c, i, &e);
}

/* The next request on the directory, or on a name in it, asks its node again. */
static void give_known_directory(fuse_req_t req, struct inode *i)
{
	struct tree *t = fuse_req_userdata(req);
	struct fuse_entry_param p = {.ino = (uintptr_t)i};

	if (!i || !i->directory) {
		(void)fuse_reply_err(req, ENOENT);
		return;
	}
	tree_stat(i, &(struct wire_file_entry){.dev = i->dev, .ino = i->ino, .mode = S_IFDIR, .links = 2}, &p.attr);
	i->lookups++;
	if (fuse_reply_entry(req, &p) == -ENOENT)
		inode_forget(&t->inodes, i, 1);
}

/* When a lookup fails, the kernel detaches all mounts below that name, for all users. So it must not fail for want of
 * rights or of an answer. Remote commands have mounts on the top directories, and all these names are public. */
static void fail_lookup(fuse_req_t req, const struct inode *parent, const char *name, int error)
{
	const struct tree *t = fuse_req_userdata(req);
	struct inode *i = error == EACCES || error == EIO ? inode_find(&t->inodes, parent, name) : nullptr;

	if (i && i->directory && ((parent->top && i->verbatim) || submounts_lie_below(t, i)))
		give_known_directory(req, i);
	else
		(void)fuse_reply_err(req, error);
}

/* The kernel opens a named pipe without asking FUSE, and connects only this node's processes to it. A remote command
 * would wait for ever for a partner on its caller's node, so the lookup of such an open() fails instead. */
static bool opens_callers_pipe(const struct call *c, const struct wire_file_entry *e)
{
	const struct inode *i;
	int flags;

	if (!S_ISFIFO(e->mode) || !c->parent->verbatim)
		return false;
	i = inode_find(&c->tree->inodes, c->parent, c->name);
	if (i && i->made_here && inode_is(i, e))
		return false;
	flags = thread_open_flags(fuse_req_ctx(c->req)->pid);
	return flags >= 0 && !(flags & O_PATH);
}

static void looked_up(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;
	struct wire_file_entry e;

	if (!tree_entry(a, &e)) {
		fail_lookup(c->req, c->parent, c->name, a->error ? -a->error : EIO);
		call_free(c);
	} else if (S_ISDIR(e.mode) && e.dev != (c->parent->top ? a->value : c->parent->dev)) {
		submounts_cross(c, &e, a->value);
	} else if (opens_callers_pipe(c, &e)) {
		call_fail(c, EREMOTE);
	} else if (S_ISREG(e.mode)) {
		reopen_hold(c, &e, give_entry);
	} else {
		reply_entry(c, a);
	}
}

static void lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct wire_files_ask m = {.what = FILES_LOOK};
	const struct tree *t = fuse_req_userdata(req);
	struct inode *staged = submounts_find_staged(req, tree_inode(parent), name);
	char path[PATH_MAX + 1];
	struct call *c;
	int error;

	if (staged || (errand_of(req) && parent != FUSE_ROOT_ID)) {
		give_known_directory(req, staged ?: inode_find(&t->inodes, tree_inode(parent), name));
		return;
	}
	if (parent == FUSE_ROOT_ID) {
		root_look_up(req, name);
		return;
	}
	c = name_call(req, parent, name, path);
	if (!c)
		return;
	m.path = wire_str(path);
	m.owner = inode_identity_as_parent(c->parent);
	error = recall_ask(c, &m, looked_up);
	if (error)
		looked_up(c, &(struct wire_files_answer){.error = -error});
}

static void forget(fuse_req_t req, fuse_ino_t ino, uint64_t lookups)
{
	struct tree *t = fuse_req_userdata(req);

	if (tree_inode(ino))
		inode_forget(&t->inodes, tree_inode(ino), lookups);
	fuse_reply_none(req);
}

static void forget_many(fuse_req_t req, size_t count, struct fuse_forget_data *all)
{
	struct tree *t = fuse_req_userdata(req);

	for (size_t i = 0; i < count; i++)
		if (tree_inode(all[i].ino))
			inode_forget(&t->inodes, tree_inode(all[i].ino), all[i].nlookup);
	fuse_reply_none(req);
}

static void made(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;
	struct wire_file_entry e;
	struct inode *i;

	if (!tree_entry(a, &e) || !S_ISFIFO(e.mode)) {
		reply_entry(c, a);
		return;
	}
	i = inode_look(&c->tree->inodes, c->parent, c->name, &e);
	if (i)
		i->made_here = true;
	names_give(c, i, &e);
}

static void make(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, dev_t rdev, const char *link)
{
	struct wire_files_ask m = {.what = FILES_MAKE, .mode = mode, .at = rdev};
	char path[PATH_MAX + 1];
	struct call *c = name_call(req, parent, name, path);

	m.path = wire_str(path);
	if (!c)
		return;
	tree_changed_name(c->tree);
	tree_apply_umask(req, &m);
	m.other = wire_str(link_stored_target(c->parent, c->tree->dir, link));
	ask_in_directory(c, &m, made);
}

static void make_node(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, dev_t rdev)
{
	make(req, parent, name, mode, rdev, "");
}

static void make_dir(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode)
{
	make(req, parent, name, (mode & 07777) | S_IFDIR, 0, "");
}

static void make_link(fuse_req_t req, const char *link, fuse_ino_t parent, const char *name)
{
	make(req, parent, name, S_IFLNK, 0, link);
}

static void removed(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;

	if (!a->error)
		inode_unname(&c->tree->inodes, c->parent, c->name);
	call_fail(c, a->error);
}

static void remove_name(fuse_req_t req, fuse_ino_t parent, const char *name, int flags)
{
	struct wire_files_ask m = {.what = FILES_REMOVE, .flags = (uint32_t)flags};
	char path[PATH_MAX + 1];
	struct call *c = name_call(req, parent, name, path);

	m.path = wire_str(path);
	if (!c)
		return;
	tree_changed_name(c->tree);
	ask_in_directory(c, &m, removed);
}

static void unlink_name(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	remove_name(req, parent, name, 0);
}

static void remove_dir(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	remove_name(req, parent, name, AT_REMOVEDIR);
}

static void renamed(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;
	int error = a->error;

	if (!error)
		error = inode_rename(&c->tree->inodes, c->parent, c->name, c->inode, c->new_name,
				     c->flags & RENAME_EXCHANGE);
	call_fail(c, error);
}

static void rename_name(fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t new_parent,
			const char *new_name, unsigned flags)
{
	struct wire_files_ask m = {.what = FILES_RENAME, .flags = flags};
	char path[PATH_MAX + 1], other[PATH_MAX + 1];
	struct inode *to = tree_inode(new_parent);
	struct call *c = name_call(req, parent, name, path);
	int error;

	if (!c)
		return;
	error = !to || strcmp(to->node, c->parent->node) != 0 ? EXDEV
		: strlen(new_name) > NAME_MAX                 ? ENAMETOOLONG
							      : inode_path(to, new_name, other);
	if (error) {
		call_fail(c, error);
		return;
	}
	c->inode = to;
	c->flags = flags;
	(void)snprintf(c->new_name, sizeof(c->new_name), "%s", new_name);
	tree_changed_name(c->tree);
	m.path = wire_str(path);
	m.other = wire_str(other);
	m.size = inode_identity_as_parent(to);
	ask_in_directory(c, &m, renamed);
}

/* sem_open() maps a file under a temporary name, and then links it. Who opens the new name must get the same pages. */
static void linked(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;
	const struct inode *i = c->inode;
	char name[NAME_MAX + 1];

	if (!a->error && i->shared_memory && i->name && snprintf(name, sizeof(name), "%s", i->name) > 0)
		(void)!inode_rename(&c->tree->inodes, i->parent, name, c->parent, c->name, false);
	reply_entry(c, a);
}

static void link_name(fuse_req_t req, fuse_ino_t ino, fuse_ino_t new_parent, const char *new_name)
{
	struct wire_files_ask m = {.what = FILES_LINK};
	char path[PATH_MAX + 1], other[PATH_MAX + 1];
	const struct inode *i = tree_inode(ino);
	struct call *c = name_call(req, new_parent, new_name, other);
	int error;

	if (!c)
		return;
	error = !i || strcmp(i->node, c->parent->node) != 0 ? EXDEV : inode_path(i, nullptr, path);
	if (error) {
		call_fail(c, error);
		return;
	}
	m.path = wire_str(path);
	m.other = wire_str(other);
	tree_changed_name(c->tree);
	tree_doubt(c->tree, i);
	m.owner = inode_identity(i);
	m.size = inode_identity_as_parent(c->parent);
	c->inode = tree_inode(ino);
	call_ask(c, &m, linked);
}

void names_ops(struct fuse_lowlevel_ops *ops)
{
	ops->lookup = lookup;
	ops->forget = forget;
	ops->forget_multi = forget_many;
	ops->mknod = make_node;
	ops->mkdir = make_dir;
	ops->symlink = make_link;
	ops->unlink = unlink_name;
	ops->rmdir = remove_dir;
	ops->rename = rename_name;
	ops->link = link_name;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See tree.h. Here: the root with the nodes, names and attributes. Open files are in data.c.
 *
 * The root lists nothing but symbolic links, so that find, du, tar and updatedb stay on their machine. NODE leads to
 * the directory .NODE, which is there for who names it.
 */
#include "tree.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include "../base/clock.h"
#include "../base/file.h"
#include "../base/log.h"
#include "files.h"

#define ASK_SECONDS 5
#define NODES_SECONDS 10 /* so long the list of nodes holds */
/* So long the kernel believes that a name is a directory. What is asked for in it is asked for by its whole path, so
 * that another directory of that name is found, and each user's rights count. But it does not ask before it refuses to
 * write to one. */
#define DIR_SECONDS 0.25

/* Inodes of the links in the root. The kernel keeps where a link leads to, which saves a request in every path. "here"
 * depends on who asks, so it gets another inode each time. */
enum { LINK_HERE = 2, LINK_HOME, LINK_NODES, LINKS_HERE = 1 << 19, LINKS_END = 1 << 20 };
#define LINK_SIZE (LINK_NAME_MAX + 1) /* the kernel may cut a link to its size */

/* ---- what all requests need ------------------------------------------------------------------------------------- */

struct inode *tree_inode(fuse_ino_t ino)
{
	return ino < LINKS_END ? NULL : (struct inode *)(uintptr_t)ino; // NOLINT(performance-no-int-to-ptr)
}

struct call *call_new(fuse_req_t req, fuse_ino_t ino)
{
	struct tree *t = fuse_req_userdata(req);
	struct inode *i = tree_inode(ino);
	struct call *c = i ? calloc(1, sizeof(*c)) : NULL;

	if (c) {
		*c = (struct call){.tree = t, .req = req, .inode = i};
		c->remote = remote_get(&t->remotes, i->node, fuse_req_ctx(req)->uid);
		if (c->remote)
			return c;
		free(c);
	}
	(void)fuse_reply_err(req, i ? ENOMEM : EPERM);
	return NULL;
}

void call_free(struct call *c)
{
	loop_remove(c->again);
	free(c);
}

void call_fail(struct call *c, int error)
{
	(void)fuse_reply_err(c->req, error < 0 ? -error : error);
	call_free(c);
}

void call_ask(struct call *c, struct wire_files_ask *m, remote_fn fn)
{
	int error = remote_ask(c->remote, m, fn, c);

	if (error)
		call_fail(c, error);
}

void call_done(void *arg, const struct wire_files_answer *a)
{
	call_fail(arg, a->error);
}

int call_names(const struct call *c, const struct file *f, char path[static PATH_MAX + 1], struct wire_files_ask *m)
{
	int error = 0;

	/* Also one that has lost its name there is found by an open file. */
	if (!f)
		for (f = c->inode->files; f && (f->remote != c->remote || f->entries.data); f = f->next)
			;
	if (f)
		m->file = f->number;
	else
		error = inode_path(c->inode, NULL, path);
	m->path = wire_str(f || error ? "" : path);
	return error;
}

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
			     .st_size = (off_t)e->size,
			     .st_blksize = (blksize_t)(128 << 10),
			     .st_blocks = (blkcnt_t)e->blocks,
			     .st_atim = timespec_of(e->atime_ns),
			     .st_mtim = timespec_of(e->mtime_ns),
			     .st_ctim = timespec_of(e->ctime_ns)};
}

void tree_changed_name(struct tree *t, const struct inode *parent, const char *name)
{
	told_drop(t->told, parent, name);
	told_drop(t->told, parent->parent, parent->name);
}

void tree_changed(struct tree *t, const struct inode *i)
{
	told_drop(t->told, i->parent, i->name);
}

void tree_doubt(struct tree *t, const struct inode *i)
{
	tree_changed(t, i);
	(void)fuse_lowlevel_notify_inval_inode(t->mount.session, (uintptr_t)i, -1, 0); /* waits for no page */
}

/* So many seconds the kernel may believe these attributes: one cp asks five times. Not those of a directory, which
 * every user could see then, as its name is kept. */
double tree_lend(struct inode *i, const struct wire_file_entry *e)
{
	i->lent_size = e->size;
	i->lent_ctime_ns = e->ctime_ns;
	return S_ISREG(e->mode) ? (double)TOLD_NS / NSEC_PER_SEC : 0;
}

/* ---- the root --------------------------------------------------------------------------------------------------- */

static void root_stat(fuse_ino_t ino, const struct inode *i, struct stat *ret)
{
	*ret = (struct stat){.st_ino = i ? files_ino(i->node, 0, 1) : ino, .st_nlink = 2, .st_mode = S_IFDIR | 0755};
	if (ino > FUSE_ROOT_ID && ino < LINKS_END)
		*ret = (struct stat){.st_ino = ino < LINKS_HERE ? ino : LINK_HERE,
				     .st_nlink = 1,
				     .st_mode = S_IFLNK | 0777,
				     .st_size = LINK_SIZE};
}

static void reply_top(fuse_req_t req, fuse_ino_t ino, struct inode *i)
{
	struct fuse_entry_param e = {
	    .ino = i ? (uintptr_t)i : ino, .attr_timeout = NODES_SECONDS, .entry_timeout = NODES_SECONDS};

	if (ino == LINK_HERE) {
		struct tree *t = fuse_req_userdata(req);

		e = (struct fuse_entry_param){.ino = LINKS_HERE + t->heres++ % (LINKS_END - LINKS_HERE)};
	}
	root_stat(e.ino, i, &e.attr);
	(void)fuse_reply_entry(req, &e);
}

static struct tree_node *node_named(const struct tree *t, const char *name)
{
	size_t i;

	for (i = 0; i < t->n_nodes && strcmp(t->nodes[i]->name, name) != 0; i++)
		;
	return i < t->n_nodes ? t->nodes[i] : NULL;
}

/* A node that has gone keeps its inode, for the kernel may know it. */
static void add_node(struct tree *t, const char *name, bool self)
{
	struct tree_node **more, *n;

	if (node_named(t, name) || strlen(name) >= sizeof(n->name))
		return;
	more = reallocarray(t->nodes, t->n_nodes + 1, sizeof(struct tree_node *));
	if (!more)
		return;
	t->nodes = more;
	n = calloc(1, sizeof(*n));
	if (!n)
		return;
	(void)snprintf(n->name, sizeof(n->name), "%s", name);
	n->top = self ? NULL : inode_top(&t->inodes, n->name);
	n->link = LINK_NODES + t->n_nodes;
	if (self || n->top)
		t->nodes[t->n_nodes++] = n;
	else
		free(n);
}

/* A request about the root, which waits for the daemon's list of nodes; dir: opendir(3). */
struct root_call {
	struct tree *tree;
	fuse_req_t req;
	struct fuse_file_info fi;
	char name[65];
	bool dir;
};

static void find_node(fuse_req_t req, const struct tree *t, const char *name)
{
	const struct tree_node *n = node_named(t, name + (*name == '.'));

	if (n && (n->top || *name != '.'))
		reply_top(req, n->link, *name == '.' ? n->top : NULL);
	else
		(void)fuse_reply_err(req, ENOENT);
}

static void nodes_told(void *arg, const json_t *reply, const struct err *e)
{
	struct root_call *c = arg;
	const char *self = json_string_value(json_object_get(reply, "self"));
	const json_t *n;
	size_t i;

	json_array_foreach(json_object_get(reply, "nodes"), i, n)
	{
		const char *name = json_string_value(json_object_get(n, "name"));

		if (name && self)
			add_node(c->tree, name, !strcmp(name, self));
	}
	if (reply)
		c->tree->nodes_ns = clock_mono_ns();
	if (!c->dir)
		find_node(c->req, c->tree, c->name);
	else
		(void)fuse_reply_open(c->req, &c->fi); /* without the daemon: what was known last */
	free(c);
}

static void ask_nodes(fuse_req_t req, const char *name, const struct fuse_file_info *fi)
{
	struct tree *t = fuse_req_userdata(req);
	struct root_call *c;
	struct err e = {0};

	if (name && (strlen(name) >= sizeof(c->name) ||
		     (t->nodes_ns && clock_mono_ns() < t->nodes_ns + NODES_SECONDS * NSEC_PER_SEC))) {
		find_node(req, t, name);
		return;
	}
	c = calloc(1, sizeof(*c));
	if (!c) {
		(void)fuse_reply_err(req, ENOMEM);
		return;
	}
	*c = (struct root_call){.tree = t, .req = req, .dir = !name};
	if (fi)
		c->fi = *fi;
	if (name)
		(void)snprintf(c->name, sizeof(c->name), "%s", name);
	if (!ask_daemon(t->loop, t->run, 0, "Nodes", NULL, ASK_SECONDS, nodes_told, c, &e))
		nodes_told(c, NULL, &e);
}

static void read_root(fuse_req_t req, size_t size, off_t off)
{
	const struct tree *t = fuse_req_userdata(req);
	static const char *const own[] = {".", "..", "here", "home"};
	char *bytes = malloc(size);
	size_t at = 0, n;

	for (size_t i = (size_t)off; bytes && i < ARRAY_SIZE(own) + t->n_nodes; i++) {
		const struct tree_node *node = i < ARRAY_SIZE(own) ? NULL : t->nodes[i - ARRAY_SIZE(own)];
		struct stat st;

		root_stat(node ? node->link : i < 2 ? FUSE_ROOT_ID : LINK_HERE + i - 2, NULL, &st);
		n = fuse_add_direntry(req, bytes + at, size - at, node ? node->name : own[i], &st, (off_t)i + 1);
		if (n > size - at)
			break;
		at += n;
	}
	(void)(bytes ? fuse_reply_buf(req, bytes, at) : fuse_reply_err(req, ENOMEM));
	free(bytes);
}

/* Where the process computes that asks: for a guest, its host. */
static void here_told(void *arg, const json_t *reply, const struct err *e)
{
	struct root_call *c = arg;
	const char *node = json_string_value(json_object_get(reply, "node"));

	(void)fuse_reply_readlink(c->req, node ? node : "/");
	free(c);
}

static void read_root_link(fuse_req_t req, fuse_ino_t ino)
{
	struct tree *t = fuse_req_userdata(req);
	struct root_call *c = ino >= LINKS_HERE ? calloc(1, sizeof(*c)) : NULL;
	const struct tree_node *n = ino >= LINK_NODES && ino < LINKS_HERE ? t->nodes[ino - LINK_NODES] : NULL;
	char tgid[16] = "", to[sizeof(n->name) + 1] = "/";
	struct err e = {0};

	if (!c && ino >= LINKS_HERE) {
		(void)fuse_reply_err(req, ENOMEM);
		return;
	}
	if (n && n->top)
		(void)snprintf(to, sizeof(to), ".%s", n->name);
	if (!c) {
		(void)fuse_reply_readlink(req, to);
		return;
	}
	*c = (struct root_call){.tree = t, .req = req};
	(void)!proc_read_status(fuse_req_ctx(req)->pid, "Tgid", tgid, sizeof(tgid));
	if (!ask_daemon(t->loop, t->run, fuse_req_ctx(req)->uid, "Where",
			json_pack("{s:I}", "pid", (json_int_t)strtol(tgid, NULL, 10)), ASK_SECONDS, here_told, c, &e))
		here_told(c, NULL, &e);
}

/* ---- names ------------------------------------------------------------------------------------------------------ */

/* For a request about a name in a directory. */
static struct call *name_call(fuse_req_t req, fuse_ino_t parent, const char *name, char path[static PATH_MAX + 1])
{
	struct call *c = call_new(req, parent);
	int error;

	if (!c)
		return NULL;
	c->parent = take_ptr(c->inode);
	error = strlen(name) > NAME_MAX ? ENAMETOOLONG : inode_path(c->parent, name, path);
	if (error) {
		call_fail(c, error);
		return NULL;
	}
	(void)snprintf(c->name, sizeof(c->name), "%s", name);
	return c;
}

static void give_entry(struct call *c, const struct wire_file_entry *e)
{
	struct inode *i = inode_look(&c->tree->inodes, c->parent, c->name, e);
	struct fuse_entry_param p = {.ino = (uintptr_t)i, .entry_timeout = S_ISDIR(e->mode) ? DIR_SECONDS : 0};

	if (!i) {
		call_fail(c, ENOMEM);
		return;
	}
	tree_stat(i, e, &p.attr);
	p.attr_timeout = tree_lend(i, e);
	if (fuse_reply_entry(c->req, &p) == -ENOENT)
		inode_forget(&c->tree->inodes, i, 1); /* who asked was interrupted */
	call_free(c);
}

static void reply_entry(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;
	struct wire_file_entry e;

	if (!tree_entry(a, &e)) {
		call_fail(c, a->error ? a->error : EIO);
		return;
	}
	told_keep(c->tree->told, c->remote, c->parent, c->name, &e, TOLD_NS);
	give_entry(c, &e);
}

static void lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct wire_files_ask m = {.what = FILES_LOOK};
	struct wire_file_entry e;
	char path[PATH_MAX + 1];
	struct call *c;

	if (parent == FUSE_ROOT_ID) {
		if (!strcmp(name, "here") || !strcmp(name, "home"))
			reply_top(req, name[1] == 'e' ? LINK_HERE : LINK_HOME, NULL);
		else
			ask_nodes(req, name, NULL);
		return;
	}
	c = name_call(req, parent, name, path);
	if (!c)
		return;
	m.path = wire_str(path);
	/* The kernel would follow an old link to an old file, and open that. */
	if (told_find(c->tree->told, c->remote, c->parent, name, &e) && !S_ISLNK(e.mode))
		give_entry(c, &e);
	else
		call_ask(c, &m, reply_entry);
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

static void make(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, dev_t rdev, const char *link)
{
	struct wire_files_ask m = {.what = FILES_MAKE, .mode = mode, .at = rdev, .other = wire_str(link)};
	char path[PATH_MAX + 1];
	struct call *c = name_call(req, parent, name, path);

	m.path = wire_str(path);
	if (!c)
		return;
	tree_changed_name(c->tree, c->parent, name);
	call_ask(c, &m, reply_entry);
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
	tree_changed_name(c->tree, c->parent, name);
	call_ask(c, &m, removed);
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
	tree_changed_name(c->tree, c->parent, name);
	tree_changed_name(c->tree, to, new_name);
	m.path = wire_str(path);
	m.other = wire_str(other);
	call_ask(c, &m, renamed);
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
	error = !i || strcmp(i->node, c->parent->node) != 0 ? EXDEV : inode_path(i, NULL, path);
	if (error) {
		call_fail(c, error);
		return;
	}
	m.path = wire_str(path);
	m.other = wire_str(other);
	tree_changed_name(c->tree, c->parent, new_name);
	tree_doubt(c->tree, i);
	call_ask(c, &m, reply_entry);
}

static void text_told(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;
	char text[PATH_MAX + 1];

	if (a->error || a->data.len > PATH_MAX) {
		call_fail(c, a->error ? a->error : ENAMETOOLONG);
		return;
	}
	memcpy(text, a->data.data, a->data.len);
	text[a->data.len] = '\0';
	(void)fuse_reply_readlink(c->req, text);
	call_free(c);
}

/* ---- attributes ------------------------------------------------------------------------------------------------- */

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
	error = call_names(c, f, path, m);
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
	error = inode_path(c->inode, NULL, path);
	m->path = wire_str(path);
	if (error)
		call_fail(c, error);
	else
		call_ask(c, m, fn);
}

static void read_link(fuse_req_t req, fuse_ino_t ino)
{
	struct wire_files_ask m = {.what = FILES_TEXT};

	if (tree_inode(ino))
		ask_by_path(req, ino, &m, text_told);
	else
		read_root_link(req, ino);
}

void tree_reply_attributes(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;
	struct wire_file_entry e;
	struct stat st;

	if (!tree_entry(a, &e)) {
		tree_changed(c->tree, c->inode);
		/* Of a name that was believed to be there: the kernel is to look for it. */
		call_fail(c, a->error == -ENOENT ? ESTALE : a->error ? a->error : EIO);
		return;
	}
	told_keep(c->tree->told, c->remote, c->inode->parent, c->inode->name, &e, TOLD_NS);
	if (!inode_is(c->inode, &e) && !c->inode->top) {
		call_fail(c, ESTALE); /* the name leads to another file now */
		return;
	}
	tree_stat(c->inode, &e, &st);
	(void)fuse_reply_attr(c->req, &st, tree_lend(c->inode, &e));
	call_free(c);
}

/* Has the other node just said what there is to know of the file? */
static bool told_about(fuse_req_t req, const struct inode *i, struct wire_file_entry *ret)
{
	struct tree *t = fuse_req_userdata(req);
	const struct remote *r = i->parent ? remote_get(&t->remotes, i->node, fuse_req_ctx(req)->uid) : NULL;

	return r && told_find(t->told, r, i->parent, i->name, ret) && inode_is(i, ret);
}

static void get_attributes(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct wire_files_ask m = {.what = FILES_LOOK};
	struct inode *i = tree_inode(ino);
	struct file *f = fi ? (struct file *)(uintptr_t)fi->fh : NULL; // NOLINT(performance-no-int-to-ptr)
	struct wire_file_entry e;
	struct stat st;

	if (!i || i->top) {
		root_stat(ino, i, &st);
		(void)fuse_reply_attr(req, &st, NODES_SECONDS);
		return;
	}
	if (told_about(req, i, &e)) {
		tree_stat(i, &e, &st);
		(void)fuse_reply_attr(req, &st, tree_lend(i, &e));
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
	struct file *f = fi ? (struct file *)(uintptr_t)fi->fh : NULL; // NOLINT(performance-no-int-to-ptr)

	for (size_t k = 0; k < ARRAY_SIZE(bits); k++)
		m.flags |= what & bits[k].fuse ? bits[k].change : 0;
	if (i)
		tree_changed(fuse_req_userdata(req), i);
	/* An open file that was found by chance may be one for reading. */
	if (f || !i || !i->name)
		ask_about(req, ino, f, &m, tree_reply_attributes);
	else
		ask_by_path(req, ino, &m, tree_reply_attributes);
}

static void may(fuse_req_t req, fuse_ino_t ino, int mask)
{
	struct wire_files_ask m = {.what = FILES_MAY, .mode = (uint32_t)mask};

	if (tree_inode(ino) && !tree_inode(ino)->top)
		ask_by_path(req, ino, &m, call_done);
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
		ask_about(req, ino, NULL, &m, xattr_told);
	else
		(void)fuse_reply_err(req, ENODATA);
}

static void list_xattrs(fuse_req_t req, fuse_ino_t ino, size_t size)
{
	struct wire_files_ask m = {.what = FILES_GET_ALL, .size = size};
	struct wire_file_entry e;

	if (!tree_inode(ino) || (told_about(req, tree_inode(ino), &e) && e.plain))
		(void)(size ? fuse_reply_buf(req, NULL, 0) : fuse_reply_xattr(req, 0));
	else
		ask_about(req, ino, NULL, &m, xattr_told);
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

/* ---- the file system -------------------------------------------------------------------------------------------- */

static void open_dir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	if (ino == FUSE_ROOT_ID)
		ask_nodes(req, NULL, fi);
	else
		data_open_dir(req, ino, fi);
}

static void read_dir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off, struct fuse_file_info *fi)
{
	if (ino == FUSE_ROOT_ID)
		read_root(req, size, off);
	else
		data_read_dir(req, ino, size, off, fi);
}

static void release_dir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	if (ino == FUSE_ROOT_ID)
		(void)fuse_reply_err(req, 0);
	else
		data_release(req, ino, fi);
}

static void init(void *arg, struct fuse_conn_info *conn)
{
	/* Whether what is kept is right, leases tell, not times. */
	conn->want &= ~(unsigned)(FUSE_CAP_AUTO_INVAL_DATA | FUSE_CAP_READDIRPLUS);
	conn->want |= conn->capable & FUSE_CAP_CACHE_SYMLINKS;
	conn->max_write = conn->max_readahead = FILES_DATA_MAX;
	conn->max_background = 64;
	conn->congestion_threshold = 48;
	conn->time_gran = 1;
}

static void after_each(void *arg)
{
	struct tree *t = arg;

	remotes_flush(&t->remotes);
}

int tree_open(struct tree *t, struct loop *loop, const char *run, const char *dir, struct err *e)
{
	struct fuse_lowlevel_ops ops = {
	    .init = init,
	    .lookup = lookup,
	    .forget = forget,
	    .forget_multi = forget_many,
	    .getattr = get_attributes,
	    .setattr = set_attributes,
	    .readlink = read_link,
	    .mknod = make_node,
	    .mkdir = make_dir,
	    .symlink = make_link,
	    .unlink = unlink_name,
	    .rmdir = remove_dir,
	    .rename = rename_name,
	    .link = link_name,
	    .access = may,
	    .statfs = space,
	    .getxattr = get_xattr,
	    .listxattr = list_xattrs,
	    .setxattr = set_xattr,
	    .removexattr = remove_xattr,
	    .opendir = open_dir,
	    .readdir = read_dir,
	    .releasedir = release_dir,
	};
	int r;

	*t = (struct tree){.loop = loop,
			   .run = run,
			   .told = told_new(),
			   .awake = {.loop = loop},
			   .remotes = {.loop = loop, .awake = &t->awake, .run = run, .wanted = data_wanted, .arg = t}};
	if (!t->told)
		return err_set(e, -ENOMEM, "out of memory");
	data_ops(&ops);
	r = mount_open(&t->mount, loop, dir, &ops, t, e);
	if (r < 0)
		return r;
	r = mount_allow_readahead(dir, FILES_DATA_MAX);
	if (r < 0)
		log_info("large files in %s are read more slowly, as /sys/class/bdi cannot be written: %s", dir,
			 strerror(-r));
	t->mount.awake = &t->awake;
	loop_after_each(loop, after_each, t);
	r = notices_new(&t->notices, loop, t->mount.session, data_forgotten, t);
	return r < 0 ? err_set(e, r, "no thread can be started") : 0;
}

void tree_close(struct tree *t)
{
	mount_close(&t->mount);
}

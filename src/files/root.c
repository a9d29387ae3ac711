/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The root of /mfs, which has the nodes.
 *
 * It lists nothing but symbolic links, so that find, du, tar and updatedb stay on their machine. NODE leads to the
 * directory .NODE, which is there for who names it, as is ..NODE (FILES_VERBATIM).
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../base/clock.h"
#include "../base/file.h"
#include "files.h"
#include "tree.h"

#define ASK_SECONDS 5
#define NODES_SECONDS 10 /* so long the list of nodes holds */
#define UNKNOWN_NS (20 * NSEC_PER_MSEC) /* and so long for a name that it lacks */

/* Inodes of the links in the root. The kernel keeps where a link leads to, which saves a request in every path. "here"
 * depends on who asks, so it gets another inode each time. */
enum { LINK_HERE = 2, LINK_HOME, LINK_NODES, LINKS_HERE = 1 << 19, LINKS_END = 1 << 20 };
#define LINK_SIZE (LINK_NAME_MAX + 1) /* the kernel may cut a link to its size */

struct inode *tree_inode(fuse_ino_t ino)
{
	return ino < LINKS_END ? nullptr : (struct inode *)(uintptr_t)ino; // NOLINT(performance-no-int-to-ptr)
}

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
	return i < t->n_nodes ? t->nodes[i] : nullptr;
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
	n->top = self ? nullptr : inode_top(&t->inodes, &t->mount, n->name, false);
	n->verbatim_top = self ? nullptr : inode_top(&t->inodes, &t->mount, n->name, true);
	n->link = LINK_NODES + t->n_nodes;
	if (self || (n->top && n->verbatim_top)) {
		t->nodes[t->n_nodes++] = n;
		return;
	}
	free(n->top);
	free(n->verbatim_top);
	free(n);
}

/* A request about the root, which waits for the daemon's list of nodes; dir: opendir(3). */
struct root_call {
	struct tree *tree;
	fuse_req_t req;
	struct fuse_file_info fi;
	char name[sizeof(FILES_VERBATIM) + 64];
	bool dir;
};

static void find_node(fuse_req_t req, const struct tree *t, const char *name)
{
	size_t dots = strspn(name, ".");
	const struct tree_node *n = dots <= strlen(FILES_VERBATIM) ? node_named(t, name + dots) : nullptr;

	if (n && (n->top || !dots))
		reply_top(req, n->link, !dots ? nullptr : dots == 1 ? n->top : n->verbatim_top);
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

/* A node that has just joined may run commands here at once, and they need its files. */
static bool list_holds(const struct tree *t, const char *name)
{
	uint64_t lasts = node_named(t, name + strspn(name, ".")) ? NODES_SECONDS * NSEC_PER_SEC : UNKNOWN_NS;

	return t->nodes_ns && clock_mono_ns() < t->nodes_ns + lasts;
}

static void ask_nodes(fuse_req_t req, const char *name, const struct fuse_file_info *fi)
{
	struct tree *t = fuse_req_userdata(req);
	struct root_call *c;
	struct err e = {0};

	if (name && (strlen(name) >= sizeof(c->name) || list_holds(t, name))) {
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
	if (!ask_daemon(t->loop, t->run, 0, "Nodes", nullptr, ASK_SECONDS, nodes_told, c, &e))
		nodes_told(c, nullptr, &e);
}

void root_read(fuse_req_t req, size_t size, off_t off)
{
	const struct tree *t = fuse_req_userdata(req);
	static const char *const own[] = {".", "..", "here", "home"};
	char *bytes = malloc(size);
	size_t at = 0, n;

	for (size_t i = (size_t)off; bytes && i < ARRAY_SIZE(own) + t->n_nodes; i++) {
		const struct tree_node *node = i < ARRAY_SIZE(own) ? nullptr : t->nodes[i - ARRAY_SIZE(own)];
		struct stat st;

		root_stat(node ? node->link : i < 2 ? FUSE_ROOT_ID : LINK_HERE + i - 2, nullptr, &st);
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

void root_read_link(fuse_req_t req, fuse_ino_t ino)
{
	struct tree *t = fuse_req_userdata(req);
	struct root_call *c = ino >= LINKS_HERE ? calloc(1, sizeof(*c)) : nullptr;
	const struct tree_node *n = ino >= LINK_NODES && ino < LINKS_HERE ? t->nodes[ino - LINK_NODES] : nullptr;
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
			json_pack("{s:I}", "pid", (json_int_t)strtol(tgid, nullptr, 10)), ASK_SECONDS, here_told, c,
			&e))
		here_told(c, nullptr, &e);
}

void root_look_up(fuse_req_t req, const char *name)
{
	if (!strcmp(name, "here") || !strcmp(name, "home"))
		reply_top(req, name[1] == 'e' ? LINK_HERE : LINK_HOME, nullptr);
	else
		ask_nodes(req, name, nullptr);
}

void root_open(fuse_req_t req, const struct fuse_file_info *fi)
{
	ask_nodes(req, nullptr, fi);
}

void root_attributes(fuse_req_t req, fuse_ino_t ino)
{
	struct stat st;

	root_stat(ino, tree_inode(ino), &st);
	(void)fuse_reply_attr(req, &st, NODES_SECONDS);
}

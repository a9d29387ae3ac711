/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A request of the kernel while it waits for another node; see tree.h. */
#include <errno.h>
#include <stdlib.h>
#include "tree.h"

struct call *call_new(fuse_req_t req, fuse_ino_t ino)
{
	struct tree *t = fuse_req_userdata(req);
	struct inode *i = tree_inode(ino);
	struct call *c = i ? calloc(1, sizeof(*c)) : nullptr;

	if (c) {
		*c = (struct call){.tree = t, .req = req, .inode = i};
		c->remote = remote_get(&t->remotes, i->node, fuse_req_ctx(req)->uid, i->verbatim);
		if (c->remote)
			return c;
		free(c);
	}
	(void)fuse_reply_err(req, i ? ENOMEM : EPERM);
	return nullptr;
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
	int error = recall_ask(c, m, fn);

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
	if (!f || f->is_copy)
		for (f = c->inode->files; f && (f->remote != c->remote || f->entries.data || f->is_copy); f = f->next)
			;
	if (f)
		m->file = f->number;
	else
		error = inode_path(c->inode, nullptr, path);
	m->path = wire_str(f || error ? "" : path);
	return error;
}

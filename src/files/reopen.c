/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See reopen.h. */
#include "reopen.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include "files.h"
#include "tree.h"

#define EXPECTED_NS NSEC_PER_SEC /* from one step of the thread to its next */

struct reopen {
	struct reopen *next;
	struct tree *tree;
	pid_t thread;
	struct loop_watch *end;
	struct file *held; /* or nullptr */
	struct wire_file_entry entry; /* of that */
};

/* A lookup that waits for its file to be opened. */
struct holding {
	struct call *call;
	reopen_fn give;
	struct wire_file_entry found;
};

static struct reopen **find(struct tree *t, pid_t thread)
{
	struct reopen **p = &t->reopens;

	while (*p && (*p)->thread != thread)
		p = &(*p)->next;
	return p;
}

static struct reopen *of_request(fuse_req_t req)
{
	return *find(fuse_req_userdata(req), fuse_req_ctx(req)->pid);
}

static void forget(struct reopen *r)
{
	*find(r->tree, r->thread) = r->next;
	loop_remove(r->end);
	if (r->held)
		file_close(r->tree, r->held);
	free(r);
}

static void has_not_come(void *arg)
{
	struct reopen *r = arg;

	r->end = nullptr;
	forget(r);
}

void reopen_end(fuse_req_t req)
{
	struct reopen *r = of_request(req);

	if (r)
		forget(r);
}

/* Anew. nullptr: the thread cannot be told from others, or there is no memory. */
static struct reopen *expect(fuse_req_t req)
{
	struct tree *t = fuse_req_userdata(req);
	struct reopen *r = fuse_req_ctx(req)->pid ? malloc(sizeof(*r)) : nullptr;

	reopen_end(req);
	if (!r)
		return nullptr;
	*r = (struct reopen){.next = t->reopens, .tree = t, .thread = fuse_req_ctx(req)->pid};
	t->reopens = r;
	r->end = loop_add_timer(t->loop, clock_mono_ns() + EXPECTED_NS, has_not_come, r);
	return r;
}

void reopen_expect(fuse_req_t req)
{
	(void)expect(req);
}

static void held(void *arg, const struct wire_files_answer *a)
{
	_cleanup_free_ struct holding *h = arg;
	struct call *c = h->call;
	struct wire_file_entry e;
	struct reopen *r = tree_entry(a, &e) ? expect(c->req) : nullptr;

	if (r) {
		r->held = c->file;
		r->entry = e;
		if (a->kept & FILES_KEPT) /* the lease would hold up the very OPEN that is to come */
			remote_mention(c->remote,
				       &(struct wire_files_ask){.what = FILES_DROPPED, .file = c->file->number});
	} else {
		file_close(c->tree, c->file);
	}
	if (a->error == -ENOENT)
		call_fail(c, ENOENT);
	else
		h->give(c, r ? &e : &h->found);
}

void reopen_hold(struct call *c, const struct wire_file_entry *e, reopen_fn give)
{
	struct wire_files_ask m = {.what = FILES_OPEN, .flags = O_RDONLY};
	struct holding *h = of_request(c->req) ? malloc(sizeof(*h)) : nullptr;
	char path[PATH_MAX + 1];

	c->file = h && inode_path(c->parent, c->name, path) == 0 ? file_new(c->remote) : nullptr;
	if (c->file) {
		*h = (struct holding){.call = c, .give = give, .found = *e};
		m.file = c->file->number;
		m.path = wire_str(path);
		if (remote_ask_for(c->remote, fuse_req_ctx(c->req)->pid, &m, held, h) == 0)
			return;
		file_close(c->tree, c->file);
	}
	free(h);
	give(c, e);
}

uint32_t reopen_held(const struct call *c)
{
	const struct reopen *r = of_request(c->req);

	return r && r->held && r->held->remote == c->remote && inode_is(c->inode, &r->entry) ? r->held->number : 0;
}

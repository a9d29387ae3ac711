/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See tree.h. Here: mounting, and who serves which request. */
#include "tree.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include "../base/log.h"
#include "dir_lock.h"
#include "files.h"
#include "holders.h"

constexpr uint64_t CLOSE_NS = 5 * NSEC_PER_SEC; /* to find the holders of locks at our end */
constexpr int REQUESTS_MAX = 4096; /* of one connection, for tree_read_requests() */

static void open_dir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	const struct errand *own = errand_of(req);

	if (ino == FUSE_ROOT_ID)
		root_open(req, fi);
	else if (own && own->opens_only && own->opens_only != tree_inode(ino))
		(void)fuse_reply_err(req, ENOENT);
	else if (own) /* It only locks the local inode. */
		(void)fuse_reply_open(req, fi);
	else
		listing_open(req, ino, fi);
}

static void read_dir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off, struct fuse_file_info *fi)
{
	if (ino == FUSE_ROOT_ID)
		root_read(req, size, off);
	else
		listing_read(req, ino, size, off, fi);
}

static void sync_dir(fuse_req_t req, fuse_ino_t ino, int data_only, struct fuse_file_info *fi)
{
	if (ino == FUSE_ROOT_ID)
		(void)fuse_reply_err(req, 0);
	else
		data_sync(req, ino, data_only, fi);
}

static void release_dir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct file *f = file_of(fi);

	if (f && f->may_lock_dir)
		dir_lock_leave(fuse_req_userdata(req), f);
	else if (f)
		file_close(fuse_req_userdata(req), f);
	(void)fuse_reply_err(req, 0);
}

static void init(void *arg, struct fuse_conn_info *conn)
{
	struct tree *t = arg;

	/* Linux 6.12. Older ones may leave the rest of the last page as they have found it: CVE-2024-44947. */
	t->stores = conn->proto_minor >= 41;
	/* Whether what is kept is right, leases tell, not times. */
	conn->want &= ~(unsigned)(FUSE_CAP_AUTO_INVAL_DATA | FUSE_CAP_READDIRPLUS);
	conn->want |= conn->capable & (FUSE_CAP_CACHE_SYMLINKS | FUSE_CAP_DONT_MASK);
	conn->max_write = conn->max_readahead = FILES_DATA_MAX;
	/* Reads ahead that wait for one stuck disk or node must leave room for all others. */
	conn->max_background = conn->congestion_threshold = UINT16_MAX;
	conn->time_gran = 1;
}

static void after_each(void *arg)
{
	struct tree *t = arg;

	remotes_flush(&t->remotes);
}

int tree_mount(struct tree *t, struct mount *m, const char *dir, const char *node, struct err *e)
{
	struct fuse_lowlevel_ops ops = {
	    .init = init, .opendir = open_dir, .readdir = read_dir, .fsyncdir = sync_dir, .releasedir = release_dir};
	int r;

	names_ops(&ops);
	attributes_ops(&ops);
	data_ops(&ops);
	locking_ops(&ops);
	r = mount_open(m, t->loop, dir, node, &ops, t, e);
	if (r < 0)
		return r;
	r = mount_allow_readahead(dir, FILES_DATA_MAX);
	if (r < 0 && !node)
		log_info("large files in %s are read more slowly, as /sys/class/bdi cannot be written: %s", dir,
			 strerror(-r));
	m->awake = true;
	return 0;
}

void tree_read_requests(struct tree *t)
{
	mount_serve(&t->mount, REQUESTS_MAX);
	for (struct volume *v = t->submounts.volumes; v; v = v->next)
		mount_serve(&v->mount, REQUESTS_MAX);
}

int tree_open(struct tree *t, struct loop *loop, const char *run, const char *dir, struct err *e)
{
	int r;

	*t = (struct tree){
	    .loop = loop,
	    .run = run,
	    .dir = dir,
	    .told = told_new(),
	    .remotes = {.loop = loop, .run = run, .wanted = data_wanted, .locks_end = holders_kill, .arg = t}};
	if (!t->told)
		return err_set(e, -ENOMEM, "out of memory");
	r = errands_open(t) ?: submounts_open(t);
	if (r < 0)
		return err_set(e, r, "the mounts of other nodes cannot be prepared in %s: %s", run, strerror(-r));
	r = tree_mount(t, &t->mount, dir, nullptr, e);
	if (r < 0)
		return r;
	loop_after_each(loop, after_each, t);
	r = notices_new(&t->notices, loop);
	return r < 0 ? err_set(e, r, "no thread can be started") : 0;
}

void tree_close(struct tree *t)
{
	uint64_t deadline = clock_mono_ns() + CLOSE_NS;

	for (struct remote *r = t->remotes.list; r; r = r->next)
		holders_kill(t, r);
	while (t->errands.list && clock_mono_ns() < deadline && loop_once(t->loop, 100) >= 0)
		;
	holders_dismiss_survivor();
	closes_end(t);
	mount_close(&t->mount);
	submounts_close(t);
	/* A close with unread input is a reset. The executor would take that for an outage, and keep the locks. */
	for (const struct remote *r = t->remotes.list; r; r = r->next)
		if (r->link)
			(void)shutdown(link_fd(r->link), SHUT_WR);
}

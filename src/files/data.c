/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Open files of other nodes.
 *
 * What the kernel may keep of a file, the other node decides at each open(): FILES_KEPT. Until FILES_WANTED nobody can
 * write to it there. Then the kernel drops what it has (notice.h), and FILES_DROPPED lets the writer go on. A file that
 * may not be kept is opened with direct_io, so that each read() asks.
 *
 * A write() is answered when it is sent, if space has just been reserved for it: all that follows passes the same link
 * behind it. Should it fail after all, as on a failing disk, the next write(), fsync() or close() says so, and with
 * close() also loss.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include "../base/clock.h"
#include "../wire/ticket.h"
#include "files.h"
#include "holders.h"
#include "loss.h"
#include "reopen.h"
#include "tree.h"
#include "wal.h"

#define RESERVED_NS (50 * NSEC_PER_MSEC) /* After such a pause a write can afford to wait for its own result. */
#define WRITE_COST 4096 /* bytes of the reserve that any write may take besides its own */

struct file *file_of(const struct fuse_file_info *fi)
{
	return (struct file *)(uintptr_t)fi->fh; // NOLINT(performance-no-int-to-ptr)
}

bool file_has_lost_lease(const struct file *f)
{
	return f->cached && !f->kept;
}

/* ---- opening and closing ---------------------------------------------------------------------------------------- */

struct file *file_new(struct remote *r)
{
	struct file *f = calloc(1, sizeof(*f));

	if (!f)
		return nullptr;
	*f = (struct file){.remote = r};
	buf_init(&f->content, 0);
	f->number = r->state == REMOTE_LOST ? 0 : remote_number(r, f);
	if (f->number || r->state == REMOTE_LOST)
		return f;
	free(f);
	return nullptr;
}

void file_loose(struct file *f)
{
	if (f->number || f->notices || f->writes || f->opening)
		return;
	buf_release(&f->content);
	free(f);
}

void file_close(struct tree *t, struct file *f)
{
	struct wire_files_ask m = {.what = FILES_CLOSE, .file = f->number};
	bool unhurried = f->kept && f->inode && !f->inode->locked; /* at worst a writer waits for it */
	uint64_t identity = f->inode ? inode_identity(f->inode) : 0;
	struct file **p;

	for (p = &t->claimed; *p && *p != f; p = &(*p)->next_claimed)
		;
	if (*p)
		*p = f->next_claimed;
	if (f->inode) {
		/* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): a file is in the list of its inode */
		for (p = &f->inode->files; *p != f; p = &(*p)->next)
			;
		*p = f->next;
		inode_loose(&t->inodes, take_ptr(f->inode));
	}
	if (f->number && !f->unopened) {
		if (unhurried)
			remote_mention(f->remote, &m);
		else
			(void)!remote_ask(f->remote, &m, nullptr, nullptr);
	}
	if (f->number)
		remote_number_free(f->remote, f->number);
	closes_follow(t, f, identity);
	locking_forget_file(f);
	holders_note(f);
	loop_remove(take_ptr(f->pause));
	f->number = 0;
	file_loose(f);
}

void file_opened(struct file *f, struct inode *i)
{
	f->inode = i;
	f->next = i->files;
	i->files = f;
}

/* What the kernel has kept is right if the file has the times of then; whoever wrote to it since has changed them. */
static bool still_right(struct file *f, const struct wire_file_entry *e, unsigned kept)
{
	struct inode *i = f->inode;

	if (!i->kept || i->kept_size != e->size || i->kept_mtime_ns != e->mtime_ns || i->kept_ctime_ns != e->ctime_ns)
		i->version++;
	f->version = i->version;
	i->kept = kept & FILES_SETTLED;
	i->kept_size = e->size;
	i->kept_mtime_ns = e->mtime_ns;
	i->kept_ctime_ns = e->ctime_ns;
	return i->cached_version == i->version;
}

/* The kernel drops old pages when the opener runs again, and another opener may run first. So they count as gone only
 * when the open file is used. */
static void note_use(const struct file *f)
{
	if (f->version == f->inode->version)
		f->inode->cached_version = f->version;
}

/* Until the claim others could change the log and the database, which were open here already. */
static void doubt_open_files(struct tree *t, const char *node)
{
	for (const struct remote *r = t->remotes.list; r; r = r->next) {
		for (uint32_t n = 1; n < r->cap_files; n++) {
			const struct file *f = r->files[n];

			if (f && f->inode && f->inode->node == node)
				tree_doubt(t, f->inode);
		}
	}
}

/* The processes of this node share the pages of one inode, and write them back by one link. A file that has another
 * path, too, or whose link is lost and still mapped, is therefore as good as another node's. */
static void set_up_claimed(struct call *c, const struct inode *i)
{
	struct file *f = c->file;
	const struct file *o = c->tree->claimed;

	while (o && (o->inode->node != i->node || o->inode->dev != i->dev || o->inode->ino != i->ino ||
		     o->inode->born_ns != i->born_ns))
		o = o->next_claimed;
	f->barred = o && (o->inode != i || o->remote != f->remote);
	if (f->barred)
		return;
	doubt_open_files(c->tree, i->node);
	f->next_claimed = c->tree->claimed;
	c->tree->claimed = f;
	c->fi.direct_io = false;
	c->fi.keep_cache = o != nullptr;
}

/* Gives the kernel a small file before it asks. That waits for pages that are being read, and leaves old ones behind
 * the end: so only if it has never had any. */
static bool store(struct tree *t, const struct inode *i, const struct wire_bytes *data)
{
	struct fuse_bufvec v = FUSE_BUFVEC_INIT(data->len);

	v.buf[0].mem = (void *)data->data;
	return t->stores && !i->was_open && data->len && i->lent_size == data->len &&
	       fuse_lowlevel_notify_store(i->mount->session, (uintptr_t)i, 0, &v, 0) == 0;
}

/* A file that is not being written must not keep space from others. */
static void check_pause(void *arg)
{
	struct file *f = arg;
	uint64_t now = clock_mono_ns();

	f->pause = nullptr;
	if (now < f->reserved_ns + RESERVED_NS) {
		f->pause = loop_add_timer(f->remote->all->loop, f->reserved_ns + RESERVED_NS, check_pause, f);
		return;
	}
	f->paused_ns = now;
	remote_mention(f->remote, &(struct wire_files_ask){.what = FILES_PAUSE, .file = f->number});
}

static void note_reserve(struct file *f, const struct wire_files_answer *a, uint64_t end)
{
	f->reserved_ns = a->kept & FILES_RESERVED && f->remote->asked_ns > f->paused_ns ? clock_mono_ns() : 0;
	f->reserved_to = f->reserved_ns ? MAX(f->reserved_to, end + FILES_AHEAD) : 0;
	if (f->reserved_ns && f->number && !f->pause)
		f->pause = loop_add_timer(f->remote->all->loop, f->reserved_ns + RESERVED_NS, check_pause, f);
}

static void set_up(struct call *c, const struct wire_files_answer *a, struct inode *i, const struct wire_file_entry *e)
{
	struct file *f = c->file;
	bool in_use = i->files;

	file_opened(f, i);
	tree_is_now(c->tree, i, e);
	told_keep(c->tree->told, fuse_req_ctx(c->req)->pid, i, e);
	reopen_end(c->req);
	f->kept = f->cached = a->kept & FILES_KEPT;
	note_reserve(f, a, e->size);
	f->barred = a->kept & FILES_BARRED;
	/* SQLite shows others what it has written to its log without fsync(), so an error must not come later. */
	f->syncs = c->fi.flags & (O_SYNC | O_DSYNC) || wal_is_log_name(i->name);
	if ((c->fi.flags & O_ACCMODE) != O_RDONLY || c->fi.flags & FILES_TO_EXECUTE)
		closes_expect(c->tree, f);
	c->fi.fh = (uintptr_t)f;
	c->fi.direct_io = !f->kept;
	c->fi.keep_cache = f->kept && still_right(f, e, a->kept);
	if (f->kept && (!c->fi.keep_cache || f->unopened) && a->data.len == e->size) {
		(void)!buf_append(&f->content, a->data.data, a->data.len);
		c->fi.keep_cache = c->fi.keep_cache || store(c->tree, i, &a->data);
	}
	if (f->unopened)
		deferred_begin(c->tree, f, e);
	if (i->shared_memory && !f->kept) {
		c->fi.direct_io = false;
		c->fi.keep_cache = in_use;
	}
	i->was_open = true;
	if (a->kept & FILES_CLAIMED)
		set_up_claimed(c, i);
}

int stale_if_gone(int error)
{
	return error == -ENOENT || error == -ENOTDIR || error == -ELOOP || error == -EISDIR ? ESTALE : error;
}

static void opened(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;
	struct tree *t = c->tree;
	struct file *f = c->file;
	struct wire_file_entry e;

	if (!tree_entry(a, &e) || !inode_is(c->inode, &e)) {
		int error = a->error ? abs(stale_if_gone(a->error)) : ESTALE;

		file_close(t, f);
		tree_changed(t, c->inode);
		c->inode->refused = error == ESTALE ? fuse_req_ctx(c->req)->pid : 0;
		if (error == ESTALE)
			reopen_expect(c->req);
		call_fail(c, error);
		return;
	}
	set_up(c, a, c->inode, &e);
	if (fuse_reply_open(c->req, &c->fi) == -ENOENT)
		file_close(t, f); /* who asked was interrupted */
	call_free(c);
}

struct call *open_call(fuse_req_t req, fuse_ino_t ino, const struct fuse_file_info *fi, struct wire_files_ask *m)
{
	struct call *c = call_new(req, ino);

	if (!c)
		return nullptr;
	c->fi = *fi;
	c->file = file_new(c->remote);
	if (!c->file) {
		call_fail(c, ENFILE);
		return nullptr;
	}
	m->file = c->file->number;
	m->flags = (uint32_t)fi->flags;
	return c;
}

void ask_open(struct call *c, struct wire_files_ask *m, int error, remote_fn fn)
{
	if (!error)
		error = recall_ask(c, m, fn);
	if (!error)
		return;
	file_close(c->tree, c->file);
	call_fail(c, error);
}

/* A file that has lost its name is opened by /dev/fd, or by a path that has just become another file's. After ESTALE
 * the kernel tries once more, and only in the first case it comes to the same inode. The number of an open file, or 0.
 */
static uint32_t open_without_name(const struct call *c, bool has_path)
{
	pid_t thread = fuse_req_ctx(c->req)->pid;
	const struct file *f = c->inode->files;
	bool again = c->inode->refused == thread;

	c->inode->refused = has_path ? 0 : thread;
	while (f && (f->remote != c->remote || f->is_copy))
		f = f->next;
	return again && thread && f ? f->number : 0;
}

static void open_file(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct wire_files_ask m = {.what = FILES_OPEN};
	struct call *c = open_call(req, ino, fi, &m);
	char path[PATH_MAX + 1] = "";
	int error;

	if (!c)
		return;
	readers_note_open(c->tree, fuse_req_ctx(req)->pid, c->inode->node);
	error = inode_path(c->inode, nullptr, path);
	m.to = reopen_held(c);
	if (!m.to && (!error || error == ESTALE))
		m.to = open_without_name(c, !error);
	if (m.to)
		error = 0;
	if (error == ESTALE)
		reopen_expect(req);
	m.path = wire_str(m.to ? "" : path);
	m.owner = m.to || error ? 0 : inode_identity_as_parent(c->inode->parent);
	m.size = !m.to && fi->flags & O_TRUNC ? inode_identity(c->inode) : 0; /* opened() would be too late */
	if (c->inode->verbatim && c->inode->kept && c->inode->cached_version == c->inode->version)
		m.mtime_ns = c->inode->kept_ctime_ns;
	ask_open(c, &m, error, opened);
}

static bool is_shared_memory(const struct inode *i)
{
	char path[PATH_MAX + 1];

	return i->verbatim && inode_path(i, nullptr, path) == 0 && !strncmp(path, "/dev/shm/", strlen("/dev/shm/"));
}

static void created(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;
	struct tree *t = c->tree;
	struct fuse_entry_param p = {0};
	struct file *f = c->file;
	struct wire_file_entry e;
	struct inode *i = tree_entry(a, &e) ? inode_look(&t->inodes, c->parent, c->name, &e) : nullptr;

	if (!i) {
		file_close(t, f);
		call_fail(c, a->error ? a->error : ENOMEM);
		return;
	}
	i->shared_memory = is_shared_memory(i);
	set_up(c, a, i, &e);
	p.ino = (uintptr_t)i;
	tree_stat(i, &e, &p.attr);
	tree_lend(i, &e);
	if (fuse_reply_create(c->req, &p, &c->fi) == -ENOENT) {
		file_close(t, f);
		inode_forget(&t->inodes, i, 1);
	}
	call_free(c);
}

static void create_file(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, struct fuse_file_info *fi)
{
	struct wire_files_ask m = {.what = FILES_OPEN, .mode = mode};
	struct call *c = open_call(req, parent, fi, &m);
	char path[PATH_MAX + 1] = "";
	int error;

	if (!c)
		return;
	c->parent = take_ptr(c->inode);
	m.flags |= O_CREAT;
	m.owner = inode_identity_as_parent(c->parent);
	tree_apply_umask(req, &m);
	error = strlen(name) > NAME_MAX ? ENAMETOOLONG : inode_path(c->parent, name, path);
	if (!error)
		memcpy(c->name, name, strlen(name) + 1);
	m.path = wire_str(path);
	tree_changed_name(c->tree);
	ask_open(c, &m, error, created);
}

static bool is_read_without_lease(const struct inode *i)
{
	const struct file *f = i->files;

	while (f && !file_has_lost_lease(f))
		f = f->next;
	return f;
}

static void released(void *arg)
{
	struct call *c = arg;

	file_close(c->tree, c->file);
	call_fail(c, 0);
}

/* Pages that came under this file's lease would outlast it, and be shown by the file that has none. */
static void release_file(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct tree *t = fuse_req_userdata(req);
	struct file *f = file_of(fi);
	struct call *c = f->kept && is_read_without_lease(f->inode) ? malloc(sizeof(*c)) : nullptr;

	if (!c) {
		file_close(t, f);
		(void)fuse_reply_err(req, 0);
		return;
	}
	*c = (struct call){.tree = t, .req = req, .file = f};
	notice_content(t->notices, f->inode, 0, 0);
	notices_then(t->notices, (uintptr_t)f->inode, released, c);
}

/* ---- what the kernel keeps -------------------------------------------------------------------------------------- */

static void forgotten(void *arg)
{
	struct file *f = arg;
	struct wire_files_ask m = {.what = FILES_DROPPED, .file = f->number};

	if (!--f->notices && f->wanted && f->number) {
		f->wanted = false;
		(void)!remote_ask(f->remote, &m, nullptr, nullptr);
	}
	file_loose(f);
}

void data_wanted(void *arg, void *file, bool asked)
{
	struct tree *t = arg;
	struct file *f = file;

	if (f->placeholder_owner) {
		if (asked || f->remote->state == REMOTE_LOST)
			(void)kill(f->placeholder_owner, FILES_PLACEHOLDER_SIGNAL);
		return;
	}
	f->wanted |= asked;
	if (f->kept) {
		f->kept = false;
		f->inode->kept = false;
		tree_changed(t, f->inode);
		buf_release(&f->content);
		notice_content(t->notices, f->inode, 0, 0);
	}
	f->notices++;
	notices_then(t->notices, (uintptr_t)f->inode, forgotten, f);
}

/* ---- reading ---------------------------------------------------------------------------------------------------- */

struct call *file_call(fuse_req_t req, const struct fuse_file_info *fi)
{
	struct tree *t = fuse_req_userdata(req);
	struct file *f = file_of(fi);
	struct call *c = f->number ? calloc(1, sizeof(*c)) : nullptr;

	deferred_open(f);
	if (c)
		*c = (struct call){.tree = t, .req = req, .remote = f->remote, .inode = f->inode, .file = f};
	else
		(void)fuse_reply_err(req, f->number ? ENOMEM : EIO);
	return c;
}

static void was_read(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;
	bool again;

	c->file->kept |= c->file->cached && a->kept & FILES_KEPT;
	again = file_has_lost_lease(c->file);
	if (a->error) {
		call_fail(c, a->error);
		return;
	}
	(void)fuse_reply_buf(c->req, (const char *)a->data.data, a->data.len);
	if (again) /* right now, but nobody tells when that changes */
		notice_content(c->tree->notices, c->inode, (off_t)c->at, (off_t)c->size);
	call_free(c);
}

static void read_file(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off, struct fuse_file_info *fi)
{
	struct wire_files_ask m = {.what = FILES_READ, .at = (uint64_t)off, .size = size};
	struct file *f = file_of(fi);
	struct call *c;
	size_t left;

	note_use(f);
	if (f->is_copy && f->copied.ctime_ns != f->inode->kept_ctime_ns) /* A later opener shares the pages. */
		buf_release(&f->content);
	if (f->content.len) {
		left = m.at < f->content.len ? f->content.len - (size_t)off : 0;
		(void)fuse_reply_buf(req, left ? (const char *)buf_head(&f->content) + off : nullptr,
				     left < size ? left : size);
		return;
	}
	c = file_call(req, fi);
	if (!c)
		return;
	readers_note_read(c->tree, fuse_req_ctx(req)->pid, f->inode->node, size);
	m.file = f->number;
	m.flags = file_has_lost_lease(f) && !f->notices ? FILES_KEEP_AGAIN : 0;
	c->at = m.at;
	c->size = size;
	call_ask(c, &m, was_read);
}

/* c->size is the size of the result. */
static void controlled(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;

	if (a->error || a->data.len != c->size) {
		call_fail(c, a->error ? a->error : EIO);
		return;
	}
	(void)fuse_reply_ioctl(c->req, 0, a->data.data, a->data.len);
	call_free(c);
}

/* The link is that of the user who asks, not who has opened the file. The path has a confined process refused. */
static void send_signal(fuse_req_t req, fuse_ino_t ino, const struct files_kill *k)
{
	struct wire_files_ask m = {
	    .what = FILES_KILL, .path = wire_str("/"), .flags = (uint32_t)k->pid, .mode = (uint32_t)k->signo};
	struct call *c = call_new(req, ino);

	if (c)
		call_ask(c, &m, controlled);
}

static void placeholder_answered(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;

	if (a->error || a->value >= NSIG) {
		call_fail(c, a->error ? a->error : EIO);
		return;
	}
	(void)fuse_reply_ioctl(c->req, (int)a->value, nullptr, 0);
	call_free(c);
}

/* The link is that of the user who has opened the directory, so no other may use it. */
static void ask_placeholder(fuse_req_t req, const struct fuse_file_info *fi, pid_t pid)
{
	struct file *f = file_of(fi);
	struct call *c;

	if (!f || !f->inode->top || f->remote->uid != fuse_req_ctx(req)->uid) {
		(void)fuse_reply_err(req, EPERM);
		return;
	}
	f->placeholder_owner = fuse_req_ctx(req)->pid;
	c = file_call(req, fi);
	if (c)
		call_ask(c,
			 &(struct wire_files_ask){.what = FILES_PLACEHOLDER, .file = f->number, .flags = (uint32_t)pid},
			 placeholder_answered);
}

static void control_file(fuse_req_t req, fuse_ino_t ino, int cmd, void *arg, struct fuse_file_info *fi, unsigned flags,
			 const void *in, size_t in_size, size_t out_size)
{
	const struct file *f = file_of(fi);
	struct call *c;

	if ((unsigned)cmd == HOLDERS_IOCTL) {
		holders_found(req, f);
		return;
	}
	if ((unsigned)cmd == FILES_KILL_IOCTL && in_size == sizeof(struct files_kill)) {
		send_signal(req, ino, in);
		return;
	}
	if ((unsigned)cmd == FILES_PLACEHOLDER_IOCTL && in_size == sizeof(int32_t)) {
		ask_placeholder(req, fi, *(const int32_t *)in);
		return;
	}
	if ((unsigned)cmd != TICKET_IOCTL || !f || !f->kept) {
		(void)fuse_reply_err(req, ENOTTY);
		return;
	}
	c = file_call(req, fi);
	if (!c)
		return;
	c->size = sizeof(struct ticket);
	call_ask(c, &(struct wire_files_ask){.what = FILES_TICKET, .file = f->number}, controlled);
}

/* ---- writing ---------------------------------------------------------------------------------------------------- */

static bool is_reserved(const struct file *f, uint64_t end)
{
	return f->reserved_ns > f->remote->short_ns && clock_mono_ns() < f->reserved_ns + RESERVED_NS &&
	       end <= f->reserved_to;
}

/* A write that has been answered already. */
struct ahead {
	struct file *file;
	struct remote *remote;
	size_t cost;
	uint64_t end;
	pid_t thread;
};

static void note_error(const struct ahead *w, const struct wire_files_answer *a)
{
	struct file *f = w->file;

	note_reserve(f, a, w->end);
	if (!(a->kept & FILES_RESERVED)) /* Other files may count on the same reserve. */
		w->remote->short_ns = clock_mono_ns();
	if (f->error)
		return;
	f->error = -a->error;
	f->writer = w->thread;
	f->loss_told = false;
}

static void written_ahead(void *arg, const struct wire_files_answer *a)
{
	struct ahead *w = arg;

	remote_written(w->remote, w->cost);
	note_error(w, a);
	w->file->writes--;
	file_loose(w->file);
	free(w);
}

static void reply_count(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;

	if (a->error) {
		call_fail(c, a->error);
		return;
	}
	(void)fuse_reply_write(c->req, a->value);
	call_free(c);
}

static void written(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;

	note_reserve(c->file, a, c->at + a->value);
	reply_count(c, a);
}

/* The request may take all the room there is. The next write finds out. */
static void note_growth(fuse_req_t req, struct file *f)
{
	tree_changed(fuse_req_userdata(req), f->inode);
	f->reserved_ns = 0;
}

static void write_file(fuse_req_t req, fuse_ino_t ino, const char *bytes, size_t size, off_t off,
		       struct fuse_file_info *fi)
{
	struct file *f = file_of(fi);
	struct wire_files_ask m = {.what = FILES_WRITE,
				   .file = f->number,
				   .flags = fi->flags & O_APPEND ? FILES_AT_END : 0,
				   .at = (uint64_t)off,
				   .data = {(const uint8_t *)bytes, size}};
	size_t cost = size + WRITE_COST;
	struct ahead *w = nullptr;
	struct call *c;
	int error = f->error;

	f->error = 0;
	if (error) {
		(void)fuse_reply_err(req, error);
		return;
	}
	tree_changed(fuse_req_userdata(req), f->inode);
	if (f->number && !f->syncs && is_reserved(f, m.at + size) && remote_may_write_ahead(f->remote, cost)) {
		w = malloc(sizeof(*w));
		if (!w)
			remote_written(f->remote, cost);
	}
	if (!w) {
		c = file_call(req, fi);
		if (!c)
			return;
		c->at = m.at;
		call_ask(c, &m, written);
		return;
	}
	*w = (struct ahead){
	    .file = f, .remote = f->remote, .cost = cost, .end = m.at + size, .thread = fuse_req_ctx(req)->pid};
	m.flags |= FILES_ANSWERED;
	error = remote_ask(f->remote, &m, written_ahead, w);
	if (error) {
		remote_written(f->remote, cost);
		free(w);
		(void)fuse_reply_err(req, error);
		return;
	}
	f->writes++;
	(void)fuse_reply_write(req, size);
}

/* Behind all that was written, so that its errors are known. An error stays: this close() may be that of a child which
 * has only inherited the file. */
static void settled(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;

	if (!a->error && a->value)
		closes_barred(c->tree, c->file);
	if (c->file->error)
		loss_tell(c);
	else
		call_fail(c, a->error);
}

/* The same for fsync(), which reports an error once. */
static void synced(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;
	int error = c->file->error;

	c->file->error = 0;
	call_fail(c, error ? error : a->error);
}

static void flush_file(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct file *f = file_of(fi);
	struct wire_files_ask m = {.what = FILES_UNLOCK, .file = f->number, .owner = fi->lock_owner};
	struct call *c;
	int error;

	note_use(f);
	locking_forget_owner(f, fi->lock_owner);
	if (errand_of(req) || (!f->writes && !f->error && !f->inode->locked)) {
		(void)fuse_reply_err(req, 0);
		return;
	}
	m.flags = closes_wants_bar(f, fuse_req_ctx(req)->pid) ? FILES_BAR_OPENS : 0;
	c = file_call(req, fi);
	error = c ? remote_ask(c->remote, &m, settled, c) : 0;
	if (error)
		settled(c, &(struct wire_files_answer){.error = -error});
}

void data_sync(fuse_req_t req, fuse_ino_t ino, int data_only, struct fuse_file_info *fi)
{
	struct wire_files_ask m = {.what = FILES_SYNC, .file = file_of(fi)->number, .flags = data_only ? 1 : 0};
	struct call *c = file_call(req, fi);

	if (c)
		call_ask(c, &m, synced);
}

static void allocate(fuse_req_t req, fuse_ino_t ino, int mode, off_t off, off_t len, struct fuse_file_info *fi)
{
	struct wire_files_ask m = {.what = FILES_ALLOCATE,
				   .file = file_of(fi)->number,
				   .flags = (uint32_t)mode,
				   .at = (uint64_t)off,
				   .size = (uint64_t)len};
	struct call *c = file_call(req, fi);

	note_growth(req, file_of(fi));
	if (c)
		call_ask(c, &m, call_done);
}

static void sought(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;

	if (a->error) {
		call_fail(c, a->error);
		return;
	}
	(void)fuse_reply_lseek(c->req, (off_t)a->value);
	call_free(c);
}

static void seek(fuse_req_t req, fuse_ino_t ino, off_t off, int whence, struct fuse_file_info *fi)
{
	struct wire_files_ask m = {
	    .what = FILES_SEEK, .file = file_of(fi)->number, .flags = (uint32_t)whence, .at = (uint64_t)off};
	struct call *c = file_call(req, fi);

	if (c)
		call_ask(c, &m, sought);
}

/* Within one node no byte travels. */
static void copy(fuse_req_t req, fuse_ino_t ino, off_t off, struct fuse_file_info *fi, fuse_ino_t to_ino, off_t to,
		 struct fuse_file_info *to_fi, size_t size, int flags)
{
	struct wire_files_ask m = {.what = FILES_COPY,
				   .file = file_of(fi)->number,
				   .flags = file_of(to_fi)->number,
				   .at = (uint64_t)off,
				   .to = (uint64_t)to,
				   .size = size};
	struct call *c;

	if (file_of(fi)->remote != file_of(to_fi)->remote) {
		(void)fuse_reply_err(req, EXDEV); /* the kernel reads and writes instead */
		return;
	}
	note_growth(req, file_of(to_fi));
	c = file_call(req, fi);
	if (c)
		call_ask(c, &m, reply_count);
}

void data_ops(struct fuse_lowlevel_ops *ops)
{
	ops->open = open_file;
	ops->create = create_file;
	ops->read = read_file;
	ops->ioctl = control_file;
	ops->write = write_file;
	ops->flush = flush_file;
	ops->release = release_file;
	ops->fsync = data_sync;
	ops->fallocate = allocate;
	ops->lseek = seek;
	ops->copy_file_range = copy;
}

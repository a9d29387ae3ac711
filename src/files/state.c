/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See state.h. state_files.c has every file; an inode's number says which one it is of which node or process, so
 * that nothing needs to be remembered of what the kernel knows.
 */
#include "state.h"
#include "state_files.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../base/buf.h"
#include "../base/clock.h"
#include "../base/file.h"
#include "../wire/reasons.h"

#define WORD_MAX 80 /* what may be written */

static const char *const tops[] = {[NODES] = "nodes", [PROCESSES] = "processes", [SELF] = "self"};

static fuse_ino_t ino_of(enum kind kind, uint32_t which, unsigned file)
{
	return kind == ROOT ? FUSE_ROOT_ID : (fuse_ino_t)kind << 56 | (fuse_ino_t)which << 8 | file;
}

static struct place place_of(fuse_ino_t ino)
{
	if (ino == FUSE_ROOT_ID)
		return (struct place){.kind = ROOT};
	return (struct place){(enum kind)(ino >> 56), (uint32_t)(ino >> 8), ino & 0xff};
}

static const struct state_file *file_of(struct place p)
{
	const struct state_file *f = state_file_at(p.file);

	return f && f->kind == p.kind ? f : nullptr;
}

/* ---- errors ----------------------------------------------------------------------------------------------------- */

static int errno_of(const struct err *e)
{
	static const struct {
		unsigned reason;
		int error;
	} known[] = {
	    {REASON_NOT_PERMITTED, EPERM}, {REASON_NO_SUCH_PROCESS, ESRCH}, {REASON_ZOMBIE, ESRCH},
	    {REASON_NO_SUCH_NODE, ENODEV}, {REASON_NODE_DEAD, EHOSTDOWN},   {REASON_NODE_UNREACHABLE, EHOSTUNREACH},
	    {REASON_NODE_FULL, ENOMEM},    {REASON_NODE_BLOCKED, EAGAIN},   {REASON_TIMEOUT, ETIMEDOUT},
	    {REASON_NO_DAEMON, ENOTCONN},  {REASON_NO_CLUSTER, ENOTCONN},
	};

	for (size_t i = 0; i < ARRAY_SIZE(known); i++)
		if (known[i].reason == e->reason)
			return known[i].error;
	if (e->code == -EINVAL)
		return EINVAL;
	/* A fact of the process or of the node; what is left may be otherwise in a moment. */
	return reason_kind(e->reason) == REASON_KIND_other ? EAGAIN : EBUSY;
}

/* ---- names and attributes --------------------------------------------------------------------------------------- */

static bool is_dir(struct place p)
{
	return p.kind != SELF && !p.file;
}

/* ENOENT: a process that has ended, or a number that means nothing. */
static int attributes(const struct state *s, fuse_ino_t ino, struct stat *ret)
{
	struct place p = place_of(ino);
	const struct state_file *f = file_of(p);
	struct proc_stat ps;
	uid_t uids[4];
	gid_t gids[4];

	*ret = (struct stat){.st_ino = ino, .st_nlink = 1, .st_mode = S_IFDIR | 0555};
	if (p.kind == SELF)
		ret->st_mode = S_IFLNK | 0777;
	if (f)
		ret->st_mode = S_IFREG | f->mode;
	if (p.kind > PROCESS || (p.file && !f) || (p.kind == NODE && p.which >= s->n_nodes))
		return ENOENT;
	if (p.kind != PROCESS)
		return 0;
	if (proc_read_stat((pid_t)p.which, &ps) < 0 || proc_read_uids((pid_t)p.which, uids, gids) < 0)
		return ENOENT;
	ret->st_uid = uids[0];
	ret->st_gid = gids[0];
	return 0;
}

static void reply_entry(fuse_req_t req, const struct state *s, fuse_ino_t ino)
{
	struct fuse_entry_param e = {.ino = ino};
	int error = attributes(s, ino, &e.attr);

	(void)(error ? fuse_reply_err(req, error) : fuse_reply_entry(req, &e));
}

/* The number of a node by its name; a new one for one that was not seen yet. -1: out of memory. */
static int64_t number_of(struct state *s, const char *name)
{
	void *more;
	size_t i;

	for (i = 0; i < s->n_nodes && strcmp(s->nodes[i], name) != 0; i++)
		;
	if (i < s->n_nodes)
		return (int64_t)i;
	more = reallocarray(s->nodes, i + 1, sizeof(*s->nodes));
	if (!more)
		return -1;
	s->nodes = more;
	(void)snprintf(s->nodes[i], sizeof(s->nodes[i]), "%s", name);
	s->n_nodes++;
	return (int64_t)i;
}

static const json_t *node_named(const json_t *reply, const char *name)
{
	const json_t *n;
	size_t i;

	json_array_foreach(json_object_get(reply, "nodes"), i, n) if (!strcmp(word_in(n, "name"), name)) return n;
	return nullptr;
}

/* ---- requests that wait for the daemon -------------------------------------------------------------------------- */

static void text_free(struct text *t)
{
	ask_forget(t->ask);
	loop_remove(t->interrupted);
	buf_release(&t->content);
	free(t);
}

static void end_interrupted(void *arg)
{
	struct text *t = arg;
	fuse_req_t req = take_ptr(t->req);

	t->interrupted = nullptr;
	ask_forget(take_ptr(t->ask));
	if (!t->written)
		text_free(t); /* its file was not open yet */
	else
		t->written = 0;
	(void)fuse_reply_err(req, EINTR);
}

/* The loop answers, not this call, which libfuse makes in the midst of its own work. */
static void interrupt(fuse_req_t req, void *arg)
{
	struct text *t = arg;

	if (t->req == req && !t->interrupted)
		t->interrupted = loop_add_timer(t->state->loop, 0, end_interrupted, t);
}

/* The request is answered by who called this. */
static fuse_req_t waited(struct text *t)
{
	fuse_req_t req = take_ptr(t->req);

	t->ask = nullptr;
	loop_remove(take_ptr(t->interrupted));
	fuse_req_interrupt_func(req, nullptr, nullptr);
	return req;
}

/* Asks as the user who has opened it: a set-user-ID program may be handed the descriptor. req waits. 0 or an errno. */
static int ask_for(struct text *t, fuse_req_t req, const char *method, json_t *params, unsigned seconds, ask_fn fn)
{
	struct err e = {0};

	t->ask = ask_daemon(t->state->loop, t->state->run, t->uid, method, params, seconds, fn, t, &e);
	if (!t->ask)
		return errno_of(&e);
	t->req = req;
	fuse_req_interrupt_func(req, interrupt, t);
	return 0;
}

static struct text *text_new(fuse_req_t req, fuse_ino_t ino)
{
	struct state *s = fuse_req_userdata(req);
	struct text *t = calloc(1, sizeof(*t));
	struct proc_stat ps = {0};

	if (!t)
		return nullptr;
	*t = (struct text){.state = s, .place = place_of(ino), .uid = fuse_req_ctx(req)->uid};
	buf_init(&t->content, 0);
	if (t->place.kind == PROCESS && proc_read_stat((pid_t)t->place.which, &ps) == 0)
		t->start = ps.start_time;
	return t;
}

/* ---- directories ------------------------------------------------------------------------------------------------ */

static void looked_up(void *arg, const json_t *reply, const struct err *e)
{
	struct text *t = arg;
	fuse_req_t req = waited(t);
	const char *name = (const char *)buf_head(&t->content);
	int64_t i = reply && node_named(reply, name) ? number_of(t->state, name) : -1;

	if (reply && i >= 0)
		reply_entry(req, t->state, ino_of(NODE, (uint32_t)i, 0));
	else
		(void)fuse_reply_err(req, reply ? ENOENT : errno_of(e));
	text_free(t);
}

static void lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct state *s = fuse_req_userdata(req);
	struct place p = place_of(parent);
	const struct state_file *f;
	struct text *t;
	char *end;
	long pid;
	int error = ENOENT;

	for (unsigned i = NODES; p.kind == ROOT && i <= SELF; i++) {
		if (!strcmp(tops[i], name)) {
			reply_entry(req, s, ino_of(i, 0, 0));
			return;
		}
	}
	for (unsigned i = 1; (f = state_file_at(i)); i++) {
		if (f->kind == p.kind && !strcmp(f->name, name)) {
			reply_entry(req, s, ino_of(p.kind, p.which, i));
			return;
		}
	}
	if (p.kind == PROCESSES && *name >= '1' && *name <= '9') {
		pid = strtol(name, &end, 10);
		if (!*end && pid > 0 && pid <= INT32_MAX) {
			reply_entry(req, s, ino_of(PROCESS, (uint32_t)pid, 0));
			return;
		}
	}
	if (p.kind == NODES && strlen(name) < sizeof(*s->nodes)) {
		t = text_new(req, parent);
		error = !t || buf_append(&t->content, name, strlen(name) + 1) < 0
			    ? ENOMEM
			    : ask_for(t, req, "Nodes", nullptr, ASK_SECONDS, looked_up);
		if (!error)
			return;
		if (t)
			text_free(t);
	}
	(void)fuse_reply_err(req, error);
}

static void get_attributes(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct stat st;
	int error = attributes(fuse_req_userdata(req), ino, &st);

	(void)(error ? fuse_reply_err(req, error) : fuse_reply_attr(req, &st, 0));
}

/* A shell's `>` sets the length to 0 first; nothing else of them can be set. */
static void set_attributes(fuse_req_t req, fuse_ino_t ino, struct stat *st, int what, struct fuse_file_info *fi)
{
	const struct state_file *f = file_of(place_of(ino));

	if (f && f->order && !(what & ~(FUSE_SET_ATTR_SIZE | FUSE_SET_ATTR_MTIME | FUSE_SET_ATTR_MTIME_NOW)))
		get_attributes(req, ino, fi);
	else
		(void)fuse_reply_err(req, EPERM);
}

static void read_link(fuse_req_t req, fuse_ino_t ino)
{
	char path[40], tgid[16];

	/* A thread asks; its process is meant. */
	if (proc_read_status(fuse_req_ctx(req)->pid, "Tgid", tgid, sizeof(tgid)) < 0) {
		(void)fuse_reply_err(req, ENOENT);
		return;
	}
	(void)snprintf(path, sizeof(path), "%s/%ld", tops[PROCESSES], strtol(tgid, nullptr, 10));
	(void)fuse_reply_readlink(req, path);
}

static void add_name(struct text *t, fuse_req_t req, const char *name, fuse_ino_t ino)
{
	struct stat st = {.st_ino = ino, .st_mode = is_dir(place_of(ino)) ? S_IFDIR : S_IFREG};
	size_t n = fuse_add_direntry(req, nullptr, 0, name, nullptr, 0);
	uint8_t *p = buf_reserve(&t->content, n);

	if (place_of(ino).kind == SELF)
		st.st_mode = S_IFLNK;
	if (!p)
		return;
	(void)fuse_add_direntry(req, (char *)p, n, name, &st, (off_t)(t->content.len + n));
	buf_commit(&t->content, n);
}

static void opened_dir(struct text *t, fuse_req_t req)
{
	t->fi.fh = (uintptr_t)t;
	if (fuse_reply_open(req, &t->fi) == -ENOENT)
		text_free(t); /* the caller was interrupted */
}

static void listed(void *arg, const json_t *reply, const struct err *e)
{
	struct text *t = arg;
	fuse_req_t req = waited(t);
	const json_t *o;
	int64_t number;
	char name[24];
	size_t i;

	if (!reply) {
		(void)fuse_reply_err(req, errno_of(e));
		text_free(t);
		return;
	}
	json_array_foreach(json_object_get(reply, "nodes"), i, o)
	{
		number = strlen(word_in(o, "name")) < sizeof(*t->state->nodes) ? number_of(t->state, word_in(o, "name"))
									       : -1;
		if (number >= 0)
			add_name(t, req, word_in(o, "name"), ino_of(NODE, (uint32_t)number, 0));
	}
	json_array_foreach(json_object_get(reply, "processes"), i, o)
	{
		number = json_integer_value(json_object_get(o, "pid"));
		if (!strcmp(word_in(o, "state"), "guest")) /* its home has it, by this number */
			continue;
		(void)snprintf(name, sizeof(name), "%" PRId64, number);
		add_name(t, req, name, ino_of(PROCESS, (uint32_t)number, 0));
	}
	opened_dir(t, req);
}

static void open_dir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct text *t = text_new(req, ino);
	const struct state_file *f;
	int error;

	if (!t) {
		(void)fuse_reply_err(req, ENOMEM);
		return;
	}
	t->fi = *fi;
	add_name(t, req, ".", ino);
	add_name(t, req, "..", FUSE_ROOT_ID);
	if (t->place.kind == NODES || t->place.kind == PROCESSES) {
		error = ask_for(t, req, t->place.kind == NODES ? "Nodes" : "Processes", nullptr, ASK_SECONDS, listed);
		if (error) {
			(void)fuse_reply_err(req, error);
			text_free(t);
		}
		return;
	}
	for (unsigned i = NODES; t->place.kind == ROOT && i <= SELF; i++)
		add_name(t, req, tops[i], ino_of(i, 0, 0));
	for (unsigned i = 1; (f = state_file_at(i)); i++)
		if (f->kind == t->place.kind)
			add_name(t, req, f->name, ino_of(t->place.kind, t->place.which, i));
	opened_dir(t, req);
}

/* ---- files ------------------------------------------------------------------------------------------------------ */

static void open_text(struct text *t, fuse_req_t req)
{
	t->fi.direct_io = 1; /* their size is 0, as in /proc */
	opened_dir(t, req);
}

static void told(void *arg, const json_t *reply, const struct err *e)
{
	struct text *t = arg;
	fuse_req_t req = waited(t);
	const struct state_file *f = file_of(t->place);
	const json_t *o = reply && t->place.kind == NODE ? node_named(reply, t->state->nodes[t->place.which]) : reply;

	if (!o) {
		(void)fuse_reply_err(req, reply ? ENOENT : errno_of(e));
		text_free(t);
		return;
	}
	f->say(t, o, f->field);
	open_text(t, req);
}

static void open_file(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	const struct state_file *f = file_of(place_of(ino));
	bool reads = (fi->flags & O_ACCMODE) != O_WRONLY, writes = (fi->flags & O_ACCMODE) != O_RDONLY;
	json_t *params = nullptr;
	struct text *t;
	int error;

	if (!f || (reads && !f->method) || (writes && !f->order)) {
		(void)fuse_reply_err(req, EACCES);
		return;
	}
	t = text_new(req, ino);
	if (!t) {
		(void)fuse_reply_err(req, ENOMEM);
		return;
	}
	t->fi = *fi;
	if (!reads) {
		open_text(t, req);
		return;
	}
	if (f->by_pid)
		params = json_pack("{s:I}", "pid", (json_int_t)t->place.which);
	error = ask_for(t, req, f->method, params, f->seconds, told);
	if (error) {
		(void)fuse_reply_err(req, error);
		text_free(t);
	}
}

static void read_text(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off, struct fuse_file_info *fi)
{
	const struct text *t = (const struct text *)(uintptr_t)fi->fh; // NOLINT(performance-no-int-to-ptr)
	size_t left = (uint64_t)off < t->content.len ? t->content.len - (size_t)off : 0;

	(void)fuse_reply_buf(req, left ? (const char *)buf_head(&t->content) + off : nullptr,
			     left < size ? left : size);
}

/* A fuse_dirent begins with its inode and the offset of the next one. */
static size_t entry_end(const struct text *t, size_t at)
{
	uint64_t after;

	memcpy(&after, buf_head(&t->content) + at + sizeof(uint64_t), sizeof(after));
	return (size_t)after;
}

/* Entries must be whole: only as many as fit. */
static void read_dir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off, struct fuse_file_info *fi)
{
	const struct text *t = (const struct text *)(uintptr_t)fi->fh; // NOLINT(performance-no-int-to-ptr)
	size_t begin = 0, end;

	while (begin < t->content.len && begin < (uint64_t)off) /* lseek() may have left it anywhere */
		begin = entry_end(t, begin);
	end = begin;
	while (end < t->content.len && entry_end(t, end) - begin <= size)
		end = entry_end(t, end);
	(void)fuse_reply_buf(req, end > begin ? (const char *)buf_head(&t->content) + begin : nullptr, end - begin);
}

static void done(void *arg, const json_t *reply, const struct err *e)
{
	struct text *t = arg;
	size_t n = t->written;
	fuse_req_t req = waited(t);
	bool there = e->reason == REASON_ALREADY_THERE; /* where it was to go */
	static const struct err none;

	t->written = 0;
	state_note_outcome(t, there ? &none : e);
	(void)(e->code && !there ? fuse_reply_err(req, errno_of(e)) : fuse_reply_write(req, n));
}

static void write_text(fuse_req_t req, fuse_ino_t ino, const char *bytes, size_t size, off_t off,
		       struct fuse_file_info *fi)
{
	struct text *t = (struct text *)(uintptr_t)fi->fh; // NOLINT(performance-no-int-to-ptr)
	const struct state_file *f = file_of(t->place);
	char word[WORD_MAX];
	json_t *params = nullptr;
	size_t n = size;
	int error = EINVAL;

	while (n && (bytes[n - 1] == '\n' || bytes[n - 1] == ' '))
		n--;
	if (t->req) {
		error = EBUSY; /* another thread has written, and waits */
	} else if (n && n < sizeof(word) && !memchr(bytes, 0, n)) {
		memcpy(word, bytes, n);
		word[n] = '\0';
		params = f->want(t, word);
	}
	if (params) {
		t->written = size;
		error = ask_for(t, req, f->order, params, f->order_seconds, done);
	}
	if (error) {
		t->written = t->req ? t->written : 0;
		(void)fuse_reply_err(req, error);
	}
}

static void release(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	text_free((struct text *)(uintptr_t)fi->fh); // NOLINT(performance-no-int-to-ptr)
	(void)fuse_reply_err(req, 0);
}

static const struct fuse_lowlevel_ops ops = {
    .lookup = lookup,
    .getattr = get_attributes,
    .setattr = set_attributes,
    .readlink = read_link,
    .opendir = open_dir,
    .readdir = read_dir,
    .releasedir = release,
    .open = open_file,
    .read = read_text,
    .write = write_text,
    .release = release,
};

int state_open(struct state *s, struct loop *loop, const char *run, const char *dir, struct err *e)
{
	*s = (struct state){.loop = loop, .run = run};
	return mount_open(&s->mount, loop, dir, nullptr, &ops, s, e);
}

void state_close(struct state *s)
{
	mount_close(&s->mount);
	free(take_ptr(s->nodes));
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Files of which the host answers calls: which are lent, when one is offered, and how it comes back. read.c has
 * those that are read, write.c those that are written, and pipe_reads.c and pipe_writes.c the pipes.
 * Promise: when a file is back, the deputy's descriptor has the guest's position. Must not: lend one while the process
 * moves.
 */
#include "lent.h"
#include "home/core/buffers.h"
#include "home/core/deputy.h"
#include "direct.h"
#include "home/core/link.h"
#include "home/cache/lookup.h"
#include "home/cache/idmap.h"
#include "pipe_reads.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/leases.h"
#include "syscalls/question.h"

#define USES_MOST 4096U /* descriptors that may be used in turn, and still be counted */
#define PAID_CALLS 16 /* that the host answers, for what it takes to lend a file and get it back */
#define SELDOM 4096
#define LONG_LOAN_NS (500 * NSEC_PER_MSEC) /* beside so much time, it costs nothing to make one */

struct files *files_new(void)
{
	return calloc(1, sizeof(struct files));
}

bool files_are_lent(struct shepherd *s)
{
	if (s->files->able == FILES_UNKNOWN)
		s->files->able = leases_suffice() ? FILES_ABLE : FILES_UNABLE;
	return s->version >= LINK_LOANS && !s->shares && !s->files->kept && s->files->able == FILES_ABLE;
}

struct shepherd_file *lent_by_id(struct shepherd *s, uint32_t id)
{
	for (size_t i = 0; i < s->files->n; i++) {
		if (s->files->v[i].id == id)
			return &s->files->v[i];
	}
	return NULL;
}

struct shepherd_file *lent_by_fd(const struct shepherd *s, int fd)
{
	for (size_t i = 0; i < s->files->n; i++) {
		if (s->files->v[i].fd == fd)
			return &s->files->v[i];
	}
	return NULL;
}

void lent_give_up(struct shepherd_file *f)
{
	if (f->own < 0)
		return;
	if (!f->written)
		(void)fcntl(f->own, F_SETLEASE, F_UNLCK);
	(void)close(f->own);
	f->own = -1;
}

void lent_remove(struct shepherd *s, struct shepherd_file *f)
{
	lent_give_up(f);
	*f = s->files->v[--s->files->n];
}

bool lent_add(struct shepherd *s, struct shepherd_file f)
{
	struct shepherd_file *v = reallocarray(s->files->v, s->files->n + 1, sizeof(*v));

	if (!v)
		return false;
	s->files->v = v;
	f.id = ++s->files->last;
	f.lent_ns = clock_mono_ns();
	v[s->files->n++] = f;
	return true;
}

/* By the link in /proc: to close a copy of the descriptor might flush the file. */
mode_t lent_type(const struct shepherd *s, int fd)
{
	return proc_fd_type(s->pid, fd);
}

uint32_t files_system_of(const struct shepherd *s, int fd)
{
	return file_systems_type(&s->files->file_systems, s->pid, fd);
}

bool lent_is_plain(const struct shepherd *s, int fd)
{
	return file_system_type_is_plain(files_system_of(s, fd));
}

void lent_show_attributes(struct shepherd *s, struct stat *st)
{
	if (!idmap_map(s, &st->st_uid, &st->st_gid))
		st->st_mode = 0;
}

/* Then the deputy's position, or the descriptor itself, may be out of date. */
bool files_is_lent(const struct shepherd *s, int fd)
{
	return lent_by_fd(s, fd) || deferred_names(s, fd);
}

/* NULL: out of memory. */
static struct shepherd_uses *uses_of(struct files *all, int fd)
{
	size_t i = (unsigned)fd % USES_MOST, n = MIN(2 * i + 16, USES_MOST);
	struct shepherd_uses *v = i < all->uses_n ? all->uses : reallocarray(all->uses, n, sizeof(*v));

	if (!v)
		return NULL;
	if (i >= all->uses_n) {
		memset(v + all->uses_n, 0, (n - all->uses_n) * sizeof(*v));
		all->uses = v;
		all->uses_n = n;
	}
	return &v[i];
}

/* Is it worth looking at the descriptor, and what is it of? Less and less often, if nothing comes of it. */
bool lent_used_often(struct shepherd *s, int fd, mode_t *ret_type)
{
	struct shepherd_uses *of = uses_of(s->files, fd);

	if (!of)
		return false;
	if (of->fd != fd || !of->enough)
		*of = (struct shepherd_uses){.fd = fd, .enough = FILE_OFTEN};
	if (files_is_lent(s, fd) || pipe_writes_have(&s->files->pipes, fd) || pipe_reads_have(s, fd) ||
	    ++of->n < of->enough)
		return false;
	of->n = 0;
	if (of->enough < SELDOM)
		of->enough *= 2;
	*ret_type = lent_type(s, fd);
	return true;
}

void lent_count_anew(struct shepherd *s, int fd)
{
	struct shepherd_uses *of = uses_of(s->files, fd);

	if (of)
		of->enough = 0;
}

/* A call that reads or writes so much has made a trip. */
static void note_transfer(struct shepherd *s, int fd, uint64_t bytes)
{
	struct shepherd_uses *of = uses_of(s->files, fd);

	if (of)
		of->unpaid = PAID_CALLS * MAX(bytes, 1);
}

/* Each fork ends all loans. One that has paid is made again as quickly as at first. */
void lent_note_used(struct shepherd *s, int fd, uint64_t bytes)
{
	struct shepherd_uses *of = uses_of(s->files, fd);

	if (!of)
		return;
	of->unpaid -= MIN(of->unpaid, bytes);
	if (!of->unpaid)
		of->enough = 0;
}

int lent_tell_inode(struct shepherd *s, const struct stat *st, uint64_t position)
{
	const struct wire_file_inode m = {s->files->last, st->st_dev, st->st_ino, position};

	return wire_file_inode_encode(&m, link_out(s->link));
}

int lent_recall(struct shepherd *s, struct shepherd_file *f)
{
	f->recalled_ns = clock_mono_ns();
	if (!f->written)
		reads_await_recalled(s, f);
	return wire_file_recall_encode(&(struct wire_file_recall){.file = f->id}, link_out(s->link));
}

/* O_TRUNC empties a file also where it is opened only for reading, and then breaks no lease: fs/open.c. */
static int recall_emptied(struct deputy *d)
{
	const struct wire_call *m = &d->call.m;
	struct files *all = d->s->files;
	uint64_t flags;
	int r = 0;

	if (!sysc_opens(m->nr, m->args, &flags) || (flags & (O_ACCMODE | O_TRUNC)) != O_TRUNC)
		return 0;
	for (size_t i = 0; r == 0 && i < all->n; i++)
		r = all->v[i].written || all->v[i].recalled_ns ? 0 : lent_recall(d->s, &all->v[i]);
	return r;
}

/* May writes end otherwise afterwards, by whichever descriptor or name the call was made? A write of ours would clear
 * a set-ID bit where one of root's keeps it: setattr_should_drop_suidgid() in fs/attr.c. */
static bool changes_writes(const struct wire_call *m)
{
	if (m->nr == SYS_fcntl)
		return (uint32_t)m->args[1] == F_SETFL && (m->args[2] & O_DIRECT);
	if (m->nr == SYS_ioctl)
		return (uint32_t)m->args[1] == FS_IOC_SETFLAGS;
	return sysc_sets_id_bit(m->nr, m->args);
}

static int offer_new(struct deputy *d, int fd, uint64_t flags)
{
	lent_count_anew(d->s, fd);
	if (flags & O_ACCMODE)
		return writes_offer_new(d, fd, flags);
	return flags & (O_PATH | O_DIRECT | O_DIRECTORY) ? 0 : reads_lend(d, fd, -1, 0);
}

static int offer_used(struct deputy *d, bool writes, int64_t ret)
{
	const struct wire_call *m = &d->call.m;
	int r = writes ? writes_offer(d, (int)m->args[0]) : reads_offer_old(d, (int)m->args[0], ret);

	note_transfer(d->s, (int)m->args[0], (uint64_t)ret);
	return r < 0 || (m->nr != SYS_read && m->nr != SYS_readv) ? r : pipe_reads_offer(d, ret);
}

/* With another root or other mounts, it may see another path than we do. */
static void note_link(const struct deputy *d)
{
	struct shepherd *s = d->s;
	const struct shepherd_file *f = s->files->asks_paths ? NULL : lent_by_id(s, s->files->last);
	char link[FILE_LINK_SIZE], asked[FILE_LINK_SIZE], path[WIRE_FILE_PATH_PATH_MAX];
	size_t n, len = d->answer.len;
	const uint8_t *answer = f && len ? sysc_answer_bytes(buf_head(&d->answer), &len) : NULL;

	if (!answer)
		return;
	n = (size_t)snprintf(link, sizeof(link), FILE_LINK, f->fd) + 1;
	if (!buffers_peek(d, d->call.m.nr == SYS_readlinkat, asked, n) || memcmp(asked, link, n) != 0)
		return;
	(void)snprintf(link, sizeof(link), "/proc/%d/fd/%d", s->pid, f->fd);
	s->files->asks_paths = readlink(link, path, sizeof(path)) == (ssize_t)len && memcmp(path, answer, len) == 0 &&
			       lookup_same_root(s->pid);
}

static int offer_file(struct deputy *d, int64_t ret)
{
	const uint64_t *args = d->call.m.args;
	const struct sysc_transfer t = sysc_transfer_made(d->call.m.nr, args);
	struct sysc_question q;
	uint64_t flags;

	if ((t.reads || t.writes) && !t.flags)
		return offer_used(d, t.writes, ret);
	if (d->call.m.nr == SYS_statx && (uint32_t)args[2] == AT_EMPTY_PATH && files_is_lent(d->s, (int)args[0]))
		d->s->files->statx_mask = (uint32_t)args[3];
	q = sysc_question(d->call.m.nr, args);
	if (q.asks == SYSC_ASKS_STAT && (q.flags & AT_EMPTY_PATH))
		return reads_tell_attributes(d->s, q.fd);
	if (q.asks == SYSC_ASKS_LINK)
		note_link(d);
	return sysc_opens(d->call.m.nr, args, &flags) ? offer_new(d, (int)ret, flags) : 0;
}

void files_note_call(struct deputy *d)
{
	pipe_writes_note(&d->s->files->pipes, &d->call.m);
	pipe_reads_note(d);
}

int files_offer(struct deputy *d, int64_t ret)
{
	struct shepherd *s = d->s;
	int r;

	/* If it has met a lease of ours, the host hears of that before the reply, and makes the call again. */
	if ((ret == -EAGAIN || ret == -ERESTARTSYS_) && sysc_has_path(d->call.m.nr)) {
		files_broken(s);
		direct_broken(s);
	}
	sharers_note_trip(d);
	r = changes_writes(&d->call.m) ? files_recall_ahead(s) : recall_emptied(d);
	if (r == 0 && (ret == -ENOSPC || sysc_stores(d->call.m.nr))) /* writing ahead counts on free space */
		r = files_review(s);
	if (r == 0)
		r = files_check_shared(s);
	if (r == 0)
		r = direct_offer(d, ret);
	if (r < 0 || shepherd_moves(s) || !files_are_lent(s))
		return r < 0 ? r : 0;
	r = ret < 0 || r > 0 ? 0 : offer_file(d, ret);
	if (r >= 0 && ret >= 0)
		r = writes_tell_position(d);
	return r < 0 ? r : pipe_writes_tell(d, &s->files->pipes, ret);
}

/* The position belongs to what is open, not to the descriptor: ours for the same has it too. */
int lent_set_position(const struct shepherd *s, int fd, uint64_t position)
{
	_cleanup_close_ int same = proc_copy_fd(s->pid, fd);

	if (same < 0)
		return same;
	return lseek(same, (off_t)position, SEEK_SET) < 0 ? -errno : 0;
}

int file_given_back(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct shepherd_file *f;
	struct wire_file_back m;
	int r = wire_file_back_decode(&m, body, n);

	f = r < 0 ? NULL : lent_by_id(s, m.file);
	if (!f)
		return -EPROTO;
	if (m.moved)
		r = lent_set_position(s, f->fd, m.position);
	if (m.moved && !f->written && m.position > f->begun_at)
		lent_note_used(s, f->fd, m.position - f->begun_at);
	if (!f->written && !f->recalled_ns && clock_mono_ns() > f->lent_ns + LONG_LOAN_NS) /* as when reading pauses */
		lent_count_anew(s, f->fd);
	lent_remove(s, f);
	return r;
}

/* Each is cheaper than a trip, but dearer than at home: who makes thousands in a second should be there. */
int file_served(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_file_served m;
	int r = wire_file_served_decode(&m, body, n);

	if (r < 0)
		return r;
	s->calls += m.calls / SERVED_PER_TRIP;
	s->status_due = true;
	return 0;
}

void files_forget(struct shepherd *s)
{
	for (size_t i = 0; i < s->files->n; i++)
		(void)close(s->files->v[i].own); /* a maker's shepherd keeps its lease */
	pipe_writes_close(s, &s->files->pipes);
	pipe_reads_forget(s);
	long_call_forget(s);
	free(s->files->v);
	free(s->files->owed);
	free(s->files->uses);
	*s->files = (struct files){.kept = s->files->kept, .sharers.passed = s->files->sharers.passed};
}

int files_allow(struct shepherd *s, bool allowed)
{
	int r = 0;

	s->files->kept = !allowed;
	if (allowed)
		return 0;
	for (size_t i = 0; s->link && r == 0 && i < s->files->n; i++)
		r = s->files->v[i].recalled_ns ? 0 : lent_recall(s, &s->files->v[i]);
	return r < 0 || !s->link ? r : shepherd_send(s);
}

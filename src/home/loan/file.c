/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Files of which the host answers calls: which are lent, when one is offered, and how it comes back. read.c has
 * those that are read, and write.c those that are written.
 * Promise: when a file is back, the deputy's descriptor has the guest's position. Must not: lend one while the process
 * moves.
 */
#include "lent.h"
#include "home/core/deputy.h"
#include "direct.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/lookup.h"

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

bool loans_are_allowed(struct shepherd *s)
{
	if (s->loans->able == FILES_UNKNOWN)
		s->loans->able = leases_suffice() ? FILES_ABLE : FILES_UNABLE;
	return !s->shares && !s->loans->kept && s->loans->able == FILES_ABLE;
}

void lent_give_up(struct shepherd_file *f)
{
	lease_close(take_fd(&f->own));
}

void lent_remove(struct shepherd *s, struct shepherd_file *f)
{
	lent_give_up(f);
	reserve_release(s, f->reserve);
	loan_remove(&s->loans->table, &f->loan);
	free(f);
}

struct shepherd_file *lent_add(struct shepherd *s, struct shepherd_file f)
{
	_cleanup_free_ struct shepherd_file *kept = malloc(sizeof(*kept));

	if (!kept)
		return nullptr;
	*kept = f;
	kept->lent_ns = clock_mono_ns();
	return loan_enter(s, &kept->loan) ? take_ptr(kept) : nullptr;
}

/* By the link in /proc: to close a copy of the descriptor might flush the file. */
mode_t lent_type(const struct shepherd *s, int fd)
{
	return proc_fd_type(s->pid, fd);
}

uint32_t files_system_of(const struct shepherd *s, int fd)
{
	return file_systems_type(&s->loans->file_systems, s->pid, fd);
}

bool lent_is_plain(const struct shepherd *s, int fd)
{
	return file_system_type_is_plain(files_system_of(s, fd));
}

bool files_is_lent(const struct shepherd *s, int fd)
{
	return lent_by_fd(s, fd) || deferred_names(s, fd);
}

/* nullptr: out of memory. */
static struct shepherd_uses *uses_of(struct loans *all, int fd)
{
	size_t i = (unsigned)fd % USES_MOST, n = MIN(2 * i + 16, USES_MOST);
	struct shepherd_uses *v = i < all->uses_n ? all->uses : reallocarray(all->uses, n, sizeof(*v));

	if (!v)
		return nullptr;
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
	struct shepherd_uses *of = uses_of(s->loans, fd);

	if (!of)
		return false;
	if (of->fd != fd || !of->enough)
		*of = (struct shepherd_uses){.fd = fd, .enough = FILE_OFTEN};
	if (files_is_lent(s, fd) || ++of->n < of->enough)
		return false;
	of->n = 0;
	if (of->enough < SELDOM)
		of->enough *= 2;
	*ret_type = lent_type(s, fd);
	return true;
}

void lent_count_anew(struct shepherd *s, int fd)
{
	struct shepherd_uses *of = uses_of(s->loans, fd);

	if (of)
		of->enough = 0;
}

/* A call that reads or writes so much has made a trip. */
static void note_transfer(struct shepherd *s, int fd, uint64_t bytes)
{
	struct shepherd_uses *of = uses_of(s->loans, fd);

	if (of)
		of->unpaid = PAID_CALLS * MAX(bytes, 1);
}

/* Each fork ends all loans. One that has paid is made again as quickly as at first. */
void lent_note_used(struct shepherd *s, int fd, uint64_t bytes)
{
	struct shepherd_uses *of = uses_of(s->loans, fd);

	if (!of)
		return;
	of->unpaid -= MIN(of->unpaid, bytes);
	if (!of->unpaid)
		of->enough = 0;
}

void lent_tag_inode(struct loan_tags *t, const struct stat *st)
{
	loan_set(t, LOAN_TAG_DEVICE, st->st_dev);
	loan_set(t, LOAN_TAG_INODE, st->st_ino);
}

/* O_TRUNC empties a file also where it is opened only for reading, and then breaks no lease: fs/open.c. */
static int recall_emptied(struct deputy *d)
{
	const struct wire_call *m = &d->call.m;
	uint64_t flags;

	if (!sysc_opens(m->nr, m->args, &flags) || (flags & (O_ACCMODE | O_TRUNC)) != O_TRUNC)
		return 0;
	return loans_recall(d->s, LOANS_OF(LOAN_READ));
}

/* May writes end otherwise afterwards, by whichever descriptor or name the call was made? A write of ours would clear
 * a set-ID bit where one of root's keeps it: setattr_should_drop_suidgid() in fs/attr.c. */
static bool changes_writes(const struct wire_call *m)
{
	if (call_is(m) == SYSC_IS_SET_FLAGS)
		return m->args[2] & O_DIRECT;
	return call_is(m) == SYSC_IS_SET_INODE_FLAGS || sysc_sets_id_bit(m->nr, m->args);
}

static int offer_new(struct deputy *d, int fd, uint64_t flags)
{
	lent_count_anew(d->s, fd);
	if (flags & O_ACCMODE)
		return writes_offer_new(d, fd, flags);
	if (flags & (O_PATH | O_DIRECT | O_DIRECTORY))
		return 0;
	return reads_lend(d, (struct shepherd_file){.loan = loan_of(LOAN_READ, 0, fd)});
}

static int offer_used(struct deputy *d, bool writes, int64_t ret)
{
	const struct wire_call *m = &d->call.m;
	int r = writes ? writes_offer(d, (int)m->args[0]) : reads_offer_old(d, (int)m->args[0]);

	note_transfer(d->s, (int)m->args[0], (uint64_t)ret);
	return r;
}

static int offer_file(struct deputy *d, int64_t ret)
{
	const uint64_t *args = d->call.m.args;
	const struct sysc_transfer t = sysc_transfer_made(d->call.m.nr, args);
	struct sysc_question q;
	uint64_t flags;

	if ((t.reads || t.writes) && !t.flags)
		return offer_used(d, t.writes, ret);
	q = sysc_question(d->call.m.nr, args);
	if (q.asks == SYSC_ASKS_STAT && (q.flags & AT_EMPTY_PATH))
		reads_describe(d->s, q.fd);
	return sysc_opens(d->call.m.nr, args, &flags) ? offer_new(d, (int)ret, flags) : 0;
}

int files_offer(struct deputy *d, int64_t ret)
{
	struct shepherd *s = d->s;
	bool may_have_met_lease = (ret == -EAGAIN || ret == -ERESTARTSYS_) && sysc_has_path(d->call.m.nr);
	int r;

	/* The recall reaches the host before the reply, and the host makes the call again. */
	if (may_have_met_lease && loans_broken(s) < 0)
		return -ECANCELED;
	sharers_note_trip(d);
	r = changes_writes(&d->call.m) ? files_recall_ahead(s) : recall_emptied(d);
	if (r == 0 && (ret == -ENOSPC || sysc_stores(d->call.m.nr))) /* writing ahead counts on free space */
		r = loans_review(s);
	if (r == 0)
		r = loans_check_positions(s);
	if (r == 0)
		r = direct_offer(d, ret);
	if (r < 0 || shepherd_moves(s) || !loans_are_allowed(s))
		return r < 0 ? r : 0;
	r = ret < 0 || r > 0 ? 0 : offer_file(d, ret);
	return r < 0 || ret < 0 ? MIN(r, 0) : writes_tell_position(d);
}

/* The position belongs to what is open, not to the descriptor: ours for the same has it too. */
int lent_set_position(struct shepherd *s, int fd, uint64_t position)
{
	_cleanup_close_ int same = proc_copy_fd(s->pid, fd);

	if (same < 0)
		return same;
	undo_note_seek(s, fd);
	return lseek(same, (off_t)position, SEEK_SET) < 0 ? -errno : 0;
}

int files_returned(struct shepherd *s, struct loan *l, enum loan_how how, const struct loan_tags *t)
{
	struct shepherd_file *f = file_of(l);
	uint64_t position = t->value[LOAN_TAG_POSITION];
	bool leased = l->kind == LOAN_READ;
	int r = 0;

	if (how == LOAN_CLOSED) /* others hear of it by calls of the guest, which come behind */
		r = deferred_add(s, (struct owed_call){.nr = SYS_close, .fd = l->fd});
	else if (loan_has(t, LOAN_TAG_POSITION))
		r = lent_set_position(s, l->fd, position);
	if (leased && position > f->begun_at)
		lent_note_used(s, l->fd, position - f->begun_at);
	if (leased && l->state == LOAN_HELD && clock_mono_ns() > f->lent_ns + LONG_LOAN_NS) /* as when reading pauses */
		lent_count_anew(s, l->fd);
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

int files_synced(struct shepherd *s, struct loan *l, const struct wire_loan_sync *m)
{
	struct shepherd_file *f = file_of(l);

	if (m->what == LOAN_SYNC_CLOEXEC)
		return deferred_add(s, (struct owed_call){SYS_fcntl, l->fd, {F_SETFD, FD_CLOEXEC}});
	if (m->what != LOAN_SYNC_POSITION)
		return -EPROTO;
	return f->waiters.n ? reads_position_told(s, f, m->value) : writes_position_told(s, f, m->value);
}

void files_recalled(struct shepherd *s, struct loan *l)
{
	file_of(l)->recalled_ns = clock_mono_ns();
}

void files_release(struct shepherd *s, struct loan *l)
{
	lent_remove(s, file_of(l));
}

void files_forget(struct shepherd *s)
{
	reserves_forget(s);
	long_call_forget(s);
	free(s->loans->owed);
	free(s->loans->uses);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes that the host has answered. Each is made here, in its turn, by the guest's own open file.
 * Promise: the host may answer only what a reserve covers (reserve.c), so that a write cannot fail. What fails all the
 * same is a late error (late_errors.c). Must not: let it answer for a file with a limit or O_SYNC, or on a disk or
 * under a quota that is nearly full.
 *
 * The page cache that we fill counts against our control group, not the job's. On tmpfs, writes that were answered may
 * exceed the job's limit; later ones are trips until the process comes home.
 */
#include "lent.h"
#include "channel.h"
#include "home/checkpoint/undo/effects.h"
#include "home/shm/exclusive_shm.h"
#include "home/core/deputy.h"
#include "direct.h"
#include "late_errors.h"
#include "home/transport/link.h"
#include "deferred.h"
#include "home/signal/stop.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/quota.h"
#include "wire/direct.h"

#define ROOM_LOOK (8ULL << 20) /* bytes written between two looks, to all files together */

bool writes_have_space(int fd, uint64_t bytes)
{
	return direct_has_room(fd, bytes) && quota_left(fd) >= bytes + DIRECT_ROOM;
}

/* An ordinary file, which nothing keeps from growing. */
bool writes_cannot_fail(const struct shepherd *s, int fd, struct stat *st)
{
	struct rlimit limit;
	int flags = fcntl(fd, F_GETFL);

	return flags >= 0 && (flags & O_ACCMODE) != O_RDONLY && !(flags & (O_DIRECT | O_SYNC | O_DSYNC | O_PATH)) &&
	       fstat(fd, st) == 0 && S_ISREG(st->st_mode) && !(st->st_mode & (S_ISUID | S_ISGID)) &&
	       file_leases_tell_all(fd) && writes_have_space(fd, 0) &&
	       prlimit(s->pid, RLIMIT_FSIZE, nullptr, &limit) == 0 && limit.rlim_cur == RLIM_INFINITY &&
	       !exclusive_shm_has_file(s, st) && !(s->loans->group_is_full && file_is_in_memory(fd));
}

/* 1: it is lent. trial: the call has opened it. */
static int lend_written(struct deputy *d, int fd, bool trial)
{
	struct shepherd *s = d->s;
	_cleanup_close_ int own = !late_errors_have(s, fd) && lent_is_plain(s, fd) ? proc_copy_fd(s->pid, fd) : -1;
	struct shepherd_file like = {.loan = loan_of(LOAN_WRITE, 0, fd), .own = own}, *f;
	struct loan_tags tags = {0};
	struct stat st;

	if (own < 0 || !writes_cannot_fail(s, own, &st))
		return 0;
	like.in_memory = file_is_in_memory(own);
	like.reserve = reserve_take(s, own);
	f = like.reserve ? lent_add(s, like) : nullptr;
	if (!f) {
		reserve_release(s, like.reserve);
		return 0;
	}
	(void)take_fd(&own);
	loan_set(&tags, LOAN_TAG_CREDIT, s->loans->reserves.credit);
	if (trial) {
		loan_set(&tags, LOAN_TAG_TRIAL, 0);
		s->loans->described = (struct described){fd, f->own, st};
	}
	if (fd != STDOUT_FILENO && fd != STDERR_FILENO) { /* a program seldom reads those */
		lent_tag_inode(&tags, &st);
		loan_set(&tags, LOAN_TAG_POSITION,
			 (uint64_t)(fcntl(f->own, F_GETFL) & O_APPEND ? st.st_size : lseek(f->own, 0, SEEK_CUR)) &
			     INT64_MAX);
	}
	return loan_grant(d, &f->loan, &tags) < 0 ? -ENOMEM : 1;
}

/* A database that exists is mostly read, and O_TMPFILE is for direct.c. */
static bool opens_to_write(uint64_t flags)
{
	if (flags & (O_PATH | O_DIRECTORY))
		return false;
	return (flags & O_ACCMODE) == O_WRONLY ||
	       ((flags & O_ACCMODE) == O_RDWR && (flags & (O_EXCL | O_TRUNC | O_APPEND)));
}

int writes_offer_new(struct deputy *d, int fd, uint64_t flags)
{
	return opens_to_write(flags) && !direct_forbids_ahead(d->s) ? lend_written(d, fd, true) : 0;
}

int writes_offer_ahead(struct deputy *d, int fd)
{
	return lend_written(d, fd, false);
}

int writes_offer(struct deputy *d, int fd)
{
	struct shepherd *s = d->s;
	const struct shepherd_file *f = lent_by_fd(s, fd);
	mode_t type;
	int r;

	if (f && f->reserve)
		return reserves_note_trip(s);
	if (!lent_used_often(s, fd, &type))
		return 0;
	r = type == S_IFCHR ? devices_offer(d, fd) : 0;
	if (r != 0)
		return r < 0 ? r : 0;
	return type == S_IFREG && writes_offer_ahead(d, fd) < 0 ? -ENOMEM : 0;
}

/* A call that may share the descriptor, or change its flags, ends the loan. So one look is enough. */
static void look_at_sharers(struct shepherd *s, struct shepherd_file *f)
{
	enum sharers_answer others = SHARERS_SOME;

	if (!(fcntl(f->own, F_GETFL) & O_APPEND))
		others = direct_is_single(s, f->loan.fd) ? SHARERS_NONE
							 : sharers_find(s, (struct sharers_question){f->loan.fd});
	if (others != SHARERS_LATER)
		f->position = others == SHARERS_NONE ? POSITION_OWN : POSITION_SHARED;
}

int writes_tell_position(struct deputy *d)
{
	const struct wire_call *call = &d->call.m;
	const struct sysc_transfer t = sysc_transfer(call->nr);
	struct wire_loan_sync m = {.seq = call->seq, .what = LOAN_SYNC_POSITION};
	struct shepherd *s = d->s;
	struct shepherd_file *f;
	off_t at;

	if (!(call_is(call) == SYSC_IS_SEEK || ((t.reads || t.writes) && !t.at)))
		return 0;
	f = lent_by_fd(s, (int)call->args[0]);
	if (!f || f->loan.kind == LOAN_READ || f->own < 0 || f->recalled_ns)
		return 0;
	if (f->position == POSITION_UNKNOWN && !t.writes)
		look_at_sharers(s, f);
	at = f->position == POSITION_OWN ? lseek(f->own, 0, SEEK_CUR) : -1;
	m.loan = f->loan.id;
	m.value = (uint64_t)at;
	return at < 0 ? 0 : wire_loan_sync_encode(&m, link_out(s->link));
}

bool files_any_ahead(const struct shepherd *s)
{
	return loan_count(&s->loans->table, LOANS_OF(LOAN_WRITE) | LOANS_OF(LOAN_SCAN)) || channels_any_writing(s);
}

/* A file may stay lent for hours, and its disk may fill meanwhile. */
bool writes_must_end(struct shepherd *s, struct loan *l, enum loan_check check)
{
	struct stat st;

	return !writes_cannot_fail(s, file_of(l)->own, &st);
}

int files_recall_ahead(struct shepherd *s)
{
	int r = channels_recall_writing(s);

	return r < 0 ? r : loans_recall(s, LOANS_OF(LOAN_WRITE) | LOANS_OF(LOAN_SCAN));
}

/* Pages of tmpfs count against the control group of whoever makes them, for as long as the file lives. So the deputy
 * makes those that we are about to write. While it moves, or if it fails, they count against ours. */
int writes_make_pages(struct shepherd *s, int fd, uint64_t at, uint64_t bytes)
{
	int64_t v = 0;
	int r;
	struct deputy *d = deputy_borrow(s, &r);

	if (d)
		r = tracee_syscall(&d->t, &v, SYS_fallocate, (uint64_t)fd, FALLOC_FL_KEEP_SIZE, at, bytes, 0, 0);
	if (r >= 0 && d)
		r = deputy_give_back(d);
	s->loans->group_is_full |= v == -ENOMEM;
	return r < 0 ? r : v == -ENOMEM;
}

static int make_pages(struct shepherd *s, const struct shepherd_file *f, const struct wire_file_write *m)
{
	bool appends = fcntl(f->own, F_GETFL) & O_APPEND;
	struct stat st;
	uint64_t at;

	if (s->state != SHEPHERD_RUNS || fstat(f->own, &st) < 0)
		return 0;
	at = appends ? (uint64_t)st.st_size : m->placed ? m->at : (uint64_t)lseek(f->own, 0, SEEK_CUR);
	if (at == (uint64_t)st.st_size && at % IMAGE_PAGE && at % IMAGE_PAGE + m->content.len <= IMAGE_PAGE)
		return 0;
	return writes_make_pages(s, f->loan.fd, at, m->content.len);
}

/* Writes all of it, or returns an error. Others may take what the reserve frees, so it frees little at first. */
static int write_all(const struct shepherd_file *f, const struct wire_file_write *m)
{
	uint64_t step = m->content.len + FILE_JUMP_COST;
	int fd = f->own;

	for (uint32_t done = 0; done < m->content.len;) {
		const uint8_t *p = m->content.data + done;
		size_t n = m->content.len - done;
		ssize_t wrote = m->placed ? pwrite(fd, p, n, (off_t)(m->at + done)) : write(fd, p, n);
		int error = wrote < 0 ? errno : ENOSPC;

		if (wrote > 0) {
			done += (uint32_t)wrote;
			continue;
		}
		if ((error != ENOSPC && error != EDQUOT) || !reserve_spend(f->reserve, step))
			return -error;
		step *= 2;
	}
	return 0;
}

/* What the host has answered since is dropped, and the guest hears of the error at its next such call. */
static int take_back(struct shepherd *s, struct shepherd_file *f, int error)
{
	int r;

	if (error) {
		(void)close(take_fd(&f->own));
		late_errors_note(s, f->loan.fd, error);
	}
	if (f->recalled_ns)
		return 0;
	r = loan_recall(s, &f->loan);
	return r < 0 ? r : shepherd_send(s);
}

/* Who hears from the guest by a write is to find closed what it has closed. If more has come, that is most likely a
 * call, with which the deputy does it anyway, and at less cost. */
int writes_close_first(struct shepherd *s)
{
	if (s->state == SHEPHERD_ENDS)
		return 0;
	s->loans->owed_is_due = s->loans->owed_n && link_pending(s->link);
	return s->loans->owed_is_due ? 0 : deferred_make_soon(s);
}

int file_written(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_file_write m;
	struct shepherd_file *f;
	int r = writes_close_first(s);
	uint64_t reserved;
	int64_t at;

	if (r < 0)
		return r;
	f = wire_file_write_decode(&m, body, n) < 0 ? nullptr : lent_by_id(s, m.file);
	if (!f || f->loan.kind != LOAN_WRITE)
		return -EPROTO;
	s->bytes_in += m.content.len;
	if (f->own < 0) /* an earlier one has failed, and the host does not know yet */
		return 0;
	at = m.placed ? (int64_t)m.at : AT_POSITION;
	r = f->in_memory ? make_pages(s, f, &m) : 0;
	if (r > 0) /* what the host has answered must be written; further writes are the deputy's, and fail */
		r = take_back(s, f, 0);
	if (r < 0)
		return r;
	effects_before_write(s, f->loan.fd, at);
	reserved = f->reserve->bytes;
	r = write_all(f, &m);
	if (r == 0)
		effects_after_write(s, f->loan.fd, at, m.content.len);
	f->bytes += m.content.len + (m.placed ? DIRECT_JUMP : 0);
	lent_note_used(s, f->loan.fd, m.content.len);
	if (r < 0)
		return take_back(s, f, r);
	if (f->reserve->bytes < reserved) { /* The recalls must reach the host before any new credit. */
		r = loans_recall(s, LOANS_OF(LOAN_WRITE));
		return r < 0 ? r : shepherd_send(s);
	}
	if (f->bytes >= ROOM_LOOK / s->loans->table.n) {
		f->bytes = 0;
		r = writes_have_space(f->own, 0) ? 0 : take_back(s, f, 0);
	}
	return r < 0 ? r : reserves_note_arrival(s, f, m.cost);
}

int writes_position_told(struct shepherd *s, struct shepherd_file *f, uint64_t position)
{
	if (f->loan.kind == LOAN_READ)
		return -EPROTO;
	f->bytes += DIRECT_JUMP;
	undo_note_seek(s, f->loan.fd);
	return f->own < 0 || lseek(f->own, (off_t)position, SEEK_SET) >= 0 ? 0 : take_back(s, f, -errno);
}

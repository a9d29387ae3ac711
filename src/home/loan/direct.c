/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Direct files: the host opens the file that the deputy has open, and the guest uses it there (wire/direct.h). Of a
 * temporary file, which nobody else can reach, the host gets the content.
 * Promise: only an open file is offered whose position no other process has. A process that is killed has not ended
 * for anybody, nor lost its locks, while its guest may still write. Must not: let a write be ahead (write.c)
 * while the guest has a file by which it could be seen to overtake that write.
 *
 * So the two take turns: whichever has cost TURN trips gets the other's files back.
 *
 * On a loose file system the host is another client. Home flushes the file before it offers it, and asks the server
 * anew when it has it back; it offers none that the process has locked, mapped or opened twice.
 */
#include "direct_table.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/deputy.h"
#include "lent.h"
#include "late_errors.h"
#include "deferred.h"
#include "home/transport/link.h"
#include "home/core/idmap.h"
#include "temporary.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/quota.h"
#include "base/sock.h"

#define FIRST 2 /* calls by which it is looked what a descriptor stands for: one before file.c does */
#define SELDOM 65536
#define TURN 64
#define SMALL (64 << 10) /* a file that is only read, and no larger, is not worth opening twice */
#define TEMPORARY_SMALL (4U << 20) /* so much of a temporary file is sent at once */
#define TRIP_BYTES (32U << 10) /* and so much more for each call that it has cost, in whose time that travels */
#define WORTH_NS (2 * NSEC_PER_MSEC) /* a file that was away so long is offered again at once */

static struct direct_file *next_file(const struct shepherd *s, size_t *cursor)
{
	return (struct direct_file *)loan_next(&s->loans->table, LOANS_DIRECT, cursor);
}

static void remove_file(struct shepherd *s, struct direct_file *f)
{
	(void)close(f->own);
	temporary_release(&f->back);
	loan_remove(&s->loans->table, &f->loan);
	free(f);
}

struct direct *direct_new(void)
{
	struct direct *all = calloc(1, sizeof(*all));

	if (!all)
		return nullptr;
	all->fuse_as_nfs = fault_point(FAULT_SHEP_FUSE) < 0;
	all->unwatched = fault_point(FAULT_SHEP_UNWATCHED) < 0;
	return all;
}

/* The lease of a temporary file is not given up, because in a child's shepherd it is still the parent's. */
void direct_release(struct shepherd *s, struct loan *l)
{
	remove_file(s, (struct direct_file *)l);
}

void direct_forget(struct shepherd *s)
{
	struct direct *all = s->loans->direct;

	all->passed = 0;
	all->wants_turn = false;
	memset(all->hosts, 0, sizeof(all->hosts));
	memset(all->numbers, 0, sizeof(all->numbers));
	temporary_forget(s);
}

struct direct_host *direct_find_host(const struct shepherd *s, const struct link *link)
{
	for (size_t i = 0; link && i < ARRAY_SIZE(s->loans->direct->hosts); i++) {
		if (s->loans->direct->hosts[i].link == link)
			return &s->loans->direct->hosts[i];
	}
	return nullptr;
}

void loans_hello(struct shepherd *s, const struct link *link, const char *boot)
{
	struct direct_host *hosts = s->loans->direct->hosts, *next = &hosts[direct_find_host(s, s->link) == hosts];
	struct direct_host *earlier = direct_find_host(s, link); /* a link that lay at the same address */
	char ours[DIRECT_BOOT + 1];

	if (earlier)
		earlier->link = nullptr;
	*next = (struct direct_host){.link = boot ? link : nullptr,
				     .same_kernel = boot && direct_boot(ours) == 0 && !memcmp(boot, ours, DIRECT_BOOT)};
}

static struct direct_disk *disk_of(struct direct_host *host, const struct direct_file *f)
{
	return f->kind == DIRECT_TEMPORARY ? &host->temporary : &host->disks[f->st.st_dev % ARRAY_SIZE(host->disks)];
}

bool direct_has_number(const struct shepherd *s, int fd)
{
	return loan_by_fd(&s->loans->table, LOANS_DIRECT, fd);
}

static bool is_written(const struct direct_file *f)
{
	return f->kind != DIRECT_TEMPORARY && (f->flags & O_ACCMODE) != O_RDONLY;
}

bool loans_hold_end(const struct shepherd *s)
{
	const struct direct_file *f;

	for (size_t i = 0; (f = next_file(s, &i));) {
		if (is_written(f))
			return true;
	}
	return false;
}

/* Nobody sees a temporary file, and a read of a loose one may miss the writes of other nodes anyway. */
static bool may_overtake(const struct direct_file *f)
{
	return f->kind == DIRECT_LOOSE ? is_written(f) : f->kind != DIRECT_TEMPORARY;
}

static bool any_may_overtake(const struct shepherd *s)
{
	const struct direct_file *f;

	for (size_t i = 0; (f = next_file(s, &i));) {
		if (may_overtake(f))
			return true;
	}
	return false;
}

bool direct_forbids_ahead(const struct shepherd *s)
{
	return any_may_overtake(s) || s->loans->direct->wants_turn;
}

/* ---- offering -------------------------------------------------------------------------------------------------- */

/* 1: it is on its way, and f->own is the loan's. */
static int send_offer(struct deputy *d, struct direct_file *f, struct loan_tags *t)
{
	struct direct_file *lent = malloc(sizeof(*lent));
	int r;

	f->loan.kind = f->kind == DIRECT_TEMPORARY ? LOAN_TEMPORARY : LOAN_DIRECT;
	f->since_ns = clock_mono_ns();
	if (lent)
		*lent = *f;
	if (!lent || !loan_enter(d->s, &lent->loan)) {
		free(lent);
		return 0;
	}
	f->own = -1;
	if ((f->flags & O_ACCMODE) != O_RDONLY || f->kind == DIRECT_TEMPORARY)
		undo_note_effect(d->s, EFFECT_DIRECT, nullptr);
	loan_set(t, LOAN_TAG_SHARING, f->kind);
	loan_set(t, LOAN_TAG_UID, getuid());
	loan_set(t, LOAN_TAG_FLAGS, (uint32_t)f->flags);
	loan_set_data(t, LOAN_TAG_STAT, &f->st, sizeof(f->st));
	r = loan_grant(d, &lent->loan, t);
	return r < 0 ? r : 1;
}

/* The lease is only granted if the file is not open in another way, and tells when somebody opens it by /proc. Its
 * signal would follow an F_SETOWN or F_SETSIG of the process. */
static int offer_temporary(struct deputy *d, struct direct_file *f, struct loan_tags *t, unsigned trips)
{
	uint64_t size = (uint64_t)f->st.st_size;
	int own = f->own, r;

	if (size > DIRECT_TEMPORARY_MOST / 2 || size > TEMPORARY_SMALL + (uint64_t)trips * TRIP_BYTES ||
	    !direct_has_room(own, DIRECT_TEMPORARY_MOST) || quota_applies(own) || direct_is_encrypted(d->s, own) ||
	    fcntl(own, F_GETOWN) || fcntl(own, F_GETSIG) || fcntl(own, F_SETLEASE, F_WRLCK) < 0)
		return 0;
	r = send_offer(d, f, t);
	if (r == 0)
		(void)fcntl(own, F_SETLEASE, F_UNLCK);
	if (r <= 0)
		return r;
	r = temporary_send(d->s, d->s->loans->last, own, size);
	return r < 0 ? r : 1;
}

/* An fsync() on the host knows nothing of this kernel's cache. */
static bool flush_for_host(const struct direct_file *f)
{
	bool written = (f->flags & O_ACCMODE) != O_RDONLY && f->st.st_size;

	return !(f->kind == DIRECT_LOOSE || (f->kind == DIRECT_COHERENT && written)) || fsync(f->own) == 0;
}

static int offer_named(struct deputy *d, struct direct_file *f, struct loan_tags *t)
{
	struct shepherd *s = d->s;
	struct direct_id id;
	char path[PATH_MAX];

	if (!direct_read_path(f, path) || (f->kind == DIRECT_LOOSE && !direct_is_named_loose(s->loans->direct, path)) ||
	    !flush_for_host(f) || direct_id_read(&id, f->own, s->pid) < 0)
		return 0;
	loan_set_data(t, LOAN_TAG_IDENTITY, &id, sizeof(id));
	loan_set_data(t, LOAN_TAG_PATH, path, strlen(path));
	/* NOLINTNEXTLINE(clang-analyzer-core.StackAddressEscape): the caller is done with the offer */
	return send_offer(d, f, t);
}

bool direct_is_single(const struct shepherd *s, int fd)
{
	return (unsigned)fd < SYSC_DIRECT_FDS && s->loans->direct->numbers[fd].has == NUMBER_SINGLE;
}

bool direct_is_own(const struct shepherd *s, int fd)
{
	return (unsigned)fd < SYSC_DIRECT_FDS && s->loans->direct->numbers[fd].has != NUMBER_OLD;
}

bool loans_need_stop(const struct shepherd *s)
{
	return s->spares;
}

/* The descriptor is looked at again at its next call. */
static void look_again(struct direct *all, int fd, unsigned trips)
{
	all->numbers[fd].enough = trips ? trips : 1;
	all->numbers[fd].uses = all->numbers[fd].enough - 1;
}

/* trips: that the descriptor has cost; 0: it has just been opened. */
static int offer_file(struct deputy *d, int fd, struct direct_file *f, unsigned trips)
{
	struct loan_tags tags = {0};
	uint64_t position;
	struct shepherd *s = d->s;
	unsigned *skip;
	int r;

	if (s->late_errors) /* only a call at home can report one */
		return 0;
	if (loan_count(&s->loans->table, LOANS_DIRECT) == DIRECT_FILES || !direct_look_at(s, fd, f) ||
	    !idmap_map(s, &f->st.st_uid, &f->st.st_gid))
		return 0;
	if (f->kind == DIRECT_TEMPORARY
		? !trips
		: (f->flags & O_ACCMODE) == O_RDONLY && f->st.st_size <= SMALL && trips <= FIRST)
		return 0;
	skip = &disk_of(direct_find_host(s, s->link), f)->skip;
	if (*skip) {
		--*skip;
		return 0;
	}
	if (f->kind == DIRECT_TEMPORARY ? files_is_lent(s, fd) : may_overtake(f) && files_any_ahead(s)) {
		if (trips < TURN)
			return 0;
		s->loans->direct->wants_turn = true;
		look_again(s->loans->direct, fd, trips);
		r = files_recall_ahead(s);
		return r < 0 ? r : 1;
	}
	if (!direct_is_free(s, fd, f) || !direct_read_position(s, f, &position))
		return 0;
	loan_set(&tags, LOAN_TAG_POSITION, position);
	return f->kind == DIRECT_TEMPORARY ? offer_temporary(d, f, &tags, trips) : offer_named(d, f, &tags);
}

static int try_offer(struct deputy *d, int fd, unsigned trips)
{
	struct direct_file f = {.loan.copy = -1, .own = -1};
	int r;

	if (trips >= TURN)
		d->s->loans->direct->wants_turn = false;
	r = offer_file(d, fd, &f, trips);
	if (f.own >= 0)
		(void)close(f.own);
	return r;
}

static int note_use(struct deputy *d, int fd, bool writes)
{
	struct direct *all = d->s->loans->direct;
	struct direct_number *of = &all->numbers[fd];
	unsigned trips = of->enough ? of->enough : FIRST;
	struct direct_file *f;
	int r = 0;

	if (direct_has_number(d->s, fd))
		return 1;
	if (++of->uses >= trips) {
		of->uses = 0;
		of->enough = trips < SELDOM ? 2 * trips : SELDOM;
		r = try_offer(d, fd, trips);
	}
	if (r != 0 || !writes || !direct_forbids_ahead(d->s))
		return r;
	if (++all->passed < TURN)
		return 1;
	all->passed = 0;
	all->wants_turn = false;
	for (size_t i = 0; r == 0 && (f = next_file(d->s, &i));)
		r = may_overtake(f) ? loan_recall(d->s, &f->loan) : 0;
	return r < 0 ? r : 1;
}

static void note_shared(struct direct *all)
{
	for (size_t i = 0; i < ARRAY_SIZE(all->numbers); i++)
		all->numbers[i].has = NUMBER_OLD;
}

void loans_before_call(struct deputy *d)
{
	const struct wire_call *m = &d->call.m;

	if (call_is(m) == SYSC_IS_CLOSE_RANGE || sysc_leaves(m->nr, m->args, INT_MIN) != SYSC_LEAVES_NOTHING)
		return;
	d->s->loans->direct->spread_ns = clock_mono_ns();
	note_shared(d->s->loans->direct);
}

static void note_double(struct direct *all, uint64_t from, int64_t to)
{
	bool known = (uint32_t)from < SYSC_DIRECT_FDS && all->numbers[(uint32_t)from].has != NUMBER_OLD;

	if (known)
		all->numbers[(uint32_t)from].has = NUMBER_DOUBLED;
	if (to < SYSC_DIRECT_FDS)
		all->numbers[to] = (struct direct_number){.has = known ? NUMBER_DOUBLED : NUMBER_OLD};
}

int direct_offer(struct deputy *d, int64_t ret)
{
	const struct wire_call *m = &d->call.m;
	struct shepherd *s = d->s;
	struct direct *all = s->loans->direct;
	bool able = all->allowed && !s->shares && !shepherd_moves(s) && direct_find_host(s, s->link);
	const struct sysc_transfer t = sysc_transfer_made(m->nr, m->args);

	if (ret < 0)
		return 0;
	if ((t.reads || t.writes) && !t.flags) {
		if (able && (uint32_t)m->args[0] < SYSC_DIRECT_FDS)
			return note_use(d, (int)m->args[0], t.writes);
		return direct_has_number(s, (int)m->args[0]) || (t.writes && any_may_overtake(s));
	}
	switch (call_is(m)) {
	case SYSC_IS_OPEN:
		if (ret >= SYSC_DIRECT_FDS)
			return 0;
		all->numbers[ret] = (struct direct_number){.has = d->call.started_ns > all->spread_ns ? NUMBER_SINGLE
												      : NUMBER_OLD};
		return able ? try_offer(d, (int)ret, 0) : 0;
	case SYSC_IS_DUP:
	case SYSC_IS_REPLACE:
		note_double(all, m->args[0], ret);
		return 0;
	case SYSC_IS_TAKE_DESCRIPTORS:
		note_shared(all);
		return 0;
	default:
		return 0;
	}
}

/* ---- getting them back ----------------------------------------------------------------------------------------- */

int loans_allow_direct(struct shepherd *s, bool allowed, struct wire_bytes loose)
{
	struct direct *all = s->loans->direct;
	bool same = all->allowed == allowed && wire_str_equal(loose, all->loose);
	int r;

	all->allowed = allowed;
	(void)!wire_str_copy(all->loose, sizeof(all->loose), loose);
	if (same || !loan_count(&s->loans->table, LOANS_DIRECT))
		return 0;
	r = loans_recall(s, LOANS_DIRECT);
	return r < 0 ? r : shepherd_send(s);
}

bool direct_temporary_must_end(struct shepherd *s, struct loan *l, enum loan_check check)
{
	return fcntl(((struct direct_file *)l)->own, F_GETLEASE) != F_WRLCK;
}

int direct_content(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_direct_content m;
	struct direct_file *f;
	int r = wire_direct_content_decode(&m, body, n);

	f = r < 0 ? nullptr : (struct direct_file *)loan_by_id(&s->loans->table, LOANS_OF(LOAN_TEMPORARY), m.file);
	if (!f || m.at > INT64_MAX - DIRECT_PIECE)
		return -EPROTO;
	s->bytes_in += m.content.len;
	return temporary_put(s, f->own, &f->back, m.content, m.at);
}

/* A client that finds a file changed drops its pages, but that of NFS does not while the file is open for writing:
 * nfs_update_inode() in fs/nfs/inode.c. It would give their old bytes, and write them back with the next new one. */
static void forget_cached(const struct shepherd *s, const struct direct_file *f)
{
	struct direct_id id;

	if (f->kind != DIRECT_LOOSE)
		return;
	(void)!direct_id_read(&id, f->own, s->pid);
	if (is_written(f))
		(void)posix_fadvise(f->own, 0, 0, POSIX_FADV_DONTNEED);
}

static int take_back_used(struct shepherd *s, struct direct_file *f, const struct loan_tags *t)
{
	uint64_t position = t->value[LOAN_TAG_POSITION];
	bool recalled = f->loan.state == LOAN_RECALLED;
	struct stat st;
	int r = 0;

	undo_note_seek(s, f->loan.fds[0]);
	if (f->kind == DIRECT_TEMPORARY) {
		if (t->data[LOAN_TAG_STAT].len != sizeof(st))
			return -EPROTO;
		memcpy(&st, t->data[LOAN_TAG_STAT].data, sizeof(st));
		r = temporary_finish(s, f->own, &f->back, &st, position);
		if (r == 0)
			r = temporary_replace_soon(s, &f->back, f->loan.fds, f->loan.fds_n);
		if (r < 0)
			return r;
	} else if (lseek(f->own, (off_t)position, SEEK_SET) < 0) {
		r = -errno;
	}
	forget_cached(s, f);
	if (t->value[LOAN_TAG_ERROR])
		late_errors_note(s, f->loan.fds[0], wire_errno((int64_t)t->value[LOAN_TAG_ERROR]));
	for (size_t i = 0; f->kind != DIRECT_TEMPORARY && i < f->loan.fds_n; i++) {
		struct direct_number *of = &s->loans->direct->numbers[f->loan.fds[i]];

		if (recalled || clock_mono_ns() - f->since_ns >= WORTH_NS)
			*of = (struct direct_number){.has = of->has, .enough = recalled ? TURN : FIRST};
	}
	return r;
}

/* A file system that the host does not have is offered less and less often. */
static void note_answer(struct shepherd *s, const struct direct_file *f, enum loan_how how)
{
	struct direct_host *host = direct_find_host(s, s->link);
	struct direct_disk *disk;

	if (!host || how == LOAN_NOT_NOW)
		return;
	if (how == LOAN_NEVER)
		host->link = nullptr;
	disk = disk_of(host, f);
	disk->refused = how != LOAN_NOT_THERE ? 0 : disk->refused + (disk->refused < 20);
	disk->skip = (1U << disk->refused) / 16;
}

int direct_returned(struct shepherd *s, struct loan *l, enum loan_how how, const struct loan_tags *t)
{
	struct direct_file *f = (struct direct_file *)l;
	int r = 0;

	note_answer(s, f, how);
	if (how == LOAN_USED)
		r = take_back_used(s, f, t);
	if (fate_is_pending(s))
		return -ECANCELED;
	if (how == LOAN_CLOSED)
		r = deferred_add(s, (struct owed_call){.nr = SYS_close, .fd = l->fd});
	if (f->kind == DIRECT_TEMPORARY)
		(void)fcntl(f->own, F_SETLEASE, F_UNLCK);
	remove_file(s, f);
	return r;
}

void loans_await_end(struct shepherd *s)
{
	uint64_t deadline = clock_mono_ns() + FILE_SILENT_NS;
	int fd = link_fd(s->link);
	struct direct_file *f;
	ssize_t n = 1;

	while (n != 0 && sock_wait(fd, POLLIN, deadline) > 0) {
		n = recv(fd, s->page_buffer, sizeof(s->page_buffer), MSG_DONTWAIT);
		if (n < 0 && errno != EAGAIN && errno != EINTR)
			break;
	}
	for (size_t i = 0; (f = next_file(s, &i));)
		forget_cached(s, f);
}

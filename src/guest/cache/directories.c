/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Who walks a tree makes a dozen calls for each directory that concern nothing but its descriptor: fts(3) copies and
 * closes it at every step. They are answered here, and the deputy does what is left of them before its next call.
 * Promise: a copy gets the number that home would give it. Must not: answer for a descriptor that was open before the
 * guest came, or that any other call has had in hand.
 *
 * The lowest free number is known from home's own answers: all below a new descriptor are taken, and one that was
 * closed is free, unless it may lie beyond RLIMIT_NOFILE. Any call that might make or close others ends that knowledge.
 */
#include "directories.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>

#define DESCRIPTORS 256
#define NUMBERS 64 /* of so many it may be known whether they are free */
#define DIRECTORIES 48
#define ENTRIES_MOST (4U << 20)

/* An open directory. Its listing outlives it, as fts(3) closes those far above and opens them again by "..". */
struct directory {
	unsigned descriptors;
	struct directory *above; /* by which it was opened; only a hint */
	struct listing listing;
	bool own; /* its calls are answered here; flags: F_GETFL */
	uint32_t flags;
	bool ended; /* the guest has read all of it, by home's last word */
};

struct directories {
	struct directory v[DIRECTORIES];
	struct directory *of[DESCRIPTORS];
	bool cloexec[DESCRIPTORS];
	unsigned end; /* above all descriptors that `of` has had */
	uint64_t taken, free; /* numbers that are known to be */
	uint64_t free_before; /* the call that is at home, which takes one number at most */
	int64_t allowed; /* so many numbers lie below the limit at least */
	struct wire_names_deed deeds[NAMES_DEEDS_MOST];
	uint32_t deeds_n;
	struct directory *ahead; /* home has read all of it, the guest nothing; a deed is kept free for that */
	bool reads;
};

struct directories *directories_new(void)
{
	return calloc(1, sizeof(struct directories));
}

static struct directory *directory_of(const struct directories *t, int64_t fd)
{
	return fd >= 0 && fd < DESCRIPTORS ? t->of[fd] : NULL;
}

static int descriptor_of(const struct directories *t, const struct directory *d)
{
	for (unsigned fd = 0; d && d->descriptors && fd < t->end; fd++) {
		if (t->of[fd] == d)
			return (int)fd;
	}
	return -1;
}

static uint64_t number_bit(int64_t fd)
{
	return fd >= 0 && fd < NUMBERS ? 1ULL << fd : 0;
}

bool directories_is_allowed(const struct directories *t, int fd)
{
	return fd < t->allowed;
}

static void drop_descriptor(struct directories *t, int fd)
{
	struct directory *d = take_ptr(t->of[fd]);

	if (d && !--d->descriptors && t->ahead == d) {
		t->ahead = NULL;
		t->reads = false;
	}
}

static void add_descriptor(struct directories *t, int fd, struct directory *d, bool cloexec)
{
	drop_descriptor(t, fd);
	t->of[fd] = d;
	t->cloexec[fd] = cloexec;
	d->descriptors++;
	if ((unsigned)fd >= t->end)
		t->end = (unsigned)fd + 1;
}

static void add_deed(struct directories *t, enum names_deed what, int fd, int to)
{
	t->deeds[t->deeds_n++] = (struct wire_names_deed){(uint8_t)what, (uint32_t)fd, (uint32_t)to};
}

static void rewind_ahead(struct directories *t)
{
	struct directory *d = take_ptr(t->ahead);

	if (!d)
		return;
	add_deed(t, NAMES_REWIND, descriptor_of(t, d), 0);
	listing_clear(&d->listing);
	t->reads = false;
}

void directories_expire(struct directories *t)
{
	rewind_ahead(t);
	for (size_t i = 0; i < DIRECTORIES; i++)
		t->v[i].ended = false;
}

int directories_tell(struct directories *t, bool now, struct buf *out)
{
	struct wire_names_done m = {.now = now, .deeds = {.items = t->deeds, .count = t->deeds_n}};

	t->deeds_n = 0;
	return m.deeds.count ? wire_names_done_encode(&m, out) : 0;
}

/* ---- calls ----------------------------------------------------------------------------------------------------- */

/* A copy that is closed again before it was used for anything need never be made. */
static void close_descriptor(struct directories *t, int fd)
{
	uint32_t i = t->deeds_n;

	drop_descriptor(t, fd);
	t->taken &= ~number_bit(fd);
	t->free |= directories_is_allowed(t, fd) ? number_bit(fd) : 0;
	while (i-- > 0 && t->deeds[i].fd != (uint32_t)fd) {
		if ((t->deeds[i].what != NAMES_DUP && t->deeds[i].what != NAMES_DUP_CLOEXEC) ||
		    t->deeds[i].to != (uint32_t)fd)
			continue;
		memmove(&t->deeds[i], &t->deeds[i + 1], (--t->deeds_n - i) * sizeof(t->deeds[0]));
		return;
	}
	add_deed(t, NAMES_CLOSE, fd, 0);
}

/* The lowest number that the call may give to a copy of its descriptor; -1: it makes none. */
static int64_t copies_from(unsigned nr, const uint64_t args[6], bool *ret_cloexec)
{
	*ret_cloexec = nr == SYS_fcntl && (uint32_t)args[1] == F_DUPFD_CLOEXEC;
	if (nr == SYS_dup)
		return 0;
	return *ret_cloexec || (nr == SYS_fcntl && (uint32_t)args[1] == F_DUPFD) ? (int64_t)(uint32_t)args[2] : -1;
}

static bool copy_descriptor(struct directories *t, int fd, int64_t least, bool cloexec, int64_t *ret)
{
	for (*ret = least; t->taken & number_bit(*ret);)
		++*ret;
	if (!(t->free & number_bit(*ret)))
		return false;
	t->free &= ~number_bit(*ret);
	t->taken |= number_bit(*ret);
	add_descriptor(t, (int)*ret, t->of[fd], cloexec);
	add_deed(t, cloexec ? NAMES_DUP_CLOEXEC : NAMES_DUP, fd, (int)*ret);
	return true;
}

static bool serve_call(struct directories *t, unsigned nr, const uint64_t args[6], bool alone, int64_t *ret)
{
	int fd = (int)args[0];
	const struct directory *d = directory_of(t, fd);
	bool cloexec;
	int64_t least = copies_from(nr, args, &cloexec);

	*ret = 0;
	if (!d || !d->own || t->deeds_n + 1 >= NAMES_DEEDS_MOST)
		return false;
	if (least >= 0)
		return alone && copy_descriptor(t, fd, least, cloexec, ret);
	if (nr == SYS_close) {
		close_descriptor(t, fd);
		return true;
	}
	switch (nr == SYS_fcntl ? (uint32_t)args[1] : UINT32_MAX) {
	case F_GETFD:
		*ret = t->cloexec[fd] ? FD_CLOEXEC : 0;
		return true;
	case F_SETFD:
		return t->cloexec[fd] == !!(args[2] & FD_CLOEXEC);
	case F_GETFL:
		*ret = d->flags;
		return true;
	default:
		return false;
	}
}

void directories_opening(struct directories *t)
{
	t->free_before = t->free;
	t->free = 0;
}

void directories_missed(struct directories *t)
{
	t->taken = 0;
}

bool directories_call(struct directories *t, unsigned nr, const uint64_t args[6], bool alone, int64_t *ret)
{
	bool cloexec;

	if (serve_call(t, nr, args, alone, ret))
		return true;
	if (alone && copies_from(nr, args, &cloexec) >= 0) {
		directories_opening(t);
		return false;
	}
	if (nr == SYS_close)
		t->taken &= ~number_bit((int)args[0]);
	else if (!sysc_counted(nr) && nr != SYS_lseek)
		t->taken = t->free = 0;
	for (unsigned fd = 0; fd < t->end; fd++) {
		struct directory *d = t->of[fd];
		enum sysc_leaves leaves = d ? sysc_leaves(nr, args, (int)fd) : SYSC_LEAVES_ALL;

		if (leaves == SYSC_LEAVES_ALL && (!d || (unsigned)args[0] != fd))
			continue;
		if (t->ahead == d)
			rewind_ahead(t);
		d->own = d->ended = false;
		if (leaves == SYSC_LEAVES_NOTHING)
			drop_descriptor(t, (int)fd);
	}
	return false;
}

const struct buf *directories_entries(struct directories *t, const struct sysc_question *q)
{
	static const struct buf none;
	const struct directory *d = directory_of(t, q->fd);

	if (d && t->ahead == d)
		return d->listing.entries.len <= q->size ? &d->listing.entries : NULL;
	return d && d->ended ? &none : NULL;
}

void directories_read(struct directories *t, int fd)
{
	if (t->ahead == t->of[fd])
		t->ahead = NULL;
	t->of[fd]->ended = true;
}

bool directories_are_read(const struct directories *t)
{
	return t->reads;
}

/* ---- home's answers -------------------------------------------------------------------------------------------- */

/* Home has given the lowest free number from `least` on. */
static void note_number(struct directories *t, int64_t least, int64_t ret, bool alone)
{
	t->free = alone ? t->free_before & ~number_bit(ret) : 0;
	t->free_before = 0;
	if (alone && ret >= t->allowed)
		t->allowed = ret + 1;
	for (int64_t fd = least; fd <= ret && fd < NUMBERS; fd++)
		t->taken |= number_bit(fd);
	if (!alone)
		t->taken = 0;
}

/* One that is closed, and not on the way to `below`. NULL: there is none. */
static struct directory *unused_directory(struct directories *t, const struct directory *below)
{
	uint64_t way = 0;

	for (const struct directory *d = below; d && !(way >> (d - t->v) & 1); d = d->above)
		way |= 1ULL << (d - t->v);
	for (size_t i = 0; i < DIRECTORIES; i++) {
		if (t->v[i].descriptors || (way >> i & 1))
			continue;
		listing_clear(&t->v[i].listing);
		t->v[i] = (struct directory){0};
		return &t->v[i];
	}
	return NULL;
}

void directories_opened(struct directories *t, const struct sysc_question *q, bool up, int64_t ret,
			struct directory_news *news, bool alone)
{
	struct directory *from = directory_of(t, q->fd), *d = NULL;

	note_number(t, 0, ret, alone);
	if (ret < 0 || !news->opened)
		return;
	if (up && from && from->above && !from->above->descriptors)
		d = from->above;
	else if (ret < DESCRIPTORS && (d = unused_directory(t, from)))
		d->above = up ? NULL : from;
	if (!d || ret >= DESCRIPTORS) {
		if (news->entries.len)
			add_deed(t, NAMES_REWIND, (int)ret, 0);
		return;
	}
	add_descriptor(t, (int)ret, d, q->flags & O_CLOEXEC);
	d->own = true;
	d->flags = news->flags;
	if (!news->entries.len)
		return;
	listing_clear(&d->listing);
	d->listing.entries = news->entries;
	buf_init(&news->entries, 0);
	t->ahead = d;
}

void directories_listed(struct directories *t, int fd, const uint8_t *entries, size_t n, bool ended)
{
	struct directory *d = directory_of(t, fd);

	t->reads = true;
	if (!d && n && fd < DESCRIPTORS && (d = unused_directory(t, NULL)))
		add_descriptor(t, fd, d, false);
	if (!d)
		return;
	d->ended = ended;
	if (d->listing.entries.len + n > ENTRIES_MOST)
		listing_clear(&d->listing);
	(void)!buf_append(&d->listing.entries, entries, n); /* only hints are lost */
}

void directories_replied(struct directories *t, unsigned nr, const uint64_t args[6], int64_t ret, bool alone)
{
	struct directory *d = directory_of(t, (int)args[0]);
	bool cloexec;
	int64_t least = copies_from(nr, args, &cloexec);

	if (nr == SYS_close && ret == 0 && alone && directories_is_allowed(t, (int)args[0]))
		t->free |= number_bit((int)args[0]);
	if (sysc_sets_limit(nr, args))
		t->allowed = 0;
	if (nr == SYS_read || nr == SYS_readv || nr == SYS_preadv2) /* each event of fanotify(7) brings a descriptor */
		t->free = 0;
	if (least < 0)
		return;
	note_number(t, least, ret, alone);
	if (d && ret >= DESCRIPTORS)
		d->own = false;
	else if (d && ret >= 0 && alone)
		add_descriptor(t, (int)ret, d, cloexec);
}

/* ---- for guessing ---------------------------------------------------------------------------------------------- */

int64_t directories_key(const struct directories *t, int fd)
{
	const struct directory *d = directory_of(t, fd);

	return d ? (int64_t)INT32_MAX + 1 + (d - t->v) : fd;
}

struct listing *directories_listing(struct directories *t, int fd)
{
	struct directory *d = directory_of(t, fd);

	return d ? &d->listing : NULL;
}

int directories_above(const struct directories *t, int fd)
{
	const struct directory *d = directory_of(t, fd);

	return d ? descriptor_of(t, d->above) : -1;
}

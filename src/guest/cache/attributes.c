/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * stat, readlink, access and failing opens, answered from what has come with an earlier reply.
 * Promise: no answer that home could not have given. Must not: use home's word after anybody has said anything more.
 *
 * When the agent forwards a lookup, it asks home to prefetch the next ones (NAMES_WANT): whether the directories on the
 * guest's paths are unchanged, and the attributes of the names that it keeps asking about. Home answers just before its
 * reply (NAMES), with what was all true at one moment after the call. That holds for the epoch.
 */
#include "attributes.h"
#include "guest/answer/answer.h"
#include "guest/memory/exclusive_shm.h"
#include "guest/time/clock.h"
#include "guest/memory/access.h"
#include "guest/core/epoch.h"
#include "dentries.h"
#include "guest/core/threads.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>

#include "base/clock.h"
#include "base/file.h"
#include "syscalls/question.h"
#include "wire/names.h"

#define PATH_PIECE 256U
#define FAVOURITES (NAMES_LEARN_MOST + 4) /* realpath() asks about each directory of a path */
static_assert(FAVOURITES < NAMES_WISHES_MOST, "all can be wished for, and the last name");
#define RECENT 16U /* so many calls at home a favourite may go unasked, and so many names without a second stat */

/* Attributes of a name in a directory. */
struct fact {
	uint8_t slot;
	char name[NAME_MAX + 1];
	struct statx attributes;
};

/* A name on a path whose attributes were asked for. */
struct favourite {
	uint8_t slot;
	char name[NAME_MAX + 1];
	bool again;
	uint64_t seq; /* of the last CALL before it was last asked for */
};

struct names {
	struct paths *paths;

	struct { /* the last question; with `id` 0 there was none */
		uint64_t id; /* of its notification */
		char path[PATH_MAX];
		struct path_end end;
	} asked;
	struct { /* the last one that went home */
		uint64_t seq;
		uint32_t mask;
	} wanted;
	struct { /* home's word */
		struct stamp stamp;
		struct fact facts[NAMES_FACTS_MOST];
		size_t facts_n;
	} word;
	int64_t allowed; /* so many descriptors lie below the limit at least */
	bool spare; /* the guest could open another descriptor: else open() fails before it looks at the name */

	uint32_t mask; /* of its last stat */
	struct favourite favourites[FAVOURITES];
	struct favourite last; /* asked for */
	unsigned twice; /* not 0: it tends to ask twice in a row */
};

struct names *attributes_new(void)
{
	_cleanup_free_ struct names *n = calloc(1, sizeof(*n));

	if (!n || !(n->paths = dentries_new()))
		return nullptr;
	n->mask = STATX_BASIC_STATS;
	return take_ptr(n);
}

/* What the guest does by a mapping needs no call. */
static bool word_holds(const struct names *n, const struct agent *a)
{
	return epoch_holds(a->epoch, &n->word.stamp, EPOCH_FOR_ANSWERS, clock_mono_ns(), agent_clock_is_unread(a)) &&
	       !exclusive_shm_needs_order(a);
}

static bool is_stat(const struct sysc_question *q)
{
	return q->asks == SYSC_ASKS_STAT || q->asks == SYSC_ASKS_STATX;
}

/* ---- questions ------------------------------------------------------------------------------------------------- */

static bool read_path(struct agent *a, uint64_t addr, char path[PATH_MAX])
{
	*path = '\0';
	for (size_t got = 0, piece; addr && got < PATH_MAX; got += piece) {
		piece = IMAGE_PAGE - (addr + got) % IMAGE_PAGE;
		piece = piece < PATH_PIECE ? piece : PATH_PIECE;
		piece = piece < PATH_MAX - got ? piece : PATH_MAX - got;
		if (agent_read_argument(&a->guest, addr + got, path + got, piece) < 0)
			return false;
		if (memchr(path + got, 0, piece))
			return true;
	}
	return !addr;
}

static bool opens_directory(const struct sysc_question *q)
{
	return q->asks == SYSC_ASKS_OPEN && (q->flags & O_DIRECTORY);
}

/* Only paths from the root or the working directory are known. */
static struct path_end find_end(struct names *n, struct agent *a, const struct sysc_question *q, char path[PATH_MAX])
{
	if (read_path(a, q->path, path) && (*path == '/' || (*path && q->fd == AT_FDCWD)))
		return dentries_walk(n->paths, path);
	return (struct path_end){.slot = PATHS_NOWHERE, .type = DT_UNKNOWN};
}

static bool is_about(const struct favourite *f, const struct path_end *end)
{
	return f->slot == end->slot && strcmp(f->name, end->name) == 0;
}

static void set_favourite(struct favourite *f, const struct path_end *end, uint64_t seq)
{
	f->slot = end->slot;
	memcpy(f->name, end->name, strlen(end->name) + 1);
	f->again = false;
	f->seq = seq;
}

/* Python asks about each directory of its path before each import, and twice about the file that it finds. */
static void note_stat(struct names *n, const struct path_end *end, uint64_t seq)
{
	struct favourite *old = n->favourites;

	if (is_about(&n->last, end)) {
		n->twice = RECENT;
		return;
	}
	n->twice -= n->twice > 0;
	set_favourite(&n->last, end, seq);
	for (struct favourite *f = n->favourites; f < n->favourites + FAVOURITES; f++) {
		if (is_about(f, end)) {
			f->again = true;
			f->seq = seq;
			return;
		}
		old = f->seq < old->seq ? f : old;
	}
	set_favourite(old, end, seq);
}

static struct stat stat_of(const struct statx *x)
{
	struct stat st;

	memset(&st, 0, sizeof(st));
	st.st_dev = makedev(x->stx_dev_major, x->stx_dev_minor);
	st.st_ino = x->stx_ino;
	st.st_nlink = x->stx_nlink;
	st.st_mode = x->stx_mode;
	st.st_uid = x->stx_uid;
	st.st_gid = x->stx_gid;
	st.st_rdev = makedev(x->stx_rdev_major, x->stx_rdev_minor);
	st.st_size = (off_t)x->stx_size;
	st.st_blksize = x->stx_blksize;
	st.st_blocks = (blkcnt_t)x->stx_blocks;
	st.st_atim = file_time(x->stx_atime);
	st.st_mtim = file_time(x->stx_mtime);
	st.st_ctim = file_time(x->stx_ctime);
	return st;
}

/* nullptr: home has told none that answer the question. */
static const struct statx *find_attributes(const struct names *n, const struct sysc_question *q,
					   const struct path_end *end)
{
	if (end->slot == PATHS_NOWHERE ||
	    (q->asks == SYSC_ASKS_STATX ? q->mask != n->wanted.mask : STATX_BASIC_STATS & ~n->wanted.mask))
		return nullptr;
	for (const struct fact *f = n->word.facts; f < n->word.facts + n->word.facts_n; f++) {
		if (f->slot == end->slot && strcmp(f->name, end->name) == 0)
			return S_ISLNK(f->attributes.stx_mode) && !(q->flags & AT_SYMLINK_NOFOLLOW) ? nullptr
												    : &f->attributes;
	}
	return nullptr;
}

/* False: home knows. x may come to point to *st. */
static bool find_answer(const struct names *n, const struct sysc_question *q, struct answer *x, struct stat *st)
{
	const struct path_end *end = &n->asked.end;
	const struct statx *found;

	if (end->type == LISTING_ABSENT || end->type == PATHS_THROUGH_FILE ||
	    (end->type == DT_REG && opens_directory(q))) {
		x->ret = end->type == LISTING_ABSENT ? -ENOENT : -ENOTDIR;
		return q->asks != SYSC_ASKS_OPEN || n->spare;
	}
	if (q->asks == SYSC_ASKS_LINK) {
		x->ret = -EINVAL;
		return end->type != DT_UNKNOWN && end->type != DT_LNK;
	}
	if (q->asks == SYSC_ASKS_ACCESS) /* a directory may be the root of a mount that lets nobody in */
		return q->mode == F_OK && end->type == DT_REG;
	found = is_stat(q) ? find_attributes(n, q, end) : nullptr;
	if (found)
		*st = stat_of(found);
	x->out = q->asks == SYSC_ASKS_STATX ? (struct answer_out){q->out, found, sizeof(*found)}
					    : (struct answer_out){q->out, st, sizeof(*st)};
	return found;
}

int attributes_serve(struct names *n, struct agent *a, const struct seccomp_notif *req, const struct sysc_question *q)
{
	const struct path_end *end = &n->asked.end;
	struct answer x = {0};
	struct stat st;

	n->asked.id = req->id;
	n->asked.end = find_end(n, a, q, n->asked.path);
	if (is_stat(q) && end->slot != PATHS_NOWHERE && end->type != LISTING_ABSENT) {
		n->mask = q->mask;
		note_stat(n, end, a->guest.seq);
	}
	if (!end->vouched || !word_holds(n, a) || !find_answer(n, q, &x, &st))
		return CALL_PASSES;
	dentries_served(n->paths);
	return answer_give(&a->guest, req->id, &x);
}

/* ---- other calls ----------------------------------------------------------------------------------------------- */

void attributes_forget_inode(struct names *n, uint64_t inode)
{
	for (size_t i = 0; i < n->word.facts_n; i++) {
		if (n->word.facts[i].attributes.stx_ino == inode)
			n->word.facts[i].slot = PATHS_NOWHERE;
	}
}

static bool frees_number(const struct names *n, enum sysc_meaning is, const uint64_t args[6])
{
	return is == SYSC_IS_CLOSE && (uint32_t)args[0] < n->allowed;
}

/* Only home gives out numbers, and its reply counts then. */
void attributes_note_call(struct names *n, const struct agent *a, const struct seccomp_notif *req)
{
	if (sysc_enters((unsigned)req->data.nr))
		dentries_leave(n->paths);
	n->spare |= a->guest.threads_n == 1 && frees_number(n, call_is(req), call_args(req));
}

/* ---- what goes home -------------------------------------------------------------------------------------------- */

struct wishes {
	struct wire_names_wish v[NAMES_WISHES_MOST];
	uint32_t n;
};

static void wish_for(struct wishes *w, uint8_t slot, const char *name)
{
	w->v[w->n++] = (struct wire_names_wish){slot, wire_str(name)};
}

static void wish_for_favourites(const struct names *n, const struct agent *a, struct wishes *w)
{
	const struct path_end *end = &n->asked.end;

	if (n->twice && end->slot != PATHS_NOWHERE && is_about(&n->last, end))
		wish_for(w, end->slot, n->last.name);
	for (const struct favourite *f = n->favourites; f < n->favourites + FAVOURITES; f++) {
		if (f->again && a->guest.seq - f->seq <= RECENT)
			wish_for(w, f->slot, f->name);
	}
}

static int send_want(struct names *n, struct agent *a)
{
	struct wire_names_directory learn[NAMES_LEARN_MOST];
	struct wire_names_want m = {.seq = a->guest.seq, .mask = n->mask};
	struct wishes w;

	n->wanted.seq = a->guest.seq;
	n->wanted.mask = m.mask;
	if (!dentries_want(n->paths, &m, learn))
		return 0;
	w.n = 0;
	wish_for_favourites(n, a, &w);
	m.wishes = (struct wire_list){.items = w.v, .count = w.n};
	return wire_names_want_encode(&m, link_out(a->link));
}

/* Who waits for the process to end may unmount its working directory next. */
int attributes_let_go(struct names *n, struct agent *a)
{
	if (!n->wanted.seq)
		return 0;
	n->wanted.seq = 0;
	return wire_names_want_encode(&(struct wire_names_want){0}, link_out(a->link));
}

int attributes_before_trip(struct names *n, struct agent *a, const struct seccomp_notif *req)
{
	unsigned nr = (unsigned)req->data.nr;

	if (sysc_ends_process(nr, call_args(req), a->guest.threads_n == 1) || sysc_begins_program(nr, call_args(req)))
		return attributes_let_go(n, a);
	return n->asked.id && n->asked.id == req->id ? send_want(n, a) : 0;
}

/* ---- what home says -------------------------------------------------------------------------------------------- */

/* By our clock. Home's word may have been long on its way. */
static uint64_t when_said(const struct agent *a, uint64_t home_mono_ns)
{
	int64_t age = agent_clock_now(a, CLOCK_MONOTONIC) - (int64_t)home_mono_ns;

	return clock_mono_ns() - (uint64_t)MAX(age, 0);
}

int attributes_told(struct names *n, struct agent *a, const uint8_t *body, size_t len)
{
	const struct guest_thread *g;
	struct wire_names_fact one;
	struct wire_names m;

	if (wire_names_decode(&m, body, len) < 0)
		return -EPROTO;
	g = threads_last_caller(a, m.seq);
	if (!g || m.seq != n->wanted.seq) /* another thread has made a call since */
		return 0;
	dentries_told(n->paths, &m);
	for (n->word.facts_n = 0; wire_names_fact_next(&m.facts, &one); n->word.facts_n++) {
		struct fact *f = &n->word.facts[n->word.facts_n];

		if (one.attributes.len != sizeof(f->attributes) ||
		    wire_str_copy(f->name, sizeof(f->name), one.name) < 0)
			return -EPROTO;
		f->slot = one.slot;
		memcpy(&f->attributes, one.attributes.data, sizeof(f->attributes));
	}
	n->word.stamp = epoch_stamp(a->epoch, g->effects, when_said(a, m.home_mono_ns));
	agent_clock_watch_alone(a);
	return 0;
}

void attributes_replied(struct names *n, const struct guest_thread *g, int64_t ret)
{
	bool alone = g->proc->threads_n == 1 && g->call.seq == g->proc->seq; /* all the while */
	enum sysc_asks asks = sysc_question(g->call.nr, g->call.args).asks;

	if (sysc_sets_limit(g->call.nr, g->call.args))
		n->allowed = 0;
	if (asks == SYSC_ASKS_OPEN && alone)
		n->allowed = MAX(n->allowed, ret + 1);
	if (asks == SYSC_ASKS_OPEN)
		n->spare = alone && (ret == -ENOENT || ret == -ENOTDIR);
	else if (!asks)
		n->spare = alone && ret == 0 && frees_number(n, g->call.is, g->call.args);
}

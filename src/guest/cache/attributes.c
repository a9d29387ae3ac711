/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * stat, readlink, access and failing opens, answered from what has come with an earlier reply.
 * Promise: no answer that home could not have given. Must not: use home's word after anybody has said anything more.
 *
 * When the agent forwards a lookup, it asks home to prefetch the next ones (NAMES_WANT): whether the directories on the
 * guest's paths are unchanged, and the attributes of the names that it keeps asking about. Home answers just before its
 * reply (NAMES), with what was all true at one moment after the call.
 *
 * It is as if the guest had made its next calls at that moment. The guest could tell the difference only by news from
 * home, by others' answers to what it has done meanwhile, or by its clock. So home's word holds until any message
 * comes, until the guest makes any call that may have an effect, and for a moment at most (epoch.c).
 */
#include "attributes.h"
#include "guest/memory/exclusive_shm.h"
#include "guest/core/forward.h"
#include "guest/time/clock.h"
#include "guest/loan/direct.h"
#include "guest/loan/file.h"
#include "guest/core/memory.h"
#include "epoch.h"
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
#include "syscalls/question.h"
#include "wire/names.h"
#include "base/file.h"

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

	struct { /* the last question */
		uint64_t id; /* of its notification */
		struct sysc_question q;
		char path[PATH_MAX];
		struct path_end end;
	} asked;
	struct { /* the last one that went home */
		uint64_t seq;
		uint32_t mask;
	} wanted;
	struct { /* home's word */
		struct moment moment;
		uint64_t home_ns; /* the same by home's clock: it may have been long on its way */
		bool acted; /* the guest has done something since that others may notice */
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

int attributes_begin(struct agent *a)
{
	if (a->names)
		return 0;
	a->names = calloc(1, sizeof(*a->names));
	if (!a->names || !(a->names->paths = dentries_new()))
		return -ENOMEM;
	a->names->mask = STATX_BASIC_STATS;
	return 0;
}

/* A young process has its maker's, which are not about it. */
static struct names *names_of(const struct agent *a)
{
	return a->maker ? NULL : a->names;
}

static bool word_holds(const struct agent *a)
{
	const struct names *n = a->names;
	int64_t here = (int64_t)(clock_mono_ns() - n->word.moment.ns);
	int64_t there = agent_clock_now(a, CLOCK_MONOTONIC) - (int64_t)n->word.home_ns;

	/* What the guest does by a mapping or a direct file needs no call. */
	return epoch_is_last(a, &n->word.moment) && !n->word.acted && !exclusive_shm_needs_order(a) && !direct_is_seen(a) &&
	       epoch_is_recent(a, MAX(here, there), MOMENT_NS);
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
		if (agent_read_argument(a, addr + got, path + got, piece) < 0)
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
static struct path_end find_end(struct agent *a, const struct sysc_question *q, char path[PATH_MAX])
{
	if (read_path(a, q->path, path) && (*path == '/' || (*path && q->fd == AT_FDCWD)))
		return dentries_walk(a->names->paths, path);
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

static int put_stat(struct agent *a, uint64_t to, const struct statx *x)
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
	return agent_mem_write(a, to, &st, sizeof(st));
}

static bool serve_stat(struct agent *a, const struct sysc_question *q, const struct path_end *end)
{
	const struct names *n = a->names;

	for (const struct fact *f = n->word.facts; f < n->word.facts + n->word.facts_n; f++) {
		const struct statx *x = &f->attributes;

		if (f->slot != end->slot || strcmp(f->name, end->name) != 0)
			continue;
		if (S_ISLNK(x->stx_mode) && !(q->flags & AT_SYMLINK_NOFOLLOW))
			return false;
		if (q->asks == SYSC_ASKS_STATX)
			return q->mask == n->wanted.mask && agent_mem_write(a, q->out, x, sizeof(*x)) == 0;
		return (n->wanted.mask & STATX_BASIC_STATS) == STATX_BASIC_STATS && put_stat(a, q->out, x) == 0;
	}
	return false;
}

/* False: home knows. */
static bool serve_question(struct agent *a, const struct sysc_question *q, const struct path_end *end, int64_t *ret)
{
	if (!end->vouched || !word_holds(a))
		return false;
	*ret = end->type == LISTING_ABSENT ? -ENOENT : -ENOTDIR;
	if (end->type == LISTING_ABSENT || end->type == PATHS_THROUGH_FILE ||
	    (end->type == DT_REG && opens_directory(q)))
		return q->asks != SYSC_ASKS_OPEN || a->names->spare;
	*ret = -EINVAL;
	if (q->asks == SYSC_ASKS_LINK)
		return end->type != DT_UNKNOWN && end->type != DT_LNK;
	*ret = 0;
	if (q->asks == SYSC_ASKS_ACCESS) /* a directory may be the root of a mount that lets nobody in */
		return q->mode == F_OK && end->type == DT_REG;
	return is_stat(q) && end->slot != PATHS_NOWHERE && serve_stat(a, q, end);
}

static bool take_question(struct agent *a, const struct sysc_question *q, const struct seccomp_notif *req, int64_t *ret)
{
	struct names *n = a->names;
	const struct path_end *end = &n->asked.end;

	n->asked.id = req->id;
	n->asked.q = *q;
	n->asked.end = find_end(a, q, n->asked.path);
	if (is_stat(q) && end->slot != PATHS_NOWHERE && end->type != LISTING_ABSENT) {
		n->mask = q->mask;
		note_stat(n, end, a->seq);
	}
	if (!serve_question(a, q, end, ret))
		return false;
	dentries_served(n->paths);
	return true;
}

/* ---- other calls ----------------------------------------------------------------------------------------------- */

void attributes_forget_inode(struct agent *a, uint64_t inode)
{
	struct names *n = names_of(a);

	for (size_t i = 0; n && i < n->word.facts_n; i++) {
		if (n->word.facts[i].attributes.stx_ino == inode)
			n->word.facts[i].slot = PATHS_NOWHERE;
	}
}

/* A file under a lease has no news, and nobody notices that it is read. */
static bool has_no_effect(const struct agent *a, unsigned nr, const uint64_t args[6])
{
	static const unsigned calls[] = {SYS_read,  SYS_pread64, SYS_readv,     SYS_lseek,
					 SYS_ioctl, SYS_fcntl,   SYS_fadvise64, SYS_close};

	for (size_t i = 0; i < ARRAY_SIZE(calls); i++) {
		if (calls[i] == nr)
			return files_is_kept(a, (int)args[0]);
	}
	return false;
}

static bool frees_number(const struct names *n, unsigned nr, const uint64_t args[6])
{
	return nr == SYS_close && (uint32_t)args[0] < n->allowed;
}

static void note_other_call(struct agent *a, unsigned nr, const uint64_t args[6])
{
	struct names *n = a->names;

	if (sysc_enters(nr))
		dentries_leave(n->paths);
	if (!has_no_effect(a, nr, args)) {
		n->word.acted = true;
		n->spare = false;
	} else if (nr == SYS_close) {
		n->spare = a->threads_n == 1 && frees_number(n, nr, args);
	}
}

int attributes_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	const uint64_t *args = (const uint64_t *)req->data.args;
	struct agent *a = g->a;
	struct sysc_question q;
	int64_t ret;
	int r;

	if (!names_of(a) || req->data.nr == SYS_clock_gettime || req->data.nr == SYS_gettimeofday ||
	    req->data.nr == SYS_time)
		return 0;
	q = sysc_question((unsigned)req->data.nr, args);
	if (!q.asks)
		note_other_call(a, (unsigned)req->data.nr, args);
	if (!q.asks || !take_question(a, &q, req, &ret))
		return 0;
	r = agent_answer(a, req->id, ret, 0);
	return r < 0 ? r : 1;
}

void attributes_missed(struct agent *a)
{
	struct names *n = names_of(a);

	if (n)
		n->word.acted = true;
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

static void wish_for_favourites(const struct agent *a, struct wishes *w)
{
	const struct names *n = a->names;
	const struct path_end *end = &n->asked.end;

	if (n->twice && end->slot != PATHS_NOWHERE && is_about(&n->last, end))
		wish_for(w, end->slot, n->last.name);
	for (const struct favourite *f = n->favourites; f < n->favourites + FAVOURITES; f++) {
		if (f->again && a->seq - f->seq <= RECENT)
			wish_for(w, f->slot, f->name);
	}
}

static int send_want(struct agent *a)
{
	struct names *n = a->names;
	struct wire_names_directory learn[NAMES_LEARN_MOST];
	struct wire_names_want m = {.seq = a->seq, .mask = n->mask};
	struct wishes w;

	n->wanted.seq = a->seq;
	n->wanted.mask = m.mask;
	if (!dentries_want(n->paths, &m, learn))
		return 0;
	w.n = 0;
	wish_for_favourites(a, &w);
	m.wishes = (struct wire_list){.items = w.v, .count = w.n};
	return wire_names_want_encode(&m, link_out(a->link));
}

/* Who waits for the process to end may unmount its working directory next. */
static int let_go(struct agent *a)
{
	struct names *n = a->names;

	if (!n->wanted.seq)
		return 0;
	n->wanted.seq = 0;
	return wire_names_want_encode(&(struct wire_names_want){0}, link_out(a->link));
}

int attributes_settle(struct agent *a, const struct seccomp_notif *req)
{
	struct names *n = names_of(a);

	if (!n)
		return 0;
	n->word.acted = false;
	if (req->data.nr == SYS_exit_group || (req->data.nr == SYS_exit && a->threads_n == 1) ||
	    sysc_begins_program((unsigned)req->data.nr, (const uint64_t *)req->data.args))
		return let_go(a);
	return n->asked.q.asks && n->asked.id == req->id ? send_want(a) : 0;
}

int attributes_give_back(struct agent *a)
{
	struct names *n = names_of(a);

	if (!n)
		return 0;
	n->word.acted = true;
	return let_go(a);
}

/* ---- what home says -------------------------------------------------------------------------------------------- */

int attributes_told(struct agent *a, const uint8_t *body, size_t len)
{
	struct names *n = a->names;
	struct wire_names_fact one;
	struct wire_names m;

	if (!n || wire_names_decode(&m, body, len) < 0)
		return -EPROTO;
	if (m.seq != a->seq || m.seq != n->wanted.seq) /* another thread has made a call since */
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
	n->word.moment = epoch_begin(a, true);
	n->word.home_ns = m.home_mono_ns;
	n->word.acted |= direct_is_seen(a); /* also when it has gone back since */
	return 0;
}

void attributes_replied(struct guest_thread *g, int64_t ret)
{
	struct names *n = names_of(g->a);
	bool alone = g->a->threads_n == 1 && g->call.seq == g->a->seq; /* all the while */
	enum sysc_asks asks;

	if (!n)
		return;
	asks = sysc_question(g->call.nr, g->call.args).asks;
	if (sysc_sets_limit(g->call.nr, g->call.args))
		n->allowed = 0;
	if (asks == SYSC_ASKS_OPEN && alone)
		n->allowed = MAX(n->allowed, ret + 1);
	if (asks == SYSC_ASKS_OPEN)
		n->spare = alone && (ret == -ENOENT || ret == -ENOTDIR);
	else if (!asks)
		n->spare = alone && ret == 0 && frees_number(n, g->call.nr, g->call.args);
}

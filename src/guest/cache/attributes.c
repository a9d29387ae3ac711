/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * stat, readlink, getdents and the like, answered from what has come with an earlier reply.
 * Promise: no answer that home could not have given. Must not: use home's word after anybody has said anything more.
 *
 * With a question that goes home we say what the guest is likely to ask next (NAMES_WANT): the attributes of the
 * entries that follow in the directory that it goes through, and whether the directories on its paths are unchanged.
 * Home answers just before its reply (NAMES), with what was all true at one moment after the call.
 *
 * It is as if the guest had made its next calls at that moment. The guest could tell the difference only by news from
 * home, by others' answers to what it has done meanwhile, or by its clock. So home's word holds until any message
 * comes, until the guest makes any call that may have an effect, and for a moment at most (epoch.c).
 */
#include "attributes.h"
#include "guest/memory/exclusive_shm.h"
#include "guest/core/forward.h"
#include "guest/time/clock.h"
#include "cpu_list.h"
#include "cwd.h"
#include "guest/loan/direct.h"
#include "directories.h"
#include "guest/loan/file.h"
#include "guest/core/memory.h"
#include "epoch.h"
#include "dentries.h"
#include "guest/core/threads.h"
#include "zone.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>

#include "base/clock.h"
#include "base/file.h"

#define PATH_PIECE 256U
#define FAVOURITES (NAMES_LEARN_MOST + 4) /* realpath() asks about each directory of a path */
#define RECENT 16U /* so many calls at home a favourite may go unasked, and so many names without a second stat */
#define LEVELS 4 /* of directories above, in which the guest may go on */

/* Attributes of a name in a directory; without a name, of what a descriptor stands for. */
struct fact {
	int32_t at;
	int64_t key; /* of `at`, once the call has its result */
	char name[NAME_MAX + 1];
	struct statx attributes;
};

/* A name on a path whose attributes were asked for. */
struct favourite {
	int32_t at;
	char name[NAME_MAX + 1];
	bool again;
	uint64_t seq; /* of the last CALL before it was last asked for */
};

struct names {
	struct paths *paths;
	struct directories *directories;

	struct { /* the last question */
		uint64_t id; /* of its notification */
		struct sysc_question q;
		char path[PATH_MAX];
		struct path_end end;
		bool zone, cpu_list;
	} asked;
	struct { /* the last one that went home */
		uint64_t seq;
		uint32_t mask;
		bool up; /* its path was ".." */
	} wanted;
	struct { /* home's word */
		struct moment moment;
		uint64_t home_ns; /* the same by home's clock: it may have been long on its way */
		bool acted; /* the guest has done something since that others may notice */
		struct fact facts[NAMES_FACTS_MOST];
		size_t facts_n;
		struct directory_news news;
	} word;
	struct zone zone;
	struct cpu_list cpu_list;
	struct cwd cwd;
	bool spare; /* the guest could open another descriptor: else open() fails before it looks at the name */

	struct habit habit;
	int32_t scans; /* the directory that it goes through */
	uint32_t mask; /* of its last stat */
	struct favourite favourites[FAVOURITES];
	struct favourite last; /* asked for, also by a descriptor */
	unsigned twice; /* not 0: it tends to ask twice in a row */
	uint64_t cwd_until; /* with the calls before this one, home is asked for the working directory */
};

int attributes_offered(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_names_offer m;
	int r = wire_names_offer_decode(&m, body, n);

	if (r < 0 || a->names)
		return r;
	a->names = calloc(1, sizeof(*a->names));
	if (!a->names || !(a->names->paths = dentries_new()) || !(a->names->directories = directories_new()))
		return -ENOMEM;
	a->names->scans = PATHS_NOWHERE;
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

static int64_t key_of(const struct names *n, int32_t at)
{
	return at < 0 ? at : directories_key(n->directories, at);
}

static struct listing *listing_of(const struct names *n, int32_t at)
{
	if (at == PATHS_NOWHERE)
		return NULL;
	return at < 0 ? dentries_listing(n->paths, at) : directories_listing(n->directories, at);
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

static struct path_end walk_path(struct paths *p, const struct sysc_question *q, char *path)
{
	struct path_end end = dentries_walk(p, path);

	if (opens_directory(q))
		dentries_note_open(p, &end);
	else
		dentries_note_other(p);
	return end;
}

/* What the question is about. Below a descriptor, only its own entries are known. */
static struct path_end find_end(struct agent *a, const struct sysc_question *q, char path[PATH_MAX])
{
	struct path_end end = {.at = PATHS_NOWHERE, .name = path, .type = DT_UNKNOWN, .vouched = true};

	a->names->asked.zone = a->names->asked.cpu_list = false;
	if (!read_path(a, q->path, path)) {
		*path = '\0';
		return end;
	}
	a->names->asked.zone = zone_is_asked(q, path); /* the walk cuts it into names */
	a->names->asked.cpu_list = cpu_list_is_opened(q, path);
	if (*path == '/' || (*path && q->fd == AT_FDCWD))
		return walk_path(a->names->paths, q, path);
	if (q->fd < 0 || strchr(path, '/') || strlen(path) > NAME_MAX || names_is_dots(path))
		return end;
	if (*path || !q->path || (is_stat(q) && (q->flags & AT_EMPTY_PATH)))
		end.at = q->fd;
	return end;
}

static bool is_about(const struct names *n, const struct favourite *f, const struct path_end *end)
{
	return key_of(n, f->at) == key_of(n, end->at) && strcmp(f->name, end->name) == 0;
}

static void set_favourite(struct favourite *f, const struct path_end *end, uint64_t seq)
{
	f->at = end->at;
	memcpy(f->name, end->name, strlen(end->name) + 1);
	f->again = false;
	f->seq = seq;
}

/* Python asks about each directory of its path before each import, and twice about the file that it finds. */
static void note_stat(struct names *n, const struct path_end *end, uint64_t seq)
{
	struct favourite *old = n->favourites;

	if (is_about(n, &n->last, end)) {
		n->twice = RECENT;
		return;
	}
	n->twice -= n->twice > 0;
	set_favourite(&n->last, end, seq);
	if (end->at >= 0)
		return;
	for (struct favourite *f = n->favourites; f < n->favourites + FAVOURITES; f++) {
		if (is_about(n, f, end)) {
			f->again = true;
			f->seq = seq;
			return;
		}
		old = f->seq < old->seq ? f : old;
	}
	set_favourite(old, end, seq);
}

static void note_question(struct agent *a, const struct sysc_question *q, const struct path_end *end)
{
	struct names *n = a->names;
	struct listing *l = listing_of(n, end->at);

	if (l)
		n->scans = end->at;
	if (q->asks == SYSC_ASKS_CWD)
		n->cwd_until = a->seq + RECENT;
	if (end->at == PATHS_NOWHERE || !*end->name || end->type == LISTING_ABSENT)
		return;
	if (l && (is_stat(q) || q->asks == SYSC_ASKS_OPEN))
		(end->at < 0 ? listing_note_path : listing_note)(l, &n->habit, end->name, !is_stat(q));
	if (is_stat(q)) {
		n->mask = q->mask;
		note_stat(n, end, a->seq);
	}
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
	int64_t key = key_of(n, end->at);

	for (const struct fact *f = n->word.facts; f < n->word.facts + n->word.facts_n; f++) {
		const struct statx *x = &f->attributes;

		if (f->key != key || strcmp(f->name, end->name) != 0)
			continue;
		if (S_ISLNK(x->stx_mode) && !(q->flags & AT_SYMLINK_NOFOLLOW))
			return false;
		if (q->asks == SYSC_ASKS_STATX)
			return q->mask == n->wanted.mask && agent_mem_write(a, q->out, x, sizeof(*x)) == 0;
		return (n->wanted.mask & STATX_BASIC_STATS) == STATX_BASIC_STATS && put_stat(a, q->out, x) == 0;
	}
	return false;
}

static bool serve_entries(struct agent *a, const struct sysc_question *q, int64_t *ret)
{
	const struct buf *b = directories_entries(a->names->directories, q);

	if (!b || (b->len && agent_mem_write(a, q->out, buf_head(b), b->len) < 0))
		return false;
	*ret = (int64_t)b->len;
	directories_read(a->names->directories, q->fd);
	return true;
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
	if (q->asks == SYSC_ASKS_ENTRIES)
		return serve_entries(a, q, ret);
	if (q->asks == SYSC_ASKS_CWD)
		return cwd_serve(a, &a->names->cwd, a->names->word.moment.seq, q, ret);
	return is_stat(q) && end->at != PATHS_NOWHERE && serve_stat(a, q, end);
}

/* The directories lose track of numbers by it. */
static bool serve_cpu_list(struct agent *a, const struct seccomp_notif *req, bool opens, int64_t *ret)
{
	struct names *n = a->names;

	if (!cpu_list_serve(a, &n->cpu_list, req, opens, ret))
		return false;
	directories_missed(n->directories);
	directories_opening(n->directories);
	n->spare = false;
	return true;
}

static bool take_question(struct agent *a, const struct sysc_question *q, const struct seccomp_notif *req, int64_t *ret)
{
	struct names *n = a->names;
	const struct path_end *end = &n->asked.end;

	n->asked.id = req->id;
	n->asked.q = *q;
	n->asked.end = find_end(a, q, n->asked.path);
	if (serve_cpu_list(a, req, n->asked.cpu_list, ret))
		return true;
	*ret = 0;
	if (n->asked.zone && zone_serve(a, &n->zone, q))
		return true;
	note_question(a, q, end);
	if (!serve_question(a, q, end, ret)) {
		if (q->asks == SYSC_ASKS_OPEN)
			directories_opening(n->directories);
		return false;
	}
	if (end->at < 0 && q->asks != SYSC_ASKS_CWD)
		dentries_served(n->paths);
	return true;
}

/* ---- other calls ----------------------------------------------------------------------------------------------- */

static void forget_facts(struct names *n, int64_t key)
{
	for (size_t i = 0; i < n->word.facts_n; i++) {
		if (n->word.facts[i].key == key)
			n->word.facts[i].key = PATHS_NOWHERE;
	}
}

void attributes_forget_inode(struct agent *a, uint64_t inode)
{
	struct names *n = names_of(a);

	for (size_t i = 0; n && i < n->word.facts_n; i++) {
		if (n->word.facts[i].attributes.stx_ino == inode)
			n->word.facts[i].key = PATHS_NOWHERE;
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
	return nr == SYS_close && directories_is_allowed(n->directories, (int)args[0]);
}

static bool take_other_call(struct agent *a, unsigned nr, const uint64_t args[6], int64_t *ret)
{
	struct names *n = a->names;
	bool alone = a->threads_n == 1;

	if (directories_call(n->directories, nr, args, alone, ret)) {
		n->spare = alone && frees_number(n, nr, args);
		return true;
	}
	if (sysc_enters(nr))
		dentries_leave(n->paths);
	if (!has_no_effect(a, nr, args)) {
		n->word.acted = true;
		n->spare = false;
	} else if (nr == SYS_close) {
		forget_facts(n, (int)args[0]);
		n->spare = alone && frees_number(n, nr, args);
	}
	return false;
}

int attributes_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	const uint64_t *args = (const uint64_t *)req->data.args;
	struct agent *a = g->a;
	struct sysc_question q;
	int64_t ret;
	bool done;
	int r = 0;

	if (!names_of(a) || req->data.nr == SYS_clock_gettime || req->data.nr == SYS_gettimeofday ||
	    req->data.nr == SYS_time)
		return 0;
	q = sysc_question((unsigned)req->data.nr, args);
	done = q.asks ? take_question(a, &q, req, &ret)
		      : serve_cpu_list(a, req, false, &ret) || take_other_call(a, (unsigned)req->data.nr, args, &ret);
	/* Who hears from the guest by a write, which may need no call, finds closed what it has closed. */
	if (a->names->word.acted && (done || sysc_counted((unsigned)req->data.nr)))
		r = attributes_flush(a);
	if (r < 0 || !done)
		return r;
	r = agent_answer(a, req->id, ret, 0);
	return r < 0 ? r : 1;
}

void attributes_missed(struct agent *a)
{
	struct names *n = names_of(a);

	if (!n)
		return;
	n->word.acted = true;
	directories_missed(n->directories);
	cpu_list_missed(&n->cpu_list);
}

/* ---- what goes home -------------------------------------------------------------------------------------------- */

struct wishes {
	struct wire_names_wish v[NAMES_WISHES_MOST];
	uint32_t n;
};

static void wish_for(struct wishes *w, int32_t at, const char *name)
{
	if (w->n < NAMES_WISHES_MOST && strlen(name) <= NAME_MAX)
		w->v[w->n++] = (struct wire_names_wish){at, wire_str(name)};
}

/* The entries that follow, up to one that the guest will open: that is a trip anyway. False: there are more. */
static bool wish_for_rest(const struct names *n, struct wishes *w, int32_t at, const struct listing *l, uint32_t most)
{
	struct names_entry e;

	if ((l->kind & n->habit.opens) && !l->opened)
		return false;
	for (size_t next = l->next; names_entry(buf_head(&l->entries), l->entries.len, next, &e); next = e.next) {
		if (e.kind & n->habit.asks)
			wish_for(w, at, e.name);
		if ((e.kind & n->habit.opens) || w->n >= most || e.next - l->next > NAMES_LISTING_MOST)
			return false;
	}
	return true;
}

static void wish_for_scan(const struct names *n, struct wishes *w, bool paths)
{
	uint32_t most = habit_reach(&n->habit);
	int32_t at = n->scans;

	if (!most || (at < 0 && !paths))
		return;
	most += w->n;
	for (int level = 0; level < LEVELS; level++) {
		const struct listing *l = listing_of(n, at);

		if (!l || !wish_for_rest(n, w, at, l, most) || at < 0)
			return;
		at = directories_above(n->directories, at);
		if (at < 0)
			return;
	}
}

static void wish_for_favourites(const struct agent *a, struct wishes *w, bool paths)
{
	const struct names *n = a->names;
	const struct path_end *end = &n->asked.end;

	if (n->twice && end->at != PATHS_NOWHERE && (end->at >= 0 || paths) && is_about(n, &n->last, end))
		wish_for(w, end->at, n->last.name);
	for (const struct favourite *f = n->favourites; paths && f < n->favourites + FAVOURITES; f++) {
		if (f->again && a->seq - f->seq <= RECENT)
			wish_for(w, f->at, f->name);
	}
}

/* May the call open a directory, or does it read one? tar opens them as it opens files. */
static bool concerns_directory(const struct names *n, const struct sysc_question *q)
{
	return q->asks == SYSC_ASKS_ENTRIES ||
	       (q->asks == SYSC_ASKS_OPEN && ((q->flags & O_DIRECTORY) || q->fd != AT_FDCWD || n->habit.streak));
}

static int send_want(struct agent *a)
{
	struct names *n = a->names;
	const struct sysc_question *q = &n->asked.q;
	const struct listing *l = q->asks == SYSC_ASKS_ENTRIES ? listing_of(n, q->fd) : NULL;
	struct wire_names_directory learn[NAMES_LEARN_MOST];
	struct wire_names_want m = {.seq = a->seq, .mask = n->mask, .asks = n->habit.asks, .opens = n->habit.opens};
	bool paths = dentries_want(n->paths, &m, learn);
	struct wishes w;

	n->wanted.seq = a->seq;
	n->wanted.mask = m.mask;
	n->wanted.up = strcmp(n->asked.path, "..") == 0;
	w.n = 0;
	if (a->seq < n->cwd_until)
		wish_for(&w, names_at(NAMES_CWD), "");
	wish_for_favourites(a, &w, paths);
	wish_for_scan(n, &w, paths);
	if (!paths && !w.n && !concerns_directory(n, q))
		return 0;
	m.wishes.items = w.v;
	m.wishes.count = w.n;
	/* Another thread might make us miss that the descriptor has moved. */
	m.read = a->threads_n == 1 && !n->wanted.up && directories_are_read(n->directories);
	m.first = l && l->entries.len ? 0 : (uint8_t)habit_reach(&n->habit);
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
	int r;

	if (!n)
		return 0;
	n->word.acted = false;
	directories_expire(n->directories);
	r = directories_tell(n->directories, false, link_out(a->link));
	if (r == 0)
		r = cpu_list_settle(&n->cpu_list, false, link_out(a->link));
	if (r < 0)
		return r;
	if (req->data.nr == SYS_exit_group || (req->data.nr == SYS_exit && a->threads_n == 1) ||
	    sysc_begins_program((unsigned)req->data.nr, (const uint64_t *)req->data.args))
		return let_go(a);
	return n->asked.q.asks && n->asked.id == req->id ? send_want(a) : 0;
}

int attributes_flush(struct agent *a)
{
	struct names *n = names_of(a);
	int r = n ? directories_tell(n->directories, true, link_out(a->link)) : 0;

	return r < 0 || !n ? r : cpu_list_settle(&n->cpu_list, true, link_out(a->link));
}

int attributes_give_back(struct agent *a)
{
	struct names *n = names_of(a);
	int r;

	if (!n)
		return 0;
	n->word.acted = true;
	directories_expire(n->directories);
	r = attributes_flush(a);
	return r < 0 ? r : let_go(a);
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
		return m.entries.len ? -EPROTO : 0;
	dentries_told(n->paths, &m);
	for (n->word.facts_n = 0; wire_names_fact_next(&m.facts, &one); n->word.facts_n++) {
		struct fact *f = &n->word.facts[n->word.facts_n];

		if (one.attributes.len != sizeof(f->attributes) ||
		    wire_str_copy(f->name, sizeof(f->name), one.name) < 0)
			return -EPROTO;
		f->at = one.at;
		f->key = PATHS_NOWHERE;
		memcpy(&f->attributes, one.attributes.data, sizeof(f->attributes));
	}
	n->word.moment = epoch_begin(a, true);
	n->word.home_ns = m.home_mono_ns;
	n->word.acted |= direct_is_seen(a); /* also when it has gone back since */
	n->word.news.opened = m.opened;
	n->word.news.flags = m.flags;
	n->word.news.ended = m.ended;
	buf_clear(&n->word.news.entries);
	return m.entries.len ? buf_append(&n->word.news.entries, m.entries.data, m.entries.len) : 0;
}

int attributes_cwd_told(struct agent *a, const uint8_t *body, size_t len)
{
	return a->names ? cwd_told(&a->names->cwd, body, len) : -EPROTO;
}

/* Is a call of another thread under way, which may move, close or share the descriptor? */
static bool is_in_use(const struct guest_thread *g, int fd)
{
	for (size_t i = 0; i < g->a->threads_n; i++) {
		const struct agent_call *c = &g->a->threads[i]->call;

		if (c != &g->call && c->phase == CALL_AT_HOME && sysc_leaves(c->nr, c->args, fd) != SYSC_LEAVES_ALL)
			return true;
	}
	return false;
}

void attributes_replied(struct guest_thread *g, int64_t ret, const struct buf *answer)
{
	struct names *n = names_of(g->a);
	struct directory_news none = {0}, *news;
	bool alone = g->a->threads_n == 1 && g->call.seq == g->a->seq, told; /* all the while */
	size_t len = answer->len;
	struct sysc_question q;

	if (!n)
		return;
	q = sysc_question(g->call.nr, g->call.args);
	told = n->word.moment.seq == g->call.seq && g->call.seq == g->a->seq;
	news = told && !is_in_use(g, (int)ret) ? &n->word.news : &none;
	if (ret == 0 && n->asked.zone && n->asked.id == g->call.id && g->call.seq == g->a->seq)
		zone_note(g->a, &n->zone, answer);
	cpu_list_replied(g, &n->cpu_list, ret, answer);
	cwd_replied(&n->cwd, &g->call, ret, answer);
	if (q.asks == SYSC_ASKS_OPEN) {
		directories_opened(n->directories, &q, n->wanted.up, ret, news, alone);
		n->spare = alone && (ret == -ENOENT || ret == -ENOTDIR);
	} else if (q.asks == SYSC_ASKS_ENTRIES && ret >= 0) {
		const uint8_t *entries = sysc_answer_bytes(buf_head(answer), &len);

		directories_listed(n->directories, q.fd, entries, len, news->ended);
	} else if (!q.asks) {
		directories_replied(n->directories, g->call.nr, g->call.args, ret, alone);
		n->spare = alone && ret == 0 && frees_number(n, g->call.nr, g->call.args);
	}
	for (size_t i = 0; told && i < n->word.facts_n; i++)
		n->word.facts[i].key = key_of(n, n->word.facts[i].at);
}

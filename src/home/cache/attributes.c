/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Answers to the questions that the guest is likely to ask next, which go with a reply (src/guest/cache/attributes.c).
 * Promise: the deputy would have got each of them, and all at one moment after its call. Must not: look for a process
 * that may see less than we do, or see it otherwise.
 *
 * Looking takes time, in which others may change first what was looked at first, and then what comes later. So all
 * attributes are read twice, and told only if none differs: then all were true in between.
 */
#include "attributes.h"
#include "home/core/deputy.h"
#include "home/loan/file.h"
#include "home/loan/deferred.h"
#include "home/core/link.h"
#include "lookup.h"
#include "idmap.h"
#include "dentries.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/pidfd.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>

#include "base/clock.h"
#include "base/file.h"
#include "syscalls/question.h"

#define IDLE_NS (2 * NSEC_PER_SEC) /* after which we let go of all directories */
#define PLACES 8
#define LABEL_MOST 256

/* What we need for looking; there while the host asks. */
struct eyes {
	bool same; /* the process has our user and groups; by capabilities it may see more, but not less */
	int process, label; /* a pidfd; its attr/current, or -1 */
	char own_label[LABEL_MOST];
	dev_t foreign; /* the last file system that is not ours to look into */
	struct paths *paths;
};

struct names {
	struct buf want; /* the body of the last NAMES_WANT, until it is answered */
	struct eyes *eyes;
	struct loop_watch *idle;
	bool asked; /* since that was set */
};

/* A descriptor of the guest, of which we have a copy. */
struct place {
	int32_t at;
	int fd; /* -1: nothing is told of it */
	struct statx x;
	bool open; /* a directory that the process may search */
};

/* One NAMES in the making. */
struct sight {
	struct eyes *eyes;
	struct wire_names_want want;
	struct wire_names m;
	struct place places[PLACES];
	size_t places_n;
	struct wire_names_fact facts[NAMES_FACTS_MOST];
	struct {
		int fd;
		char name[NAME_MAX + 1];
		struct statx x;
	} seen[NAMES_FACTS_MOST];
	struct wire_names_listing listings[NAMES_LEARN_MOST];
	uint8_t entries[NAMES_OPENED_MOST];
	bool wants_cwd;
	char cwd[PATH_MAX]; /* empty: it is not told */
};

struct names *attributes_new(void)
{
	return calloc(1, sizeof(struct names));
}

/* ---- whose eyes? ----------------------------------------------------------------------------------------------- */

void attributes_let_go(struct names *n)
{
	struct eyes *e = take_ptr(n->eyes);

	if (!e)
		return;
	cleanup_closep(&e->process);
	cleanup_closep(&e->label);
	dentries_free(e->paths);
	free(e);
}

void attributes_forget(struct shepherd *s)
{
	attributes_let_go(s->names);
	buf_clear(&s->names->want);
	s->names->idle = NULL;
}

static bool has_our_user(const struct shepherd *s)
{
	_cleanup_free_ gid_t *ours = NULL;
	ssize_t n = proc_read_groups(getpid(), &ours);

	for (size_t i = 0; i < s->threads_n; i++) {
		_cleanup_free_ gid_t *groups = NULL;
		pid_t tid = s->threads[i]->t.pid;
		uid_t uids[4];
		gid_t gids[4];

		if (proc_read_uids(tid, uids, gids) < 0 || uids[0] != geteuid() || uids[3] != geteuid() ||
		    gids[3] != getegid())
			return false;
		if (n < 0 || proc_read_groups(tid, &groups) != n ||
		    memcmp(groups, ours, (size_t)n * sizeof(gid_t)) != 0)
			return false;
	}
	return idmap_are_known(s);
}

static struct eyes *open_eyes(const struct shepherd *s)
{
	struct eyes *e = calloc(1, sizeof(*e));
	char path[40];

	if (!e)
		return NULL;
	e->label = -1;
	e->process = pidfd_open(s->pid, 0);
	e->paths = dentries_new(s->pid);
	e->same = e->process >= 0 && e->paths && has_our_user(s);
	if (file_read_small("/proc/self/attr/current", e->own_label, sizeof(e->own_label)) > 0) {
		(void)snprintf(path, sizeof(path), "/proc/%d/attr/current", s->pid);
		e->label = open(path, O_RDONLY | O_CLOEXEC);
		e->same &= e->label >= 0;
	}
	return e;
}

/* A security module may refuse a process even the attributes of a file, and give it another label at any time. */
static bool has_our_label(const struct eyes *e)
{
	char label[LABEL_MOST];
	ssize_t n = e->label < 0 ? 0 : pread(e->label, label, sizeof(label) - 1, 0);

	if (n <= 0)
		return e->label < 0;
	label[n] = '\0';
	return strcmp(label, e->own_label) == 0 || strcmp(label, "unconfined\n") == 0 ||
	       strstr(label, ":unconfined_t:");
}

static void on_idle(void *arg)
{
	struct shepherd *s = arg;
	struct names *n = s->names;

	n->idle = n->asked ? loop_add_timer(s->loop, clock_mono_ns() + IDLE_NS, on_idle, s) : NULL;
	n->asked = false;
	if (!n->idle)
		attributes_let_go(n);
}

/* A process that is being born has a copy of what we hold, and one of vfork() can tell the guest news by memory. */
static bool may_look(struct shepherd *s)
{
	struct names *n = s->names;

	if (shepherd_moves(s) || s->children || s->lent || !files_are_lent(s))
		return false;
	if (!n->idle)
		n->idle = loop_add_timer(s->loop, clock_mono_ns() + IDLE_NS, on_idle, s);
	if (n->idle && !n->eyes)
		n->eyes = open_eyes(s);
	n->asked = true;
	return n->eyes && n->eyes->same && has_our_label(n->eyes);
}

/* ---- looking --------------------------------------------------------------------------------------------------- */

static bool is_on(const struct statx *x, const struct statx *directory)
{
	return x->stx_dev_major == directory->stx_dev_major && x->stx_dev_minor == directory->stx_dev_minor;
}

/* Of what is mounted there we know nothing. */
static void add_fact(struct sight *v, int32_t at, int fd, const struct statx *directory, struct wire_bytes name)
{
	uint32_t i = v->m.facts.count;

	if (i == NAMES_FACTS_MOST || wire_str_copy(v->seen[i].name, sizeof(v->seen[i].name), name) < 0 ||
	    strchr(v->seen[i].name, '/') || names_is_dots(v->seen[i].name) ||
	    !lookup_at(fd, v->seen[i].name, v->want.mask, &v->seen[i].x) || !is_on(&v->seen[i].x, directory))
		return;
	v->seen[i].fd = fd;
	v->facts[i] = (struct wire_names_fact){
	    at, wire_str(v->seen[i].name), {(void *)&v->seen[i].x, sizeof(struct statx)}};
	v->m.facts.count++;
}

/* To ask which it is may be a trip to its server, so that is not done each time. */
static bool is_ours_to_see(struct eyes *e, const struct place *p)
{
	dev_t dev = makedev(p->x.stx_dev_major, p->x.stx_dev_minor);

	if (dev != e->foreign && file_leases_tell_all(p->fd))
		return true;
	e->foreign = dev;
	return false;
}

/* NULL: there are too many. */
static struct place *place_of(struct sight *v, int32_t at)
{
	struct place *p = v->places;

	while (p < v->places + v->places_n && p->at != at)
		p++;
	if (p < v->places + v->places_n)
		return p;
	if (v->places_n == PLACES)
		return NULL;
	v->places_n++;
	*p = (struct place){.at = at, .fd = (int)syscall(SYS_pidfd_getfd, v->eyes->process, at, 0)};
	if (p->fd >= 0 && (!lookup_at(p->fd, "", STATX_BASIC_STATS, &p->x) || !is_ours_to_see(v->eyes, p)))
		(void)close(take_fd(&p->fd));
	if (p->fd < 0)
		return p;
	p->open = S_ISDIR(p->x.stx_mode) && lookup_is_open(p->fd);
	add_fact(v, at, p->fd, &p->x, wire_str(""));
	return p;
}

static void grant_wishes(struct sight *v)
{
	struct wire_names_wish wish;

	while (wire_names_wish_next(&v->want.wishes, &wish)) {
		const struct place *p = wish.at < 0 ? NULL : place_of(v, wish.at);
		struct statx directory;
		int fd = wish.at < 0 ? dentries_descriptor(v->eyes->paths, names_slot(wish.at), &directory) : -1;

		v->wants_cwd |= wish.at == names_at(NAMES_CWD);
		if (p && p->open)
			add_fact(v, wish.at, p->fd, &p->x, wish.name);
		else if (fd >= 0)
			add_fact(v, wish.at, fd, &directory, wish.name);
	}
}

/* A directory that the host has just asked for is one that the guest goes into by paths. Returns our descriptor. */
static int place_for_entries(const struct sight *v, const struct place *p, int32_t *ret_at)
{
	for (uint32_t i = 0; i < v->m.listings.count; i++) {
		struct statx x;
		int fd = dentries_descriptor(v->eyes->paths, v->listings[i].slot, &x);

		*ret_at = names_at(v->listings[i].slot);
		if (fd >= 0 && is_on(&x, &p->x) && x.stx_ino == p->x.stx_ino)
			return fd;
	}
	*ret_at = p->at;
	return p->fd;
}

/* The host cannot wish for entries that it does not know yet. */
static void add_first_entries(struct sight *v, const struct place *p, const uint8_t *entries, size_t n)
{
	unsigned left = p->open ? v->want.first : 0;
	struct names_entry e;
	int32_t place;
	int fd = place_for_entries(v, p, &place);

	for (size_t at = 0; left && names_entry(entries, n, at, &e); at = e.next) {
		if (e.kind & v->want.asks) {
			add_fact(v, place, fd, &p->x, wire_str(e.name));
			left--;
		}
		if (e.kind & v->want.opens)
			return;
	}
}

/* By the guest's own open directory, which then stands where it would at home. If the guest does not take the entries,
 * the host has it rewound. Nothing must show that it was read. */
static int read_opened(struct sight *v, const struct place *p)
{
	bool due = file_access_is_due(file_time(p->x.stx_atime), file_time(p->x.stx_mtime), file_time(p->x.stx_ctime));
	struct statx x;
	ssize_t n;

	if (!v->want.read || p->x.stx_size > NAMES_OPENED_MOST || lookup_notes_reading(p->fd, true, due) ||
	    !lookup_settled(p->fd, &x) || !lookup_same_ctime(&x, &p->x))
		return 0;
	n = lookup_list(p->fd, v->entries, sizeof(v->entries));
	if (n <= 0)
		return lseek(p->fd, 0, SEEK_SET) < 0 ? -errno : 0;
	v->m.entries = (struct wire_bytes){v->entries, (uint32_t)n};
	add_first_entries(v, p, v->entries, (size_t)n);
	return 0;
}

/* Were all facts true just now, and the directories as they were when we began? */
static bool is_steady(const struct sight *v)
{
	struct statx x;

	for (uint32_t i = 0; i < v->m.facts.count; i++) {
		if (!lookup_at(v->seen[i].fd, v->seen[i].name, v->want.mask, &x) ||
		    memcmp(&x, &v->seen[i].x, sizeof(x)) != 0)
			return false;
	}
	for (const struct place *p = v->places; p < v->places + v->places_n; p++) {
		if (p->fd >= 0 && S_ISDIR(p->x.stx_mode) &&
		    (!lookup_at(p->fd, "", STATX_BASIC_STATS, &x) || !lookup_same_ctime(&x, &p->x) ||
		     x.stx_mode != p->x.stx_mode))
			return false;
	}
	return true;
}

/* 1: there is something to tell. */
static int take_sight(struct sight *v, const struct deputy *d, int64_t ret)
{
	struct sysc_question q = sysc_question(d->call.m.nr, d->call.m.args);
	const struct place *opened = q.asks == SYSC_ASKS_OPEN && ret >= 0 ? place_of(v, (int32_t)ret) : NULL;
	const struct place *read = q.asks == SYSC_ASKS_ENTRIES && ret > 0 ? place_of(v, q.fd) : NULL;
	size_t n = d->answer.len;
	int r = 0;

	/* FILE_DIRECT has the attributes of such a file, and they hold only if the REPLY is next. */
	if (opened && opened->fd < 0 && S_ISREG(opened->x.stx_mode))
		return 0;
	dentries_learn(v->eyes->paths, &v->want, &v->m, v->listings);
	if (opened && opened->fd >= 0 && S_ISDIR(opened->x.stx_mode)) {
		v->m.opened = 1;
		v->m.flags = (uint32_t)fcntl(opened->fd, F_GETFL);
		r = read_opened(v, opened);
	}
	if (read && read->fd >= 0) {
		const uint8_t *entries = sysc_answer_bytes(buf_head(&d->answer), &n);

		add_first_entries(v, read, entries, n);
	}
	grant_wishes(v);
	/* Now is the moment. */
	v->m.ended = read && read->fd >= 0 && lookup_at_end(read->fd);
	if (v->wants_cwd)
		lookup_at_cwd(d->s->pid, v->cwd);
	v->m.home_mono_ns = clock_mono_ns();
	if (v->want.check)
		dentries_check(v->eyes->paths, v->want.check, &v->m);
	if (r < 0 || is_steady(v))
		return r < 0 ? r : 1;
	v->m.facts.count = 0;
	/* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): only what was opened has entries */
	if (v->m.entries.len && lseek(opened->fd, 0, SEEK_SET) < 0)
		return -errno;
	v->m.entries = (struct wire_bytes){0};
	return 1;
}

static void map_owners(const struct shepherd *s, struct sight *v)
{
	for (uint32_t i = 0; i < v->m.facts.count; i++) {
		if (!idmap_map(s, &v->seen[i].x.stx_uid, &v->seen[i].x.stx_gid))
			v->m.facts.count = 0;
	}
}

static bool removes_directory(const struct wire_call *m)
{
	return m->nr == SYS_rmdir || (m->nr == SYS_unlinkat && (m->args[2] & AT_REMOVEDIR));
}

int attributes_tell(struct deputy *d, int64_t ret)
{
	struct shepherd *s = d->s;
	struct names *n = s->names;
	static struct sight v;
	int r;

	if (sysc_alters(d->call.m.nr))
		attributes_let_go(n);
	if (n->eyes && n->eyes->paths && sysc_enters(d->call.m.nr))
		dentries_close_all(n->eyes->paths);
	if (n->eyes && n->eyes->paths && ret == 0 && removes_directory(&d->call.m))
		dentries_close_removed(n->eyes->paths);
	if (!n->want.len || wire_names_want_decode(&v.want, buf_head(&n->want), n->want.len) < 0 ||
	    v.want.seq != d->call.m.seq)
		return 0;
	buf_clear(&n->want); /* its bytes stay */
	if (image_is_restart(ret) || !may_look(s))
		return 0;
	v.eyes = n->eyes;
	v.m = (struct wire_names){.seq = v.want.seq, .facts.items = v.facts};
	v.places_n = 0;
	v.wants_cwd = false;
	*v.cwd = '\0';
	r = take_sight(&v, d, ret);
	map_owners(s, &v);
	while (v.places_n)
		cleanup_closep(&v.places[--v.places_n].fd);
	if (r <= 0)
		return r;
	r = *v.cwd ? wire_names_cwd_encode(&(struct wire_names_cwd){v.m.seq, wire_str(v.cwd)}, link_out(s->link)) : 0;
	return r < 0 ? r : wire_names_encode(&v.m, link_out(s->link));
}

int attributes_wanted(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_names_want m;
	int r = wire_names_want_decode(&m, body, n);

	buf_clear(&s->names->want);
	if (r == 0 && !m.seq)
		attributes_let_go(s->names);
	return r < 0 || !m.seq ? r : buf_append(&s->names->want, body, n);
}

/* ---- what the host has done ------------------------------------------------------------------------------------ */

/* The number of a copy was free when the host gave it out, and no call has been made since. */
int attributes_done(struct shepherd *s, const uint8_t *body, size_t n)
{
	static const struct owed_call calls[NAMES_DEED__MAX] = {
	    [NAMES_CLOSE] = {.nr = SYS_close},
	    [NAMES_DUP] = {.nr = SYS_fcntl, .more = {F_DUPFD}},
	    [NAMES_DUP_CLOEXEC] = {.nr = SYS_fcntl, .more = {F_DUPFD_CLOEXEC}},
	    [NAMES_REWIND] = {.nr = SYS_lseek, .more = {0, SEEK_SET}},
	    [NAMES_CLOEXEC] = {.nr = SYS_fcntl, .more = {F_SETFD, FD_CLOEXEC}},
	};
	struct wire_names_deed deed;
	struct wire_names_done m;
	int r = wire_names_done_decode(&m, body, n);

	while (r == 0 && wire_names_deed_next(&m.deeds, &deed)) {
		struct owed_call call;

		if (!deed.what || deed.what >= NAMES_DEED__MAX)
			return -EPROTO;
		call = calls[deed.what];
		call.fd = (int)deed.fd;
		if (deed.what == NAMES_DUP || deed.what == NAMES_DUP_CLOEXEC)
			call.more[1] = deed.to;
		r = deferred_add(s, call);
	}
	return r < 0 || !m.now ? r : deferred_make_soon(s);
}

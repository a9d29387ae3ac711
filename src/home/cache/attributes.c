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
#include "home/checkpoint/undo/inputs.h"
#include "home/core/lookup.h"
#include "home/core/idmap.h"
#include "dentries.h"
#include "home/loan/loans.h"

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
#define LABEL_MOST 256

/* What we need for looking; there while the host asks. */
struct eyes {
	bool same; /* the process has our user and groups; by capabilities it may see more, but not less */
	int label; /* its attr/current, or -1 */
	char own_label[LABEL_MOST];
	struct paths *paths;
};

struct names {
	struct buf want; /* the body of the last NAMES_WANT, until it is answered */
	struct eyes *eyes;
	struct loop *loop;
	struct loop_watch *idle;
	bool asked; /* since that was set */
};

/* One NAMES in the making. */
struct sight {
	struct eyes *eyes;
	struct wire_names_want want;
	struct wire_names m;
	struct wire_names_fact facts[NAMES_FACTS_MOST];
	struct {
		int fd;
		char name[NAME_MAX + 1];
		struct statx x;
	} seen[NAMES_FACTS_MOST];
	struct wire_names_listing listings[NAMES_LEARN_MOST];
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
	cleanup_closep(&e->label);
	dentries_free(e->paths);
	free(e);
}

void attributes_forget(struct names *n)
{
	attributes_let_go(n);
	buf_clear(&n->want);
	n->idle = nullptr;
}

static bool has_our_user(const struct shepherd *s)
{
	_cleanup_free_ gid_t *ours = nullptr;
	ssize_t n = proc_read_groups(getpid(), &ours);

	for (size_t i = 0; i < s->threads_n; i++) {
		_cleanup_free_ gid_t *groups = nullptr;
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

	if (!e)
		return nullptr;
	e->label = -1;
	e->paths = dentries_new(s->pid);
	e->same = e->paths && has_our_user(s);
	if (file_read_small("/proc/self/attr/current", e->own_label, sizeof(e->own_label)) > 0) {
		e->label = open(proc_path(s->pid, "attr/current"), O_RDONLY | O_CLOEXEC);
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
	struct names *n = arg;

	n->idle = n->asked ? loop_add_timer(n->loop, clock_mono_ns() + IDLE_NS, on_idle, n) : nullptr;
	n->asked = false;
	if (!n->idle)
		attributes_let_go(n);
}

/* A process that is being born has a copy of what we hold, and one of vfork() can tell the guest news by memory. */
static bool may_look(struct names *n, struct shepherd *s)
{
	if (shepherd_moves(s) || s->children || s->lent || !loans_are_allowed(s))
		return false;
	n->loop = s->loop;
	if (!n->idle)
		n->idle = loop_add_timer(s->loop, clock_mono_ns() + IDLE_NS, on_idle, n);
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
static void add_fact(struct sight *v, uint8_t slot, int fd, const struct statx *directory, struct wire_bytes name)
{
	uint32_t i = v->m.facts.count;

	if (i == NAMES_FACTS_MOST || wire_str_copy(v->seen[i].name, sizeof(v->seen[i].name), name) < 0 || !name.len ||
	    strchr(v->seen[i].name, '/') || names_is_dots(v->seen[i].name) ||
	    !lookup_at(fd, v->seen[i].name, v->want.mask, &v->seen[i].x) || !is_on(&v->seen[i].x, directory))
		return;
	v->seen[i].fd = fd;
	v->facts[i] = (struct wire_names_fact){
	    slot, wire_str(v->seen[i].name), {(void *)&v->seen[i].x, sizeof(struct statx)}};
	v->m.facts.count++;
}

static void grant_wishes(struct sight *v)
{
	struct wire_names_wish wish;

	while (wire_names_wish_next(&v->want.wishes, &wish)) {
		struct statx directory;
		int fd = dentries_descriptor(v->eyes->paths, wish.slot, &directory);

		if (fd >= 0)
			add_fact(v, wish.slot, fd, &directory, wish.name);
	}
}

/* Were all facts true just now? */
static bool is_steady(const struct sight *v)
{
	struct statx x;

	for (uint32_t i = 0; i < v->m.facts.count; i++) {
		if (!lookup_at(v->seen[i].fd, v->seen[i].name, v->want.mask, &x) ||
		    memcmp(&x, &v->seen[i].x, sizeof(x)) != 0)
			return false;
	}
	return true;
}

static void take_sight(struct sight *v)
{
	dentries_learn(v->eyes->paths, &v->want, &v->m, v->listings);
	grant_wishes(v);
	v->m.home_mono_ns = clock_mono_ns(); /* now is the moment */
	dentries_check(v->eyes->paths, v->want.check, &v->m);
	if (!is_steady(v))
		v->m.facts.count = 0;
}

static void note_inputs(struct shepherd *s, const struct sight *v)
{
	for (uint64_t left = v->m.listed; left; left &= left - 1) {
		struct statx directory;
		int fd = dentries_descriptor(v->eyes->paths, (unsigned)__builtin_ctzll(left), &directory);

		inputs_note_entry(s, fd, "", &directory);
	}
	for (uint32_t i = 0; i < v->m.facts.count; i++)
		inputs_note_entry(s, v->seen[i].fd, v->seen[i].name, &v->seen[i].x);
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
	return call_is(m) == SYSC_IS_RMDIR || (call_is(m) == SYSC_IS_UNLINK && (m->args[2] & AT_REMOVEDIR));
}

void attributes_note_call(struct names *n, const struct deputy *d, int64_t ret)
{
	if (sysc_alters(d->call.m.nr))
		attributes_let_go(n);
	if (n->eyes && n->eyes->paths && sysc_enters(d->call.m.nr))
		dentries_close_all(n->eyes->paths);
	if (n->eyes && n->eyes->paths && ret == 0 && removes_directory(&d->call.m))
		dentries_close_removed(n->eyes->paths);
}

const struct wire_names *attributes_look(struct names *n, struct deputy *d)
{
	struct shepherd *s = d->s;
	static struct sight v;

	if (!n->want.len || wire_names_want_decode(&v.want, buf_head(&n->want), n->want.len) < 0 ||
	    v.want.seq != d->call.m.seq)
		return nullptr;
	buf_clear(&n->want); /* its bytes stay */
	if (!inputs_allow_listings(s) || !may_look(n, s))
		return nullptr;
	v.eyes = n->eyes;
	v.m = (struct wire_names){.seq = v.want.seq, .facts.items = v.facts};
	take_sight(&v);
	note_inputs(s, &v);
	map_owners(s, &v);
	return &v.m;
}

int attributes_wanted(struct names *n, const uint8_t *body, size_t len)
{
	struct wire_names_want m;
	int r = wire_names_want_decode(&m, body, len);

	buf_clear(&n->want);
	if (r == 0 && !m.seq)
		attributes_let_go(n);
	return r < 0 || !m.seq ? r : buf_append(&n->want, body, len);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Programs ask the same again and again: for their ids, whether their output is a terminal, and for the attributes of
 * a file that they have just opened. An entry is valid in one of two ways:
 *
 *   stable   until the guest makes a call that may change it. Only a thread's own calls change its ids, credentials(7),
 *            and an open file that is no terminal never becomes one.
 *   current  until the epoch ends. Home sends these ahead (ANSWERS).
 *
 * Promise: an entry about a descriptor ends with any call that may close or replace that. Must not: keep another error
 * than ENOTTY, or the settings of a terminal, which others change.
 */
#include "answers.h"
#include "guest/answer/answer.h"
#include "guest/memory/access.h"
#include "guest/time/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"

#define ENTRIES 32
#define DATA_MOST 1024 /* the bound of messages.def; some 250 groups */

/* Stands for an id that a user namespace does not map, which another process may still do: user_namespaces(7). So such
 * an answer is not kept, and takes a trip each time. */
static const uint32_t unmapped = 65534;

struct key {
	enum { KEY_NONE, KEY_CALL, KEY_ISATTY, KEY_QUESTION } kind;
	int owner; /* the thread that makes a call; else a descriptor */
	uint64_t what; /* the call's number, or enum sysc_asks */
	uint64_t args[6]; /* of a question, the mask of statx(2) */
};

struct entry {
	struct key key;
	struct stamp stamp; /* of a question; the others are stable */
	int64_t ret;
	size_t bytes;
	alignas(struct stat) uint8_t data[DATA_MOST]; /* of a call, the segments of its REPLY */
};

struct answers {
	struct entry v[ENTRIES];
	size_t n;
	unsigned next; /* to be replaced */
};

struct answers *answers_new(void)
{
	return calloc(1, sizeof(struct answers));
}

static struct key key_of_call(const struct guest_thread *g, unsigned nr, const uint64_t args[6])
{
	struct key k = {KEY_CALL, (int)g->image->tid, nr};

	if (sysc_is(nr, args) == SYSC_IS_ISATTY)
		return (struct key){KEY_ISATTY, (int)args[0]};
	if (!sysc_is_stable(nr, args))
		return (struct key){0};
	memcpy(k.args, args, sysc_nargs(nr) * sizeof(*args));
	return k;
}

static struct key key_about(int fd, enum sysc_asks asks, uint32_t mask)
{
	return (struct key){KEY_QUESTION, fd, asks, {asks == SYSC_ASKS_STATX ? mask : 0}};
}

static const struct entry *find_entry(const struct answers *all, const struct key *k)
{
	for (const struct entry *x = all->v; k->kind && x < all->v + all->n; x++) {
		if (memcmp(&x->key, k, sizeof(*k)) == 0)
			return x;
	}
	return nullptr;
}

static struct entry *add_entry(struct answers *all, struct key k, int64_t ret, struct wire_bytes data)
{
	struct entry *x = all->v;

	while (x < all->v + all->n && x->key.kind)
		x++;
	if (x == all->v + ENTRIES)
		x = &all->v[all->next++ % ENTRIES];
	all->n += x == all->v + all->n;
	x->key = k;
	x->ret = ret;
	x->bytes = data.len;
	if (data.len)
		memcpy(x->data, data.data, data.len);
	return x;
}

void answers_note_call(struct answers *all, const struct guest_thread *g, const struct seccomp_notif *req)
{
	unsigned nr = (unsigned)req->data.nr;
	bool unsettles = sysc_unsettles(nr) || call_is(req) == SYSC_IS_EXIT_THREAD; /* another may get its id */

	for (struct entry *x = all->v; x < all->v + all->n; x++) {
		if (x->key.kind == KEY_CALL
			? unsettles && x->key.owner == g->image->tid
			: x->key.kind && sysc_leaves(nr, call_args(req), x->key.owner) == SYSC_LEAVES_NOTHING)
			x->key.kind = KEY_NONE;
	}
}

static bool is_current(const struct agent *a, const struct entry *x)
{
	return epoch_holds(a->epoch, &x->stamp, EPOCH_FOR_ANSWERS, clock_mono_ns(), agent_clock_is_unread(a));
}

static bool has_path(struct agent *a, const struct sysc_question *q, const char *path)
{
	char asked[FILE_LINK_SIZE];
	size_t n = strlen(path) + 1;

	return agent_read_argument(&a->guest, q->path, asked, n) == 0 && memcmp(asked, path, n) == 0;
}

/* clang asks for the true name of each header. */
static const struct entry *find_link(const struct answers *all, struct agent *a, const struct sysc_question *q)
{
	char link[FILE_LINK_SIZE];

	for (const struct entry *x = all->v; x < all->v + all->n; x++) {
		if (x->key.kind != KEY_QUESTION || x->key.what != SYSC_ASKS_LINK || !is_current(a, x))
			continue;
		(void)snprintf(link, sizeof(link), FILE_LINK, x->key.owner);
		return q->size >= x->bytes && has_path(a, q, link) ? x : nullptr;
	}
	return nullptr;
}

static const struct entry *find_current(const struct answers *all, struct agent *a, const struct sysc_question *q)
{
	const struct key k = key_about(q->fd, q->asks, q->mask);
	const struct entry *x;

	if (q->asks == SYSC_ASKS_LINK)
		return find_link(all, a, q);
	x = q->flags == AT_EMPTY_PATH ? find_entry(all, &k) : nullptr;
	return x && (!q->path || has_path(a, q, "")) && is_current(a, x) ? x : nullptr;
}

int answers_serve(struct answers *all, struct guest_thread *g, const struct seccomp_notif *req,
		  const struct sysc_question *q)
{
	const struct key k = key_of_call(g, (unsigned)req->data.nr, call_args(req));
	const struct entry *x = q->asks ? find_current(all, g->a, q) : find_entry(all, &k);

	if (x)
		return answer_give(g->proc, req->id,
				   &(struct answer){x->ret, {q->out, x->data, x->bytes, .segments = !q->asks}});
	g->fd_may_change = k.kind == KEY_ISATTY && threads_may_change(g->a, 0, k.owner, SYSC_LEAVES_NOTHING);
	return CALL_PASSES;
}

static bool may_stay(const struct guest_thread *g, const struct key *k, int64_t ret, struct wire_bytes out)
{
	/* Another thread may have replaced the descriptor meanwhile, by an earlier or a later call. */
	if (k->kind == KEY_ISATTY)
		return ret == -ENOTTY && !g->fd_may_change && g->call.seq == g->proc->seq;
	return k->kind && ret >= 0 && ret != unmapped && out.len <= DATA_MOST &&
	       !(out.data && memmem(out.data, out.len, &unmapped, sizeof(unmapped)));
}

void answers_replied(struct answers *all, const struct guest_thread *g, int64_t ret, const struct buf *segments)
{
	const struct key k = key_of_call(g, g->call.nr, g->call.args);
	const struct wire_bytes out = {segments->len ? buf_head(segments) : nullptr, segments->len};

	if (may_stay(g, &k, ret, out) && !find_entry(all, &k))
		(void)add_entry(all, k, ret, out);
}

static void forget_current(struct answers *all)
{
	for (struct entry *x = all->v; x < all->v + all->n; x++)
		x->key.kind = x->key.kind == KEY_QUESTION ? KEY_NONE : x->key.kind;
}

int answers_told(struct answers *all, struct agent *a, const uint8_t *body, size_t n)
{
	static const size_t sizes[] = {[SYSC_ASKS_STAT] = sizeof(struct stat),
				       [SYSC_ASKS_STATX] = sizeof(struct statx)};
	const struct guest_thread *g;
	struct wire_cached_answer one;
	struct wire_answers m;
	struct stamp stamp;

	if (wire_answers_decode(&m, body, n) < 0 || m.fd > INT32_MAX)
		return -EPROTO;
	g = threads_last_caller(a, m.seq);
	if (!g || threads_may_change(a, m.seq, (int)m.fd, SYSC_LEAVES_NOTHING))
		return 0;
	forget_current(all);
	stamp = epoch_stamp(a->epoch, g->effects, clock_mono_ns());
	agent_clock_watch_alone(a);
	while (wire_cached_answer_next(&m.answers, &one)) {
		bool link = one.asks == SYSC_ASKS_LINK;

		if (!link && (one.asks >= ARRAY_SIZE(sizes) || !one.asks))
			continue;
		if (link ? !one.data.len : one.data.len != sizes[one.asks])
			return -EPROTO;
		add_entry(all, key_about((int)m.fd, one.asks, one.mask), link ? (int64_t)one.data.len : 0, one.data)
		    ->stamp = stamp;
	}
	return 0;
}

const struct stat *answers_stat(const struct answers *all, const struct agent *a, int fd)
{
	const struct key k = key_about(fd, SYSC_ASKS_STAT, 0);
	const struct entry *x = find_entry(all, &k);

	return x && is_current(a, x) ? (const struct stat *)x->data : nullptr;
}

/* All current ones are about one file. */
void answers_forget_inode(struct answers *all, uint64_t inode)
{
	for (const struct entry *x = all->v; x < all->v + all->n; x++) {
		if (x->key.kind == KEY_QUESTION && x->key.what == SYSC_ASKS_STAT &&
		    ((const struct stat *)x->data)->st_ino == inode)
			forget_current(all);
	}
}

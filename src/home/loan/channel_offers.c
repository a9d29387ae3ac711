/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which pipes and sockets become channels: those that the guest uses often, and whose end no other process has.
 * Promise: a loan that has paid is made again with the next reply, and one that has not takes twice as many trips. One
 * search of the node answers for all descriptors, and a socket or set that the guest has made needs none. Must not:
 * lend one whose other end the process has too, as it could tell by itself that its bytes are late.
 */
#include "channel.h"
#include "direct.h"
#include "home/checkpoint/undo/undo.h"
#include "peers.h"

#include <errno.h>
#include <limits.h>
#include <linux/kcmp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "syscalls/exchange.h"

#define OFTEN 8 /* trips */
#define SELDOM 4096
#define PAID_CALLS 4
#define SURVEY_SHARE 10 /* the next look at all descriptors waits so many times as long as the last one took */
#define PIPE_OWN_NS NSEC_PER_SEC /* so long a search counts for a pipe, which others may open by way of /proc */
/* An entry with these cannot be made again as it is. */
#define SET_FLAGS (EPOLLONESHOT | EPOLLEXCLUSIVE | EPOLLWAKEUP)

/* What we know of a descriptor. */
struct usage {
	ino_t ino; /* 0: not looked at, or a set */
	unsigned trips, enough; /* by which it is due; enough 0: OFTEN */
	bool due;
	enum { OWNER_UNKNOWN, OWNER_GUEST, OWNER_WAITERS, OWNER_OTHERS } owner;
	struct stream_history history;
};

struct offers {
	struct usage *v; /* by descriptor */
	size_t n;
	bool due; /* one may be */
	bool crossed; /* the last offer has met another thread's wait */
	bool spliced;
	uint64_t survey_ns, searched_ns, spread_ns;
	struct waiters waiters; /* of the last search */
};

void offers_forget(struct channels *all)
{
	if (all->offers)
		free(all->offers->v);
	free(take_ptr(all->offers));
}

/* nullptr: there is no room for it. Earlier pointers become invalid. */
static struct usage *usage_of(struct shepherd *s, int fd)
{
	struct channels *of = s->loans->channels;
	struct offers *all = of->offers = of->offers ?: calloc(1, sizeof(*all));
	struct usage *v = all ? table_with_fd(all->v, &all->n, sizeof(*v), fd) : nullptr;

	if (!v)
		return nullptr;
	all->v = v;
	return &v[fd];
}

static void forget_descriptor(struct offers *all, uint64_t fd)
{
	if ((uint32_t)fd < all->n)
		all->v[(uint32_t)fd] = (struct usage){0};
}

static void forget_owners(struct offers *all)
{
	for (size_t i = 0; i < all->n; i++)
		all->v[i].owner = OWNER_UNKNOWN;
}

static void put_off(struct usage *u)
{
	u->enough = MIN(2 * (u->enough ?: OFTEN), SELDOM);
	u->trips = 0;
	u->due = false;
}

/* ---- calls ----------------------------------------------------------------------------------------------------- */

bool call_spreads(const struct deputy *d)
{
	const struct wire_call *m = &d->call.m;

	if (call_is(m) == SYSC_IS_SEND_MESSAGE)
		return sysc_sends_control(m->segments.data, m->segments.len);
	return sysc_leaves(m->nr, m->args, INT_MIN) == SYSC_LEAVES_NOTHING;
}

void offers_note_call(struct deputy *d)
{
	const struct wire_call *m = &d->call.m;
	struct offers *all = usage_of(d->s, 0) ? d->s->loans->channels->offers : nullptr;

	if (!all)
		return;
	if (call_is(m) == SYSC_IS_CLOSE || call_is(m) == SYSC_IS_REPLACE)
		forget_descriptor(all, m->args[call_is(m) == SYSC_IS_REPLACE]);
	if (call_spreads(d)) {
		forget_owners(all);
		all->spread_ns = clock_mono_ns();
	}
	for (size_t i = 0; sysc_splices(m->nr) && i < all->n; i++)
		all->v[i].history.plain = 0;
	all->spliced |= sysc_splices(m->nr);
}

int64_t loans_result(struct deputy *d, int64_t ret)
{
	const struct wire_call *m = &d->call.m;
	struct usage *u = ret == STREAM_RESTORED_ERROR ? usage_of(d->s, (int)m->args[0]) : nullptr;

	if (!u || !u->history.error || descriptor_of(d->s->pid, (int)m->args[0]).ino != u->ino)
		return ret;
	ret = u->history.error;
	u->history.error = 0;
	return ret;
}

static void note_trip(struct shepherd *s, int fd, uint64_t written)
{
	struct usage *u = usage_of(s, fd);

	if (!u)
		return;
	u->history.written += written;
	u->history.plain += written;
	if (u->due || ++u->trips < (u->enough ?: OFTEN))
		return;
	u->due = descriptor_of(s->pid, fd).ino;
	s->loans->channels->offers->due |= u->due;
	if (!u->due)
		put_off(u);
}

/* The process may have opened a lent pipe once more, as /dev/stdout. */
static int recall_doubled(struct shepherd *s, int fd)
{
	ino_t ino = loan_count(&s->loans->table, LOANS_OF(LOAN_CHANNEL)) ? descriptor_of(s->pid, fd).ino : 0;
	struct channel *c;
	int r = 0;

	for (size_t i = 0; r == 0 && (c = channel_next(s, &i));)
		r = ino == c->stream.ino ? loan_recall(s, &c->loan) : 0;
	return r;
}

static int note_result(struct deputy *d, int64_t ret)
{
	const struct wire_call *m = &d->call.m;
	const struct sysc_exchange x = sysc_exchange(m->nr, m->args);
	struct shepherd *s = d->s;
	struct usage *u = call_is(m) == SYSC_IS_MAKE && ret >= 0 ? usage_of(s, (int)ret) : nullptr;

	if (u)
		*u = (struct usage){
		    .owner = d->call.started_ns > s->loans->channels->offers->spread_ns ? OWNER_GUEST : OWNER_UNKNOWN};
	if ((x.reads || x.writes) && (ret > 0 || ret == -EAGAIN))
		note_trip(s, (int)m->args[0], x.writes ? (uint64_t)MAX(ret, 0) : 0);
	return call_is(m) == SYSC_IS_OPEN && ret >= 0 ? recall_doubled(s, (int)ret) : 0;
}

void offers_note_return(struct shepherd *s, const struct channel *c, enum loan_how how, uint64_t served)
{
	struct offers *all = s->loans->channels->offers;

	if (c->waiters.woken || c->in.shared)
		forget_owners(all);
	all->crossed |= how == LOAN_NOT_NOW;
	for (unsigned i = 0; i < c->loan.fds_n; i++) {
		struct usage *u = usage_of(s, c->loan.fds[i]);

		if (!u || u->ino != c->stream.ino)
			continue;
		u->history = c->stream.history;
		if (served >= PAID_CALLS)
			u->enough = 0;
		all->due |= u->due = served >= PAID_CALLS || how == LOAN_NOT_NOW;
		if (!u->due)
			put_off(u);
	}
}

/* ---- who else has them ----------------------------------------------------------------------------------------- */

static bool is_same_file(const struct shepherd *s, int a, int b)
{
	return syscall(SYS_kcmp, s->pid, s->pid, KCMP_FILE, (unsigned long)a, (unsigned long)b) == 0;
}

static bool survey(struct shepherd *s, struct descriptors *ret)
{
	if (descriptors_read(s->pid, ret) < 0)
		return false;
	for (const struct descriptor *x = ret->v; x < ret->v + ret->n; x++) {
		struct usage *u = usage_of(s, x->fd);

		if (!u)
			return false;
		if (u->ino && u->ino != x->ino)
			*u = (struct usage){0};
		u->ino = x->ino;
	}
	return true;
}

static bool knows_owner(const struct offers *all, const struct descriptor *x)
{
	const struct usage *u = &all->v[x->fd];
	bool lasts = u->owner == OWNER_GUEST && x->kind != DESCRIPTOR_PIPE;

	return u->owner && (lasts || clock_mono_ns() < all->searched_ns + PIPE_OWN_NS);
}

/* False: later. */
static bool find_owners(struct shepherd *s, const struct descriptors *own)
{
	static const int owners[] = {
	    [END_OWN] = OWNER_GUEST, [END_OF_WAITERS] = OWNER_WAITERS, [END_SHARED] = OWNER_OTHERS};
	struct offers *all = s->loans->channels->offers;
	_cleanup_free_ struct sharers_end *ends = sharers_may_look(s) ? calloc(own->n + 1, sizeof(*ends)) : nullptr;
	enum sharers_answer answer;
	size_t n = 0;

	if (!ends)
		return false;
	for (const struct descriptor *x = own->v; x < own->v + own->n; x++) {
		if (all->v[x->fd].owner != OWNER_GUEST || x->kind == DESCRIPTOR_PIPE)
			ends[n++].of = *x;
	}
	all->waiters = idle_ancestors_find(s->pid);
	answer = sharers_mark(s, ends, n, &all->waiters);
	all->searched_ns = answer == SHARERS_LATER ? 0 : clock_mono_ns();
	for (size_t i = 0; answer != SHARERS_LATER && i < n; i++)
		all->v[ends[i].of.fd].owner = answer == SHARERS_NONE ? owners[ends[i].is] : OWNER_OTHERS;
	return answer != SHARERS_LATER;
}

/* What others have is looked for again each time, as they may be children that have ended by now. */
static enum sharers_answer others_have(struct shepherd *s, const struct descriptors *own, const struct descriptor *x,
				       uint64_t started_ns)
{
	struct offers *all = s->loans->channels->offers;
	int owner = all->v[x->fd].owner;
	bool stale = owner == OWNER_OTHERS || (owner == OWNER_WAITERS && !idle_ancestors_sleep(&all->waiters));

	if ((!knows_owner(all, x) || stale) && all->searched_ns < started_ns && !find_owners(s, own))
		return SHARERS_LATER;
	return all->v[x->fd].owner == OWNER_OTHERS ? SHARERS_SOME : SHARERS_NONE;
}

static enum sharers_answer others_have_set(struct shepherd *s, const struct descriptors *own, int set,
					   uint64_t started_ns)
{
	const struct descriptor *found = nullptr;

	for (const struct descriptor *x = own->v; x < own->v + own->n; x++) {
		if (x->fd == set)
			found = x;
		else if (x->kind == DESCRIPTOR_SET && is_same_file(s, x->fd, set))
			return SHARERS_SOME;
	}
	for (size_t i = 0; i < own->entries_n; i++) {
		if (own->entries[i].entry.fd == set)
			return SHARERS_SOME;
	}
	return found ? others_have(s, own, found, started_ns) : SHARERS_SOME;
}

enum sharers_answer offers_set_is_own(struct shepherd *s, int set)
{
	_cleanup_(descriptors_release) struct descriptors own = {0};

	return survey(s, &own) ? others_have_set(s, &own, set, clock_mono_ns()) : SHARERS_SOME;
}

/* ---- offering -------------------------------------------------------------------------------------------------- */

/* One look at all descriptors. */
struct round {
	struct deputy *d;
	struct descriptors own;
	uint64_t started_ns;
	int plain_set; /* the last that was found to be so */
};

/* A pipe that was opened anew, as /dev/stdin, has flags of its own. */
static bool has_same_flags(const struct shepherd *s, const struct descriptor *x, int flags)
{
	const int matter = O_ACCMODE | O_NONBLOCK | O_DIRECT | O_ASYNC | O_PATH;
	struct proc_fd info;

	return proc_read_fd(s->pid, x->fd, &info) == 0 && !(((int)info.flags ^ flags) & matter);
}

/* False: the process has its other end. */
static bool find_numbers(const struct round *r, const struct descriptor *of, struct channel *c)
{
	for (const struct descriptor *x = r->own.v; x < r->own.v + r->own.n; x++) {
		if (x == of || !x->ino || (x->ino != of->ino && x->ino != c->stream.peer))
			continue;
		if (x->ino != of->ino || c->loan.fds_n == LOAN_FDS || !has_same_flags(r->d->s, x, c->stream.flags))
			return false;
		c->loan.fds[c->loan.fds_n++] = x->fd;
	}
	return of->kind == DESCRIPTOR_PIPE || c->stream.peer != of->ino;
}

static enum sharers_answer find_entries(struct round *r, struct channel *c)
{
	struct shepherd *s = r->d->s;

	for (const struct set_entry *x = r->own.entries; x < r->own.entries + r->own.entries_n; x++) {
		enum sharers_answer others = SHARERS_NONE;

		if (x->ino != c->stream.ino)
			continue;
		if (c->entries_n == CHANNEL_ENTRIES || !loan_has_fd(&c->loan, x->entry.fd) ||
		    (x->entry.events & SET_FLAGS))
			return SHARERS_SOME;
		if (x->entry.set != r->plain_set)
			others = descriptor_set_is_plain(s->pid, x->entry.set)
				     ? others_have_set(s, &r->own, x->entry.set, r->started_ns)
				     : SHARERS_SOME;
		if (others != SHARERS_NONE)
			return others;
		r->plain_set = x->entry.set;
		c->entries[c->entries_n++] = x->entry;
	}
	return SHARERS_NONE;
}

static bool knows_peer(const struct shepherd *s, struct stream *x)
{
	int r = peers_find(x);

	if (r < 0 && r != -EAGAIN)
		log_some(LOG_INFO_, "process %d: each call on a socket is a trip, as sock_diag does not know it: %s",
			 s->pid, strerror(-r));
	return r == 0;
}

static enum sharers_answer prepare(struct round *r, const struct descriptor *x, struct channel *c)
{
	struct shepherd *s = r->d->s;
	const struct offers *all = s->loans->channels->offers;
	enum sharers_answer others;

	c->stream.history = all->v[x->fd].history;
	c->stream.history.spliced = all->spliced;
	if (c->stream.own < 0 || !stream_suits(&c->stream) || !knows_peer(s, &c->stream) || !find_numbers(r, x, c) ||
	    (channel_writes(c) && direct_forbids_ahead(s)))
		return SHARERS_SOME;
	others = others_have(s, &r->own, x, r->started_ns);
	if (others == SHARERS_NONE && all->v[x->fd].owner == OWNER_WAITERS)
		c->waiters = all->waiters;
	return others == SHARERS_NONE ? find_entries(r, c) : others;
}

static int offer(struct round *r, const struct descriptor *x)
{
	struct shepherd *s = r->d->s;
	struct offers *all = s->loans->channels->offers;
	struct channel c = {
	    .loan = loan_of(LOAN_CHANNEL, 0, x->fd),
	    .stream = {proc_copy_fd(s->pid, x->fd), x->kind == DESCRIPTOR_PIPE ? CHANNEL_PIPE : 0, .ino = x->ino}};
	enum sharers_answer others = prepare(r, x, &c);
	int lent = others == SHARERS_NONE ? channel_lend(r->d, &c) : 0;

	cleanup_closep(&c.stream.own);
	all->due |= all->v[x->fd].due = others == SHARERS_LATER;
	if (!lent && others != SHARERS_LATER)
		put_off(&all->v[x->fd]);
	return MIN(lent, 0);
}

/* The host refuses a channel for which another thread waits at home. The end of that wait is the time for it. */
static bool is_time(const struct deputy *d)
{
	const struct offers *all = d->s->loans->channels->offers;
	const struct wire_call *m = &d->call.m;
	bool waited = sysc_wait(m->nr, m->args).form || sysc_exchange(m->nr, m->args).reads, others = false;

	if (!all || !all->due || clock_mono_ns() < all->survey_ns || d->s->children || shepherd_moves(d->s) ||
	    !loans_are_allowed(d->s))
		return false;
	if (undo_holds(d->s)) /* home has to see the first byte, which is an effect */
		return false;
	for (size_t i = 0; i < d->s->threads_n; i++) {
		if (d->s->threads[i]->part.bytes) /* the host would make all of that write again */
			return false;
		others |= d->s->threads[i] != d && d->s->threads[i]->call.phase != CALL_NONE;
	}
	return !all->crossed || waited || !others;
}

int offers_make(struct deputy *d, int64_t ret)
{
	struct shepherd *s = d->s;
	struct round round = {.d = d, .plain_set = -1};
	struct offers *all;
	uint64_t used;
	int r = note_result(d, ret);

	if (r < 0 || !is_time(d))
		return r;
	all = s->loans->channels->offers;
	all->due = all->crossed = false;
	round.started_ns = clock_mono_ns();
	used = clock_cpu_ns();
	for (size_t i = 0, n = survey(s, &round.own) ? round.own.n : 0; r == 0 && i < n; i++) {
		const struct descriptor *x = &round.own.v[i];

		if (x->ino && all->v[x->fd].due && !loan_by_fd(&s->loans->table, LOANS_ALL, x->fd))
			r = offer(&round, x);
	}
	descriptors_release(&round.own);
	all->survey_ns = clock_mono_ns() + (clock_cpu_ns() - used) * SURVEY_SHARE;
	return r;
}

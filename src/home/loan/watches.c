/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The host asks whether descriptors are ready, and we watch those that are not. They are then quiet: the host answers
 * waits for them until we tell it that one has stirred.
 * Promise: a watch ends before the deputy may close or replace its descriptor. Must not: poll what would lose an event
 * by that (descriptors.c), or a set to which another process could add such a thing.
 */
#include "channel.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/file.h"

#define EVENTS (POLLIN | POLLPRI | POLLOUT | POLLRDNORM | POLLRDBAND | POLLWRNORM | POLLWRBAND | POLLMSG | POLLRDHUP)

struct watch {
	enum watch_state state;
	int own; /* with WATCH_STIRRED and WATCH_QUIET */
	bool set;
};

struct watches {
	struct watch *v; /* by descriptor */
	size_t n, copies;
};

static bool has_copy(const struct watch *w)
{
	return w->state == WATCH_STIRRED || w->state == WATCH_QUIET;
}

static struct watch *find_watch(const struct shepherd *s, int fd)
{
	const struct watches *all = s->loans->channels->watches;

	return all && (size_t)fd < all->n && all->v[fd].state ? &all->v[fd] : nullptr;
}

/* nullptr: out of memory. */
static struct watch *place_for(struct channels *of, int fd)
{
	struct watches *all = of->watches = of->watches ?: calloc(1, sizeof(*all));
	struct watch *v = all ? table_with_fd(all->v, &all->n, sizeof(*v), fd) : nullptr;

	if (!v)
		return nullptr;
	all->v = v;
	return &v[fd];
}

static int put_news(struct shepherd *s, uint64_t question, const struct wire_watch_news *v, uint32_t n)
{
	const struct wire_watch_told m = {question, clock_mono_ns(), {.items = v, .count = n}};

	s->loans->channels->news = true;
	return wire_watch_told_encode(&m, link_out(s->link));
}

/* Only a set becomes quiet unasked. */
static int tell_state(struct shepherd *s, int fd, const struct watch *w)
{
	return put_news(s, 0, &(struct wire_watch_news){fd, w->state, w->set, w->state == WATCH_QUIET ? POLLIN : 0}, 1);
}

static int end_watch(struct shepherd *s, int fd, bool tell)
{
	struct watch *w = find_watch(s, fd);

	if (!w)
		return 0;
	if (has_copy(w)) {
		stirs_close(s, &w->own);
		s->loans->channels->watches->copies--;
	}
	*w = (struct watch){0};
	return tell ? tell_state(s, fd, w) : 0;
}

int watches_end(struct shepherd *s, bool tell)
{
	const struct watches *all = s->loans->channels->watches;
	int r = 0;

	for (size_t fd = 0; r == 0 && all && fd < all->n; fd++)
		r = end_watch(s, (int)fd, tell);
	return r;
}

void watches_forget(struct channels *of)
{
	_cleanup_free_ struct watches *all = take_ptr(of->watches);

	for (size_t fd = 0; all && fd < all->n; fd++) {
		if (has_copy(&all->v[fd]))
			(void)close(all->v[fd].own);
	}
	if (all)
		free(all->v);
}

int watch_stirred(struct shepherd *s, int fd)
{
	struct watch *w = find_watch(s, fd);

	if (!w || w->state != WATCH_QUIET)
		return 0;
	w->state = WATCH_STIRRED;
	return tell_state(s, fd, w);
}

/* ---- questions ------------------------------------------------------------------------------------------------- */

static bool may_change(const struct deputy *d, int fd)
{
	const struct wire_call *m = &d->call.m;

	if (call_is(m) == SYSC_IS_SEND_MESSAGE && !call_spreads(d))
		return false;
	return sysc_leaves(m->nr, m->args, fd) == SYSC_LEAVES_NOTHING;
}

static bool is_in_use(const struct shepherd *s, int fd)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		const struct deputy *d = s->threads[i];
		bool fills = call_is(&d->call.m) == SYSC_IS_EPOLL_CTL && (int)d->call.m.args[0] == fd;

		if (d->call.phase != CALL_NONE && (fills || may_change(d, fd)))
			return true;
	}
	return false;
}

/* It stays WATCH_NONE if that cannot be decided just now. */
static void begin_watch(struct shepherd *s, int fd, struct watch *w)
{
	struct watches *all = s->loans->channels->watches;
	enum descriptor_kind kind = descriptor_of(s->pid, fd).kind;
	enum sharers_answer others = SHARERS_NONE;

	if (is_in_use(s, fd))
		return;
	if (kind == DESCRIPTOR_SET)
		others = descriptor_set_is_plain(s->pid, fd) ? offers_set_is_own(s, fd) : SHARERS_SOME;
	if (others == SHARERS_LATER)
		return;
	w->set = kind == DESCRIPTOR_SET;
	w->own = kind && others == SHARERS_NONE && all->copies < WATCHES_MOST ? proc_copy_fd(s->pid, fd) : -1;
	w->state = w->own < 0 ? WATCH_NEVER : WATCH_STIRRED;
	all->copies += has_copy(w);
}

/* What comes between the two steps fires the watch at once. */
static struct wire_watch_news look_at(struct shepherd *s, int fd, struct watch *w, uint32_t events)
{
	struct pollfd p = {.fd = w->own, .events = (short)(events & EVENTS)};
	struct wire_watch_news news = {.fd = fd, .state = w->state, .set = w->set};

	if (!has_copy(w) || poll(&p, 1, 0) < 0)
		return news;
	news.ready = (uint16_t)p.revents;
	news.quiet = events & ~news.ready;
	w->state = WATCH_STIRRED;
	if (!(p.revents & (POLLERR | POLLHUP)) && (news.quiet || !news.ready) &&
	    stirs_watch(s, w->own, (news.quiet & EVENTS) | EPOLLONESHOT, STIR_WATCH, (uint32_t)fd) == 0)
		w->state = WATCH_QUIET;
	news.state = w->state;
	return news;
}

int watches_asked(struct shepherd *s, const uint8_t *body, size_t n)
{
	static struct wire_watch_news news[WATCHES_MOST];
	bool serves = s->state == SHEPHERD_RUNS && loans_are_allowed(s), ready = false;
	struct wire_watch_wish wish;
	struct wire_watch_ask m;
	uint32_t k = 0;
	int r = wire_watch_ask_decode(&m, body, n);

	while (r == 0 && wire_watch_wish_next(&m.wishes, &wish)) {
		struct watch *w;

		if ((uint32_t)wish.fd >= WATCH_FDS)
			return -EPROTO;
		w = serves ? place_for(s->loans->channels, wish.fd) : nullptr;
		if (w && !w->state)
			begin_watch(s, wish.fd, w);
		news[k] = w ? look_at(s, wish.fd, w, wish.events) : (struct wire_watch_news){.fd = wish.fd};
		ready |= news[k].ready && !news[k].set;
		k++;
	}
	if (r == 0)
		r = stirs_tell(s);
	for (uint32_t i = 0; i < k; i++) /* one may have stirred meanwhile */
		news[i].state = find_watch(s, news[i].fd) ? find_watch(s, news[i].fd)->state : WATCH_NONE;
	if (r == 0 && ready && stirs_signal_is_due(s)) { /* the deputy is to make that wait */
		for (uint32_t i = 0; i < k; i++)
			news[i] = (struct wire_watch_news){.fd = news[i].fd};
	}
	return r < 0 ? r : put_news(s, m.question, news, k);
}

/* ---- calls of the deputy --------------------------------------------------------------------------------------- */

static bool spoils_set(const struct shepherd *s, const struct wire_call *m)
{
	enum descriptor_kind kind;

	if (call_is(m) != SYSC_IS_EPOLL_CTL || !find_watch(s, (int)m->args[0]))
		return false;
	if (!has_copy(find_watch(s, (int)m->args[0]))) /* it may suit without this entry */
		return (int)m->args[1] == EPOLL_CTL_DEL;
	kind = (int)m->args[1] == EPOLL_CTL_ADD ? descriptor_of(s->pid, (int)m->args[2]).kind : DESCRIPTOR_PLAIN;
	return kind == DESCRIPTOR_OTHER || kind == DESCRIPTOR_SET;
}

int watches_note_call(struct deputy *d)
{
	const struct wire_call *m = &d->call.m;
	struct shepherd *s = d->s;
	int r = 0;

	if (!s->loans->channels->watches)
		return 0;
	if (call_spreads(d) || sysc_ends_process(m->nr, m->args, s->threads_n == 1))
		return watches_end(s, true);
	for (unsigned i = 0; r == 0 && i < sysc_nargs(m->nr); i++) {
		int fd = (int)m->args[i];

		if (find_watch(s, fd) && (may_change(d, fd) || (i == 0 && spoils_set(s, m))))
			r = end_watch(s, fd, true);
	}
	return r;
}

/* The host has the deputy take the events of a set that has stirred, and would ask about it next. */
int watches_after_call(struct deputy *d, int64_t ret)
{
	const struct wire_call *m = &d->call.m;
	struct watch *w = call_is(m) == SYSC_IS_EPOLL_WAIT ? find_watch(d->s, (int)m->args[0]) : nullptr;

	if (call_is(m) == SYSC_IS_MAKE && ret >= 0) /* the host may have closed what had this number */
		return end_watch(d->s, (int)ret, true);
	if (!w || w->state != WATCH_STIRRED || look_at(d->s, (int)m->args[0], w, POLLIN).state != WATCH_QUIET)
		return 0;
	return tell_state(d->s, (int)m->args[0], w);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What home has told of descriptors that are no channels (src/home/loan/watches.c). That one is not ready holds until
 * home says otherwise. That it is ready holds only for the waits that had begun when home said so.
 * Must not: know what a descriptor stands for.
 */
#include "channel.h"
#include "guest/core/link.h"
#include "guest/time/clock.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define ALWAYS (POLLERR | POLLHUP | POLLNVAL)

struct watch {
	enum watch_state state;
	bool set;
	uint32_t quiet, ready;
	uint64_t heard; /* the tick of `ready`, or at which home had no answer */
	uint64_t question; /* that is not answered yet; 0: none */
};

/* The next question. */
static struct wire_watch_wish wishes[WATCHES_MOST];
static uint32_t wishes_n;
static uint64_t questions;

static struct watch *find_watch(const struct agent *a, int fd)
{
	const struct channels *all = a->loans->channels;

	return (size_t)fd < all->watches_n ? &all->watches[fd] : nullptr;
}

/* nullptr: there is no room for it. */
static struct watch *place_for(struct agent *a, int fd)
{
	struct channels *all = a->loans->channels;
	struct watch *v = table_with_fd(all->watches, &all->watches_n, sizeof(*v), fd);

	if (!v)
		return nullptr;
	all->watches = v;
	return &v[fd];
}

/* A probe that is under way may miss what has joined the set. */
void watch_forget(struct agent *a, int fd)
{
	if (find_watch(a, fd))
		*find_watch(a, fd) = (struct watch){.heard = ++a->loans->channels->tick};
}

void watches_forget(struct channels *all)
{
	free(take_ptr(all->watches));
	all->watches_n = 0;
}

bool watch_is_set(const struct agent *a, int fd)
{
	const struct watch *w = find_watch(a, fd);

	return w && w->set && (w->state == WATCH_QUIET || w->state == WATCH_STIRRED);
}

static enum verdict wish(const struct guest_thread *g, int fd, struct watch *w, uint32_t events)
{
	if (!w || w->state == WATCH_NEVER || (w->state == WATCH_NONE && w->heard > g->wait.tick))
		return VERDICT_HOME;
	if (!w->question) {
		w->question = questions + 1;
		wishes[wishes_n++] = (struct wire_watch_wish){fd, events | (w->state == WATCH_QUIET ? w->quiet : 0)};
	}
	return VERDICT_ASKED;
}

enum verdict watch_judge(struct guest_thread *g, const struct pollfd *p, short *ret_found)
{
	struct watch *w = place_for(g->a, p->fd);
	uint32_t events = (uint16_t)p->events;

	*ret_found = (short)(w && w->heard > g->wait.tick ? w->ready & (events | ALWAYS) : 0);
	if (*ret_found || (w && w->state == WATCH_QUIET && !(events & ~w->quiet)))
		return VERDICT_KNOWN;
	return wish(g, p->fd, w, events);
}

enum verdict watch_judge_set(struct guest_thread *g, int set, bool *ret_stirred)
{
	struct watch *w = place_for(g->a, set);

	*ret_stirred = !w || w->state != WATCH_QUIET || !(w->quiet & POLLIN);
	if (watch_is_set(g->a, set))
		return VERDICT_KNOWN;
	return w && w->state ? VERDICT_HOME : wish(g, set, w, POLLIN);
}

int watches_ask(struct agent *a)
{
	struct wire_watch_ask m = {.wishes = {.items = wishes, .count = wishes_n}};
	int r;

	if (!wishes_n)
		return 0;
	wishes_n = 0;
	m.question = ++questions;
	r = writes_end(a);
	if (r == 0)
		r = wire_watch_ask_encode(&m, link_out(a->link));
	return r < 0 ? r : agent_send(a);
}

static void take_news(struct channels *all, struct watch *w, const struct wire_watch_news *news, uint64_t question)
{
	if (question && question != w->question)
		return;
	if (question) {
		*w = (struct watch){news->state, news->set, news->quiet, news->ready, all->tick};
		if (!news->state) /* it lends nothing just now */
			all->empty_waits = 0;
	} else if (!news->state) {
		*w = (struct watch){.heard = all->tick, .question = w->question};
	} else if (w->state) {
		w->state = news->state;
		w->quiet = news->quiet;
	}
}

int watches_told(struct agent *a, const uint8_t *body, size_t n)
{
	struct channels *all = a->loans->channels;
	struct wire_watch_news news;
	struct wire_watch_told m;

	if (wire_watch_told_decode(&m, body, n) < 0)
		return -EPROTO;
	all->tick++;
	while (wire_watch_news_next(&m.news, &news)) {
		if (news.state >= WATCH_STATE__MAX)
			return -EPROTO;
		if (find_watch(a, news.fd))
			take_news(all, find_watch(a, news.fd), &news, m.question);
	}
	if (m.question)
		loop_arrived(a->loop, 0);
	agent_clock_heard(a, m.home_mono_ns);
	a->loans_due = true;
	return 0;
}

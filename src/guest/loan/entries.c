/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * While a channel is lent, we keep its entries of epoll sets, and home's sets lack them.
 * Promise: an edge is never lost; one more may come when a loan begins or ends. Must not: keep an entry that home could
 * not make again as it is, or one of a set on which another thread waits at home.
 */
#include "channel.h"
#include "guest/memory/access.h"

#include <errno.h>
#include <sys/epoll.h>
#include <sys/param.h>

#define INPUT (EPOLLIN | EPOLLRDNORM)
#define OUTPUT (EPOLLOUT | EPOLLWRNORM | EPOLLWRBAND)
#define KNOWN (INPUT | OUTPUT | EPOLLPRI | EPOLLRDBAND | EPOLLERR | EPOLLHUP | EPOLLRDHUP | EPOLLET)

bool entries_have_set(const struct channel *c, int set)
{
	for (size_t i = 0; i < c->entries_n; i++) {
		if (c->entries[i].set == set)
			return true;
	}
	return false;
}

bool entries_any(const struct agent *a, int set)
{
	const struct channel *c;

	for (size_t i = 0; (c = channel_next(a, &i));) {
		if (entries_have_set(c, set))
			return true;
	}
	return false;
}

void entries_note_edge(struct channel *c, uint32_t events)
{
	for (size_t i = 0; i < c->entries_n; i++)
		c->edges[i] |= events;
}

/* ---- epoll_ctl() ----------------------------------------------------------------------------------------------- */

static bool may_join(struct agent *a, const struct channel *c, int set)
{
	const struct channel joined = {.entries = {{.set = set}}, .entries_n = 1};

	for (size_t i = 0; i < a->guest.threads_n; i++) {
		const struct agent_call *x = &a->guest.threads[i]->call;

		if (x->phase == CALL_AT_HOME && waits_concern(a, &joined, x->nr, x->args))
			return false;
	}
	return c->entries_n < CHANNEL_ENTRIES && (watch_is_set(a, set) || entries_any(a, set));
}

int entries_control(struct guest_thread *g, const struct seccomp_notif *req)
{
	const uint64_t *args = call_args(req);
	int set = (int)args[0], op = (int)args[1], fd = (int)args[2];
	struct channel *c = channel_by_fd(g->a, fd);
	struct epoll_event e;
	size_t i = 0;

	while (c && i < c->entries_n && (c->entries[i].set != set || c->entries[i].fd != fd))
		i++;
	if (!c || (op == EPOLL_CTL_ADD ? i < c->entries_n || !may_join(g->a, c, set) : i == c->entries_n))
		return CALL_PASSES;
	if (op == EPOLL_CTL_DEL) {
		c->entries[i] = c->entries[--c->entries_n];
		c->edges[i] = c->edges[c->entries_n];
		return answer_value(g->proc, req->id, 0);
	}
	if ((op != EPOLL_CTL_ADD && op != EPOLL_CTL_MOD) || agent_mem_read(g->proc, args[3], &e, sizeof(e)) < 0 ||
	    (e.events & ~(uint32_t)KNOWN))
		return CALL_PASSES;
	c->entries[i] = (struct channel_entry){set, fd, e.events, .data = e.data.u64};
	c->edges[i] = EPOLLIN | EPOLLOUT;
	c->entries_n += op == EPOLL_CTL_ADD;
	c->served++;
	g->a->loans_due = true; /* another thread may wait on the set */
	return answer_value(g->proc, req->id, 0);
}

/* ---- epoll_wait() ---------------------------------------------------------------------------------------------- */

/* An edge reports all that is ready. A socket that is writable all along must not keep asking for room. */
static int judge_entry(struct guest_thread *g, struct channel *c, size_t i, bool waits, uint32_t *ret_events)
{
	uint32_t events = c->entries[i].events, edges = events & EPOLLET ? c->edges[i] : EPOLLIN | EPOLLOUT, found = 0;
	int in = VERDICT_KNOWN, out = VERDICT_KNOWN;

	if (channel_reads(c) && (events & INPUT))
		in = channel_judge_input(g, c, waits, &found);
	else if (channel_reads(c) && (c->type == CHANNEL_PIPE || (events & EPOLLRDHUP))) /* it waits for the end */
		in = VERDICT_HOME;
	if (channel_writes(c) && (events & OUTPUT) && ((edges & EPOLLOUT) || channel_is_writable(c)))
		out = channel_judge_output(g->a, c, &found);
	edges &= (events & INPUT ? EPOLLIN : 0) | (events & OUTPUT ? EPOLLOUT : 0);
	*ret_events = found & edges ? found & events : 0;
	return in < 0 || out < 0 ? MIN(in, out) : MAX(in, out);
}

int entries_judge(struct guest_thread *g, int set, bool waits, size_t *ret_ready)
{
	int verdict = VERDICT_KNOWN;
	struct channel *c;

	for (size_t k = 0; (c = channel_next(g->a, &k));) {
		for (size_t i = 0; i < c->entries_n; i++) {
			uint32_t events = 0;
			int r = c->entries[i].set == set ? judge_entry(g, c, i, waits, &events) : VERDICT_KNOWN;

			if (r < 0)
				return r;
			verdict = MAX(verdict, r);
			*ret_ready += events != 0;
		}
	}
	return verdict;
}

/* Channels take turns at coming first. */
int entries_report(struct guest_thread *g, int set, uint64_t to, size_t most, uint64_t before_seq)
{
	static struct epoll_event events[CHANNELS_MOST * CHANNEL_ENTRIES];
	const struct loan_table *all = &g->a->loans->table;
	size_t n = 0, first = g->a->loans->channels->turn++ / 2;

	for (size_t k = 0; k < all->n; k++) {
		struct channel *c = (struct channel *)all->v[(first + k) % all->n];

		for (size_t i = 0; c->loan.kind == LOAN_CHANNEL && c->seq < before_seq && i < c->entries_n && n < most;
		     i++) {
			uint32_t found = 0;

			if (c->entries[i].set != set || judge_entry(g, c, i, false, &found) < 0 || !found)
				continue;
			events[n++] = (struct epoll_event){found, {.u64 = c->entries[i].data}};
			c->edges[i] &= ~found;
			c->served++;
		}
	}
	return answer_write(g->proc, (struct answer_out){to, events, n * sizeof(*events)}) < 0 ? -EFAULT : (int)n;
}

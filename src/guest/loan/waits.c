/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * poll(), select() and epoll_wait() are answered here if each of their descriptors is a channel, or one that home
 * watches. The deputy takes the events of a set that has stirred, by a *probe*: the same call without a timeout.
 * Promise: a wait lasts no shorter than it asks for, by the guest's own clock. What is left of it after HOLD_NS is made
 * at home, and its channels go back. Must not: answer one that has a signal mask of its own.
 */
#include "channel.h"
#include "guest/time/clock.h"

#include <errno.h>
#include <limits.h>
#include <sys/epoll.h>
#include <sys/param.h>

#define EMPTY_WAITS 8 /* at home, after which those without a channel are worth a watch */
#define INPUT (POLLIN | POLLRDNORM)
#define OUTPUT (POLLOUT | POLLWRNORM | POLLWRBAND)

static struct wait_list list; /* of the call at hand */

static uint64_t time_left(const struct guest_thread *g)
{
	const struct guest_wait *w = &g->wait;
	uint64_t passed = clock_mono_ns() - w->since_ns;
	int64_t now;

	if (!w->timeout_ns || w->timeout_ns == FOR_EVER)
		return w->timeout_ns;
	now = agent_clock_now(g->a, CLOCK_MONOTONIC);
	if (w->since_home >= 0 && now >= w->since_home)
		passed = MIN(passed, (uint64_t)(now - w->since_home));
	return w->timeout_ns - MIN(passed, w->timeout_ns);
}

static void shorten(struct guest_thread *g, struct seccomp_notif *req)
{
	if (g->wait.timeout_ns)
		wait_list_shorten(g->a, (unsigned)req->data.nr, (uint64_t *)req->data.args, time_left(g));
}

int64_t loans_interrupt(struct guest_thread *g)
{
	if (g->wait.stage == WAIT_IS_HERE)
		shorten(g, &g->held);
	return g->wait.code;
}

/* The call is taken up again at once, with these arguments, and passes. */
static int send_home(struct guest_thread *g, const struct seccomp_notif *req, enum wait_stage stage)
{
	g->wait.stage = stage;
	g->a->loans_due = true;
	return answer_later(g, CALL_AWAITS, req, 0);
}

static int leave_to_home(struct guest_thread *g, struct seccomp_notif req)
{
	if (!g->wait.held)
		return CALL_PASSES;
	shorten(g, &req);
	return send_home(g, &req, WAIT_LEAVES);
}

static int hold(struct guest_thread *g, const struct seccomp_notif *req, enum verdict v, uint64_t left)
{
	int r = v == VERDICT_ASKED
		    ? held_for_answer(g, req)
		    : held_on(g, req, -ERESTARTNOHAND_, left == FOR_EVER ? left : clock_mono_ns() + left);

	return r == CALL_PASSES ? leave_to_home(g, *req) : r;
}

static int answer_wait(struct guest_thread *g, struct seccomp_notif req, int64_t ready)
{
	if (ready < 0)
		return leave_to_home(g, req);
	epoch_note(g->a->epoch, EPOCH_EFFECT); /* time has passed, or the guest learns something */
	shorten(g, &req);
	return held_answer(g, &req, ready, !g->wait.timeout_ns);
}

/* ---- poll() and select() --------------------------------------------------------------------------------------- */

static int judge_channel(struct guest_thread *g, struct channel *c, short events, bool waits, short *ret_found)
{
	uint32_t found = 0;
	int in = VERDICT_KNOWN, out = VERDICT_KNOWN;

	if (channel_reads(c) && (events & INPUT))
		in = channel_judge_input(g, c, waits, &found);
	else if (channel_reads(c) && (c->type == CHANNEL_PIPE || (events & POLLRDHUP))) /* it waits for the end */
		in = VERDICT_HOME;
	if (channel_writes(c) && (events & OUTPUT))
		out = channel_judge_output(g->a, c, &found);
	*ret_found = (short)(found & (uint16_t)events);
	c->served += *ret_found != 0;
	return in < 0 || out < 0 ? MIN(in, out) : MAX(in, out);
}

static int judge_one(struct guest_thread *g, size_t i, bool waits)
{
	const struct pollfd *p = &list.v[i];
	struct loan *l = p->fd < 0 ? nullptr : loan_by_fd(&g->a->loans->table, LOANS_ALL, p->fd);
	enum verdict v;

	list.found[i] = 0;
	if (l && l->kind == LOAN_CHANNEL)
		return judge_channel(g, (struct channel *)l, p->events, waits, &list.found[i]);
	if (p->fd < 0 || l || entries_any(g->a, p->fd))
		return p->fd < 0 ? VERDICT_KNOWN : VERDICT_HOME;
	v = watch_judge(g, p, &list.found[i]);
	return list.found[i] && !wait_list_counts(&list, i) ? VERDICT_HOME : v; /* no watch passes over an end */
}

static int serve_list(struct guest_thread *g, const struct seccomp_notif *req, uint64_t left)
{
	int verdict = VERDICT_KNOWN, r = 0;
	bool ready = false;

	for (size_t i = 0; r >= 0 && verdict != VERDICT_HOME && i < list.n; i++) {
		r = judge_one(g, i, left);
		verdict = MAX(verdict, r);
		ready |= wait_list_counts(&list, i);
	}
	if (r >= 0)
		r = watches_ask(g->a);
	if (r < 0 || verdict == VERDICT_HOME)
		return r < 0 ? r : leave_to_home(g, *req);
	if (verdict == VERDICT_ASKED || (!ready && left))
		return hold(g, req, verdict, left);
	return answer_wait(g, *req, wait_list_write(g->a, call_args(req), &list));
}

/* ---- epoll_wait() ---------------------------------------------------------------------------------------------- */

/* If the channels alone would fill the result, they and the rest take turns. */
static int probe_set(struct guest_thread *g, const struct seccomp_notif *req, size_t ready)
{
	struct seccomp_notif probe = *req;
	size_t most = (uint32_t)req->data.args[2];

	probe.data.args[2] = ready < most ? most - ready : MAX(most / 2, 1);
	probe.data.args[3] = 0;
	g->wait.whole = *req;
	g->wait.held = true;
	return send_home(g, &probe, WAIT_PROBES);
}

static int serve_set(struct guest_thread *g, const struct seccomp_notif *req, uint64_t left)
{
	const uint64_t *args = call_args(req);
	struct channels *all = g->a->loans->channels;
	int set = (int)args[0], most = (int)args[2], own, r;
	enum verdict v;
	size_t ready = 0;
	bool stirred;

	if (most <= 0 || most > INT_MAX / (int)sizeof(struct epoll_event))
		return CALL_PASSES;
	v = watch_judge_set(g, set, &stirred);
	own = v == VERDICT_HOME ? VERDICT_HOME : entries_judge(g, set, left, &ready);
	r = own < 0 ? own : watches_ask(g->a);
	if (r < 0 || own == VERDICT_HOME)
		return r < 0 ? r : leave_to_home(g, *req);
	if (v == VERDICT_ASKED || own == VERDICT_ASKED)
		return hold(g, req, VERDICT_ASKED, left);
	if (stirred && !entries_any(g->a, set))
		return leave_to_home(g, *req);
	stirred &= !(g->wait.probed && (!left || ready)) && !(most == 1 && ready && all->turn % 2);
	if (stirred && signals_wait(g))
		return leave_to_home(g, *req);
	if (stirred)
		return probe_set(g, req, ready);
	if (!ready && left)
		return hold(g, req, VERDICT_KNOWN, left);
	return answer_wait(g, *req, entries_report(g, set, args[1], (size_t)most, UINT64_MAX));
}

int loans_finish_wait(struct guest_thread *g, int64_t ret)
{
	const uint64_t *args = call_args(&g->wait.whole);
	struct agent *a = g->a;
	int more;

	if (g->wait.id != g->call.id || g->wait.stage != WAIT_PROBES || ret < 0)
		return answer_value(&a->guest, g->call.id, ret);
	if (!ret) {
		g->wait.probed = true;
		return send_home(g, &g->wait.whole, WAIT_IS_HERE);
	}
	more = entries_report(g, (int)args[0], args[1] + (uint64_t)ret * sizeof(struct epoll_event),
			      (uint32_t)args[2] - MIN((uint64_t)ret, (uint32_t)args[2]), g->call.seq);
	return answer_value(&a->guest, g->call.id, ret + MAX(more, 0));
}

/* ---- which are served ------------------------------------------------------------------------------------------ */

static bool has_channel(const struct agent *a, const uint64_t args[6])
{
	for (size_t i = 0; i < list.n; i++) {
		if (channel_by_fd(a, list.v[i].fd))
			return true;
	}
	return list.is.form == SYSC_EPOLL && entries_any(a, (int)args[0]);
}

/* Without a channel, only a wait that may end here saves a trip. One without descriptors is a sleep. */
static bool pays(const struct agent *a, const uint64_t args[6])
{
	bool quiet = a->loans->channels->empty_waits >= EMPTY_WAITS && list.timeout_ns < HOLD_NS;

	return has_channel(a, args) || (quiet && (list.n || list.is.form == SYSC_EPOLL));
}

int waits_serve(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct guest_wait *w = &g->wait;
	struct agent *a = g->a;
	bool begun = w->id == req->id;

	if (g->reissue.place == REISSUE_AT_HOME || (begun && w->stage != WAIT_IS_HERE) ||
	    (!begun && a->loans->channels->empty_waits < EMPTY_WAITS && !channel_next(a, &(size_t){0})) ||
	    !wait_list_read(a, (unsigned)req->data.nr, call_args(req), &list) || list.is.mask ||
	    list.is.unit == SYSC_FIXED_TIMESPEC)
		return CALL_PASSES;
	if (!pays(a, call_args(req)))
		return begun ? leave_to_home(g, *req) : CALL_PASSES;
	if (held_begin(g, req)) {
		w->timeout_ns = list.timeout_ns;
		w->since_home = list.timeout_ns ? agent_clock_now(a, CLOCK_MONOTONIC) : -1;
	}
	return (list.is.form == SYSC_EPOLL ? serve_set : serve_list)(g, req, time_left(g));
}

void waits_note_reply(struct guest_thread *g, int64_t ret)
{
	struct channels *all = g->a->loans->channels;

	if (!ret && all->empty_waits < EMPTY_WAITS && sysc_wait(g->call.nr, g->call.args).form)
		all->empty_waits++;
}

bool waits_concern(struct agent *a, const struct channel *c, unsigned nr, const uint64_t args[6])
{
	static struct wait_list other;
	const struct sysc_wait is = sysc_wait(nr, args);

	for (size_t i = 0; i < c->entries_n; i++) {
		if (sysc_leaves(nr, args, c->entries[i].set) != SYSC_LEAVES_ALL)
			return true;
	}
	if (is.form == SYSC_EPOLL)
		return entries_have_set(c, (int)args[0]);
	if (!is.form)
		return sysc_is(nr, args) == SYSC_IS_RESTART;
	if (!wait_list_read(a, nr, args, &other))
		return true;
	for (size_t i = 0; i < other.n; i++) {
		if (loan_has_fd(&c->loan, other.v[i].fd) || entries_have_set(c, other.v[i].fd))
			return true;
	}
	return false;
}

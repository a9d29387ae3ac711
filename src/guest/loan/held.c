/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A read, a write or a wait that cannot be answered yet is held, and decided anew at any news.
 * Promise: after HOLD_NS it goes on at home. A signal ends it as it would there, unless home's answer is about to end
 * it anyway. Must not: hold a call that has done a part of its work.
 */
#include "channel.h"
#include "guest/core/link.h"
#include "guest/core/stats.h"
#include "guest/time/clock.h"

#include <errno.h>
#include <sys/param.h>

bool held_begin(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct guest_wait *w = &g->wait;
	bool first = w->id != req->id;
	uint64_t now = clock_mono_ns();

	if (first)
		*w = (struct guest_wait){.id = req->id, .since_ns = now, .tick = g->a->loans->channels->tick};
	if (w->asked_ns)
		stats_waited(g->a, now - w->asked_ns);
	w->asked_ns = 0;
	return first;
}

bool held_is_overdue(const struct guest_thread *g)
{
	return clock_mono_ns() >= g->wait.since_ns + HOLD_NS;
}

static void on_wake(void *arg)
{
	struct agent *a = arg;

	a->loans->channels->wake = nullptr;
	a->loans_due = true;
}

static bool wake_by(struct agent *a, uint64_t ns)
{
	struct channels *all = a->loans->channels;

	if (all->wake && all->wake_ns <= ns)
		return true;
	loop_remove(all->wake);
	all->wake = loop_add_timer(a->loop, all->wake_ns = ns, on_wake, a);
	return all->wake;
}

int held_on(struct guest_thread *g, const struct seccomp_notif *req, int64_t code, uint64_t until_ns)
{
	struct guest_wait *w = &g->wait;
	struct agent *a = g->a;

	w->code = code ?: w->code;
	if (held_is_overdue(g) || (code && signals_wait(g)))
		return CALL_PASSES;
	if (!wake_by(a, MIN(until_ns, w->since_ns + HOLD_NS)))
		return -ENOMEM;
	if (writes_end(a) < 0)
		return -ENOMEM;
	if (link_out(a->link)->len) /* it may wait for the answer to what it has written */
		(void)agent_send(a);
	if (!w->held)
		loop_expect(a->loop, AGENT_REPLY_NS);
	w->held = true;
	return answer_later(g, CALL_AWAITS, req, 0);
}

int held_for_answer(struct guest_thread *g, const struct seccomp_notif *req)
{
	g->wait.asked_ns = g->proc->threads_n == 1 || !g->wait.code ? clock_mono_ns() : 0;
	return held_on(g, req, 0, FOR_EVER);
}

int held_answer(struct guest_thread *g, const struct seccomp_notif *req, int64_t ret, bool polls)
{
	if (polls && ret <= 0 && link_out(g->a->link)->len)
		(void)agent_send(g->a);
	if (spins_note_here(g, polls, MAX(ret, 0)))
		stats_spins(g->a);
	return answer_value(g->proc, req->id, ret);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * While home lends signals (home/loan/signals.c), none of them comes. The guest blocks and unblocks them and sets their
 * handlers here, mostly by a window (stub/windows.c).
 * Promise: home has the outcome within SIGNALS_TERM_NS, and before it hears of a call, a fault or an image. Must not:
 * answer a change that does more than the next one undoes: to ignore a signal discards it, and the action of SIGCHLD
 * decides what becomes of children.
 */
#include "signals.h"
#include "guest/signal/actions.h"
#include "guest/core/forward.h"
#include "guest/core/link.h"
#include "guest/core/memory.h"
#include "guest/core/threads.h"
#include "guest/stub/windows.h"

#include <errno.h>
#include <string.h>
#include <sys/syscall.h>

#include "base/clock.h"

static bool may_set(const struct guest_thread *g, uint64_t sig)
{
	return sig - 1 < WINDOW_SIGNALS - 1 && (g->loan.signals >> (sig - 1) & 1) && action_may_be_lent(g->a, sig);
}

/* One that cannot wait comes only from a guest that has scribbled on the window. */
static void set_action(struct guest_thread *g, unsigned sig, const struct sigframe_action *action)
{
	if (action_note(g->a, sig, action))
		g->loan.actions |= 1U << sig;
}

void signal_loan_show(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct signals_view v = {.mask = g->mask.set, .lent = g->loan.signals, .refused_flags = ~ACTION_FLAGS_KEPT};

	if (g->a->threads_n > 1 || g->a->maker)
		return;
	for (unsigned sig = 1; v.lent && sig < WINDOW_SIGNALS; sig++) {
		v.settable |= (uint32_t)may_set(g, sig) << sig;
		v.actions[sig] = *action_of(g->a, sig);
	}
	(void)window_show_signals(g->a, req, &v);
}

static void take_window(struct guest_thread *g)
{
	struct signals_view v;

	if (!window_close_signals(g->a, &v))
		return;
	g->mask.set ^= (g->mask.set ^ v.mask) & g->loan.signals;
	g->loan.changes += v.changes;
	for (unsigned sig = 1; sig < WINDOW_SIGNALS; sig++) {
		if ((v.settable >> sig & 1) && may_set(g, sig) &&
		    memcmp(&v.actions[sig], action_of(g->a, sig), sizeof(v.actions[sig])) != 0)
			set_action(g, sig, &v.actions[sig]);
	}
}

static int give_back(struct guest_thread *g)
{
	struct wire_signal_action all[WINDOW_SIGNALS];
	struct wire_signals_back m = {.actions = {.items = all}};
	struct agent *a = g->a;

	take_window(g);
	for (unsigned sig = 1; sig < WINDOW_SIGNALS; sig++) {
		const struct sigframe_action *x = action_of(a, sig);

		if (g->loan.actions >> sig & 1)
			all[m.actions.count++] = (struct wire_signal_action){sig, x->handler, x->flags, x->restorer,
									     x->mask};
	}
	m.mask = g->mask.set;
	m.changes = g->loan.changes;
	loop_remove(g->loan.timer);
	g->loan = (struct guest_loan){0};
	return wire_signals_back_encode(&m, link_out(a->link));
}

int signal_loan_end(struct agent *a)
{
	if (a->maker)
		return 0;
	if (a->threads[0]->loan.signals)
		return give_back(a->threads[0]);
	(void)window_close_signals(a, NULL);
	return 0;
}

int signal_loan_end_now(struct agent *a)
{
	int r;

	if (!a->threads[0]->loan.signals)
		return 0;
	r = signal_loan_end(a);
	return r < 0 ? r : agent_send(a);
}

static void on_term(void *arg)
{
	struct agent *a = arg;

	a->threads[0]->loan.timer = NULL;
	if (signal_loan_end_now(a) < 0)
		agent_end(a, 1, "out of memory");
}

int signal_loan_begin(struct agent *a, const uint8_t *body, size_t n)
{
	struct guest_thread *g = a->threads[0];
	struct wire_signals_lent m;

	if (wire_signals_lent_decode(&m, body, n) < 0 || g->call.phase != CALL_AT_HOME || g->call.seq != m.seq ||
	    g->loan.signals || !m.signals)
		return -EPROTO;
	a->news--; /* the guest learns nothing of it */
	g->mask = (struct guest_mask){.state = MASK_KNOWN, .set = m.mask, .keeps = ~0ULL};
	g->loan.signals = m.signals;
	g->loan.timer = loop_add_timer(a->loop, clock_mono_ns() + SIGNALS_TERM_NS, on_term, a);
	return g->loan.timer ? 0 : -ENOMEM;
}

static int change_action(struct guest_thread *g, const struct seccomp_notif *req)
{
	const __u64 *args = req->data.args;
	struct sigframe_action new;
	struct agent *a = g->a;
	int r;

	if (!may_set(g, args[0]) || !args[1] || args[3] != KERNEL_SIGSET_BYTES ||
	    agent_mem_read(a, args[1], &new, sizeof(new)) < 0 || !action_can_wait(a, args[0], &new) ||
	    (args[2] && agent_mem_write(a, args[2], action_of(a, args[0]), sizeof(new)) < 0))
		return 0;
	set_action(g, args[0], &new);
	g->loan.changes++;
	signal_loan_show(g, req);
	r = agent_answer(a, req->id, 0, 0);
	return r < 0 ? r : 1;
}

int signal_loan_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	int r;

	if (!g->loan.signals || (req->data.nr != SYS_rt_sigaction && req->data.nr != SYS_rt_sigprocmask))
		return 0;
	r = windows_prepare(g, req);
	if (r != 0)
		return r;
	take_window(g);
	return req->data.nr == SYS_rt_sigaction ? change_action(g, req) : 0;
}

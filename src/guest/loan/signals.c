/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * While home lends signals (home/loan/signals.c), none of them comes. The guest blocks and unblocks them and sets their
 * handlers here, mostly by a window (stub/windows.c).
 * Promise: home has the outcome within SIGNALS_TERM_NS, and before it hears of a call, a fault or an image. Must not:
 * answer a change that does more than the next one undoes: to ignore a signal discards it, and the action of SIGCHLD
 * decides what becomes of children.
 */
#include "lent.h"
#include "guest/core/sigactions.h"
#include "guest/core/link.h"
#include "guest/memory/access.h"
#include "guest/core/threads.h"
#include "guest/stub/windows.h"

#include <errno.h>
#include <string.h>
#include <sys/syscall.h>

#include "base/clock.h"

static bool may_set(const struct guest_thread *g, uint64_t sig)
{
	return sig - 1 < WINDOW_SIGNALS - 1 && (g->a->loans->signals.signals >> (sig - 1) & 1) &&
	       action_may_be_lent(g->proc, sig);
}

/* One that cannot wait comes only from a guest that has scribbled on the window. */
static void set_action(struct guest_thread *g, unsigned sig, const struct sigframe_action *action)
{
	if (action_note(g->proc, sig, action))
		g->a->loans->signals.actions |= 1U << sig;
}

uint64_t loans_signals(const struct agent *a)
{
	return a->loans->signals.signals;
}

void loans_show_signals(struct guest_thread *g, const struct seccomp_notif *req, bool changed)
{
	struct signals_view v = {
	    .mask = g->mask.set, .lent = g->a->loans->signals.signals, .refused_flags = ~ACTION_FLAGS_KEPT};

	if (g->proc->threads_n > 1)
		return;
	g->a->loans->signals.changes += changed;
	for (unsigned sig = 1; v.lent && sig < WINDOW_SIGNALS; sig++) {
		v.settable |= (uint32_t)may_set(g, sig) << sig;
		v.actions[sig] = *action_of(g->proc, sig);
	}
	(void)window_show_signals(g->a, req, &v);
}

static void take_window(struct guest_thread *g)
{
	struct signals_view v;

	if (!window_close_signals(g->a, &v))
		return;
	g->mask.set ^= (g->mask.set ^ v.mask) & g->a->loans->signals.signals;
	g->a->loans->signals.changes += v.changes;
	for (unsigned sig = 1; sig < WINDOW_SIGNALS; sig++) {
		if ((v.settable >> sig & 1) && may_set(g, sig) &&
		    memcmp(&v.actions[sig], action_of(g->proc, sig), sizeof(v.actions[sig])) != 0)
			set_action(g, sig, &v.actions[sig]);
	}
}

int signal_loan_give_back(struct agent *a, struct loan *l)
{
	struct guest_thread *g = a->guest.threads[0];
	struct signal_loan *lent = &a->loans->signals;
	struct loan_action all[WINDOW_SIGNALS];
	struct loan_tags tags = {0};
	uint32_t id = l->id;
	size_t n = 0;

	take_window(g);
	for (unsigned sig = 1; sig < WINDOW_SIGNALS; sig++) {
		const struct sigframe_action *x = action_of(&a->guest, sig);

		if (lent->actions >> sig & 1)
			all[n++] = (struct loan_action){sig, x->handler, x->flags, x->restorer, x->mask};
	}
	loan_set(&tags, LOAN_TAG_MASK, g->mask.set);
	loan_set(&tags, LOAN_TAG_CHANGES, lent->changes);
	loan_set_data(&tags, LOAN_TAG_ACTIONS, all, n * sizeof(*all));
	loop_remove(lent->timer);
	loan_remove(&a->loans->table, l);
	*lent = (struct signal_loan){0};
	return loan_put_return(link_out(a->link), id, LOAN_USED, &tags);
}

int signal_loan_end_now(struct agent *a)
{
	int r;

	if (!loans_signals(a))
		return 0;
	r = signal_loan_give_back(a, &a->loans->signals.loan);
	return r < 0 ? r : agent_send(a);
}

static void on_term(void *arg)
{
	struct agent *a = arg;

	a->loans->signals.timer = nullptr;
	if (signal_loan_end_now(a) < 0)
		agent_end(a, 1, "out of memory");
}

int signal_loan_take(struct agent *a, const struct loan_grant *m)
{
	struct signal_loan *lent = &a->loans->signals;
	struct guest_thread *g = a->guest.threads[0];

	if (g->call.phase != CALL_AT_HOME || g->call.seq != m->seq || lent->signals || m->loan.fds_n ||
	    !m->tags.value[LOAN_TAG_SIGNALS])
		return -EPROTO;
	*lent = (struct signal_loan){.loan = m->loan, .signals = m->tags.value[LOAN_TAG_SIGNALS]};
	g->mask = (struct guest_mask){.state = MASK_KNOWN, .set = m->tags.value[LOAN_TAG_MASK], .keeps = ~0ULL};
	lent->timer = loop_add_timer(a->loop, clock_mono_ns() + SIGNALS_TERM_NS, on_term, a);
	return lent->timer ? loan_add(&a->loans->table, &lent->loan) : -ENOMEM;
}

static int change_action(struct guest_thread *g, const struct seccomp_notif *req)
{
	const __u64 *args = req->data.args;
	struct sigframe_action new;
	struct agent *a = g->a;

	if (!may_set(g, args[0]) || !args[1] || args[3] != KERNEL_SIGSET_BYTES ||
	    agent_mem_read(&a->guest, args[1], &new, sizeof(new)) < 0 || !action_can_wait(&a->guest, args[0], &new) ||
	    (args[2] &&
	     answer_write(&a->guest, (struct answer_out){args[2], action_of(&a->guest, args[0]), sizeof(new)}) < 0))
		return 0;
	set_action(g, args[0], &new);
	loans_show_signals(g, req, true);
	return answer_value(&a->guest, req->id, 0);
}

/* signal/mask.c answers a change of the mask. */
int signal_loan_serve(struct guest_thread *g, const struct seccomp_notif *req, struct loan *l)
{
	int r = windows_prepare(g, req);

	if (r != CALL_PASSES)
		return r;
	take_window(g);
	return call_is(req) == SYSC_IS_SIGACTION ? change_action(g, req) : CALL_PASSES;
}

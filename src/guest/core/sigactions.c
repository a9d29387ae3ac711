/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The table of the guest's signal actions.
 * Promise: an action counts as known only if home has reported it, and nothing can have changed it since.
 * Must not: be authoritative; home's kernel is.
 *
 * Only the process's own calls change an action, and the kernel when it starts a handler with SA_RESETHAND, which
 * SIGNAL reports. With its reply for one signal, home may report the actions of the others (ACTIONS).
 */
#include "sigactions.h"
#include "threads.h"

#include <errno.h>
#include <signal.h>
#include <string.h>

/* This is the action that home has last reported for a signal. */
struct guest_action {
	bool known;
	/* This numbers the last possible change. A child has the same number only if it has its maker's action. */
	uint64_t change;
	struct sigframe_action action;
};

struct actions {
	struct guest_action of[_NSIG];
};

static uint64_t changes; /* This counter numbers the changes of the guest and its young children. */

struct actions *actions_new(const struct actions *of)
{
	struct actions *v = calloc(1, sizeof(*v));

	if (v && of)
		*v = *of;
	return v;
}

const struct sigframe_action *action_of(const struct guest_process *proc, unsigned sig)
{
	return &proc->actions->of[sig].action;
}

static int write_home(void *ctx, uint64_t addr, const void *p, size_t n)
{
	struct sigframe_action *ret = ctx;

	(void)addr;
	if (n != sizeof(*ret))
		return -EFAULT;
	memcpy(ret, p, n);
	return 0;
}

/* Pending signals are discarded when an action is set that ignores them. So such a call always has an effect. */
static bool may_discard(int sig, const struct sigframe_action *x)
{
	bool ignored_by_default = sig == SIGCHLD || sig == SIGCONT || sig == SIGURG || sig == SIGWINCH;

	return x->handler == (uintptr_t)SIG_IGN || (x->handler == (uintptr_t)SIG_DFL && ignored_by_default);
}

static bool is_ignore(const struct sigframe_action *x)
{
	return x->handler == (uintptr_t)SIG_IGN;
}

bool action_discards(const struct guest_process *proc, unsigned sig)
{
	return may_discard((int)sig, action_of(proc, sig));
}

bool action_is_known(const struct guest_process *proc, unsigned sig)
{
	return proc->actions->of[sig].known;
}

bool action_may_change(uint64_t sig)
{
	return sig != SIGKILL && sig != SIGSTOP;
}

bool action_can_wait(const struct guest_process *proc, unsigned sig, const struct sigframe_action *x)
{
	return action_may_change(sig) && action_is_known(proc, sig) &&
	       is_ignore(x) == is_ignore(action_of(proc, sig)) && !(x->flags & ~ACTION_FLAGS_KEPT);
}

bool action_may_reset(const struct guest_process *proc, unsigned sig)
{
	return action_can_wait(proc, sig, &(struct sigframe_action){0});
}

bool action_may_be_lent(const struct guest_process *proc, unsigned sig)
{
	return action_may_reset(proc, sig) && !may_discard((int)sig, &(struct sigframe_action){0});
}

bool action_note(struct guest_process *proc, unsigned sig, const struct sigframe_action *action)
{
	struct guest_action *known = &proc->actions->of[sig];

	if (!action_can_wait(proc, sig, action))
		return false;
	known->action = *action;
	known->action.mask &= ~NEVER_BLOCKED;
	known->change = ++changes;
	return true;
}

bool action_is_unchanged(const struct guest_process *proc, unsigned sig, const struct sigframe_action *x)
{
	return !memcmp(x, action_of(proc, sig), sizeof(*x)) && action_may_change(sig) && !may_discard((int)sig, x);
}

void action_note_call(struct guest_thread *g, unsigned sig, const struct sigframe_action *x, bool sets)
{
	struct guest_action *known = &g->proc->actions->of[sig];

	g->sets = sets;
	if (sets)
		known->change = ++changes;
	g->action_change = known->change;
	g->action = *x;
	known->known = false; /* The action is unknown until the reply, as another thread may come first. */
}

void action_replied(struct guest_thread *g, int64_t ret, const struct buf *answer)
{
	struct guest_action *known;
	struct sigframe_action old;
	const struct sysc_memory mem = {nullptr, write_home, &old, nullptr};

	if (g->call.is != SYSC_IS_SIGACTION || ret != 0 || g->call.args[0] < 1 || g->call.args[0] > SIGRTMAX)
		return;
	known = &g->proc->actions->of[g->call.args[0]];
	known->known = false;
	if (g->sets) {
		known->action = g->action;
		known->action.mask &= ~NEVER_BLOCKED;
		known->known = !(g->action.flags & ~ACTION_FLAGS_KEPT);
	} else if (g->call.args[2] && answer->len && sysc_apply(buf_head(answer), answer->len, &mem) == 0) {
		known->action = old;
		known->known = true;
	}
	known->known &= known->change == g->action_change; /* A handler with SA_RESETHAND may have started meanwhile. */
	/* A child that another thread has forked meanwhile may have the old action, which must not be learned from
	 * it. */
	if (g->sets)
		known->change = ++changes;
}

int actions_told(struct agent *a, const uint8_t *body, size_t n)
{
	const struct agent_call *c = &a->guest.threads[0]->call;
	struct wire_signal_action one;
	struct wire_actions m;
	int r = wire_actions_decode(&m, body, n);

	if (r < 0)
		return r;
	if (c->phase != CALL_AT_HOME || c->seq != m.seq || c->is != SYSC_IS_SIGACTION)
		return -EPROTO;
	while (wire_signal_action_next(&m.actions, &one)) {
		if (one.signo < 1 || one.signo > SIGRTMAX)
			return -EPROTO;
		a->guest.actions->of[one.signo].action = (struct sigframe_action){one.handler, one.flags, one.restorer,
										  one.mask};
		a->guest.actions->of[one.signo].known = true;
	}
	return 0;
}

void action_forget(struct guest_process *proc, uint64_t sig)
{
	if (sig >= ARRAY_SIZE(proc->actions->of))
		return;
	proc->actions->of[sig].known = false;
	proc->actions->of[sig].change = ++changes;
}

uint64_t actions_mark(void)
{
	return changes;
}

void actions_forget_since(struct guest_process *proc, uint64_t mark)
{
	for (uint64_t sig = 0; sig < ARRAY_SIZE(proc->actions->of); sig++) {
		if (proc->actions->of[sig].change > mark)
			action_forget(proc, sig);
	}
}

void actions_forget(struct guest_process *proc)
{
	for (uint64_t sig = 0; sig < ARRAY_SIZE(proc->actions->of); sig++)
		action_forget(proc, sig);
}

uint64_t action_last_change(const struct guest_process *proc, unsigned sig)
{
	return proc->actions->of[sig].change;
}

void action_learn(struct guest_process *proc, uint64_t sig, uint64_t change, struct wire_bytes answer)
{
	struct sigframe_action old;
	const struct sysc_memory mem = {nullptr, write_home, &old, nullptr};

	if (sig < ARRAY_SIZE(proc->actions->of) && proc->actions->of[sig].change == change && answer.len &&
	    sysc_apply(answer.data, answer.len, &mem) == 0)
		proc->actions->of[sig] = (struct guest_action){.known = true, .change = change, .action = old};
}

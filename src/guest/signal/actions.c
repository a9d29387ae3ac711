/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rt_sigaction(2) on the host: posix_spawn(3), shells and interpreters ask for all signals, again and again.
 * Promise: a question is answered here only when home has said the answer before and nothing can have changed it since;
 * a change goes home, unless it changes nothing or loan/signals.c answers it. Must not: be the truth; home's kernel is.
 *
 * Only the process's own calls change an action, and the kernel when it begins a handler with SA_RESETHAND, of which
 * SIGNAL tells. With one answer home may tell the others (ACTIONS).
 */
#include "actions.h"
#include "guest/core/answer.h"
#include "guest/core/forward.h"
#include "guest/core/memory.h"
#include "guest/core/threads.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/syscall.h>

/* What home has last said that the guest does at a signal. */
struct guest_action {
	bool known;
	uint64_t change; /* the last that it may have had: the same only for a child that has what its maker has */
	struct sigframe_action action;
};

struct actions {
	struct guest_action of[_NSIG];
};

static uint64_t changes; /* numbers them, for the guest and its young children together */

struct actions *actions_new(const struct actions *of)
{
	struct actions *v = calloc(1, sizeof(*v));

	if (v && of)
		*v = *of;
	return v;
}

const struct sigframe_action *action_of(const struct agent *a, unsigned sig)
{
	return &a->actions->of[sig].action;
}

/* The struct that the call was made with: the guest's memory may change under our hands. */
struct given {
	struct agent *a;
	uint64_t at;
	struct sigframe_action action;
};

static int read_given(void *ctx, uint64_t addr, void *p, size_t n)
{
	const struct given *v = ctx;

	if (addr != v->at || n != sizeof(v->action))
		return agent_mem_read(v->a, addr, p, n);
	memcpy(p, &v->action, n);
	return 0;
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

static bool is_writable(void *ctx, uint64_t addr, size_t n)
{
	const struct given *v = ctx;

	return agent_mem_writable(v->a, addr, n);
}

/* Signals that wait are discarded when their action is, or becomes, to ignore them: so that is never nothing. */
static bool may_discard(int sig, const struct sigframe_action *x)
{
	return x->handler == (uintptr_t)SIG_IGN ||
	       (x->handler == (uintptr_t)SIG_DFL &&
		(sig == SIGCHLD || sig == SIGCONT || sig == SIGURG || sig == SIGWINCH));
}

static bool is_ignore(const struct sigframe_action *x)
{
	return x->handler == (uintptr_t)SIG_IGN;
}

bool action_discards(const struct agent *a, unsigned sig)
{
	return may_discard((int)sig, action_of(a, sig));
}

bool action_is_known(const struct agent *a, unsigned sig)
{
	return a->actions->of[sig].known;
}

bool action_may_change(uint64_t sig)
{
	return sig != SIGKILL && sig != SIGSTOP;
}

bool action_can_wait(const struct agent *a, unsigned sig, const struct sigframe_action *x)
{
	return action_may_change(sig) && action_is_known(a, sig) && is_ignore(x) == is_ignore(action_of(a, sig)) &&
	       !(x->flags & ~ACTION_FLAGS_KEPT);
}

bool action_may_reset(const struct agent *a, unsigned sig)
{
	return action_can_wait(a, sig, &(struct sigframe_action){0});
}

bool action_may_be_lent(const struct agent *a, unsigned sig)
{
	return action_may_reset(a, sig) && !may_discard((int)sig, &(struct sigframe_action){0});
}

bool action_note(struct agent *a, unsigned sig, const struct sigframe_action *action)
{
	struct guest_action *known = &a->actions->of[sig];

	if (!action_can_wait(a, sig, action))
		return false;
	known->action = *action;
	known->action.mask &= ~NEVER_BLOCKED;
	known->change = ++changes;
	return true;
}

int action_change(struct guest_thread *g, const struct seccomp_notif *req)
{
	const uint64_t *args = (const uint64_t *)req->data.args;
	unsigned sig = (unsigned)args[0];
	struct agent *a = g->a;
	struct sigframe_action new;

	if (args[0] < 1 || args[0] > SIGRTMAX || args[3] != KERNEL_SIGSET_BYTES || !args[1] ||
	    agent_mem_read(a, args[1], &new, sizeof(new)) < 0)
		return 0;
	if (!action_may_change(sig))
		return answer_value(a, req->id, -EINVAL);
	if (!action_can_wait(a, sig, &new) ||
	    (args[2] && answer_write(a, (struct answer_out){args[2], action_of(a, sig), sizeof(new)}) < 0))
		return 0;
	(void)action_note(a, sig, &new);
	return answer_value(a, req->id, 0);
}

int action_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	const uint64_t *args = (const uint64_t *)req->data.args;
	struct agent *a = g->a;
	struct given v = {.a = a, .at = args[1]};
	const struct sysc_memory mem = {read_given, NULL, &v, is_writable};
	struct guest_action *known;
	int r;

	if (call_is(req) != SYSC_IS_SIGACTION || args[0] < 1 || args[0] > SIGRTMAX || args[3] != KERNEL_SIGSET_BYTES)
		return 0;
	known = &a->actions->of[args[0]];
	if (v.at && agent_mem_read(a, v.at, &v.action, sizeof(v.action)) < 0)
		return 0;
	if (known->known && (!v.at || (!memcmp(&v.action, &known->action, sizeof(v.action)) &&
				       action_may_change(args[0]) && !may_discard((int)args[0], &v.action)))) {
		return answer_give(
		    a, req->id,
		    &(struct answer){.out = {args[2], &known->action, args[2] ? sizeof(known->action) : 0}});
	}
	buf_clear(&a->segments);
	if (sysc_request(SYS_rt_sigaction, args, &mem, &a->segments) != SYSC_FORWARD)
		return 0;
	g->sets = v.at != 0;
	if (g->sets)
		known->change = ++changes;
	g->action_change = known->change;
	g->action = v.action;
	known->known = false; /* until the answer, which another thread may precede */
	r = agent_forward(g, req);
	return r < 0 ? r : 1;
}

void action_replied(struct guest_thread *g, int64_t ret, const struct buf *answer)
{
	struct guest_action *known;
	struct sigframe_action old;
	const struct sysc_memory mem = {NULL, write_home, &old, NULL};

	if (g->call.is != SYSC_IS_SIGACTION || ret != 0 || g->call.args[0] < 1 || g->call.args[0] > SIGRTMAX)
		return;
	known = &g->a->actions->of[g->call.args[0]];
	known->known = false;
	if (g->sets) {
		known->action = g->action;
		known->action.mask &= ~NEVER_BLOCKED;
		known->known = !(g->action.flags & ~ACTION_FLAGS_KEPT);
	} else if (g->call.args[2] && answer->len && sysc_apply(buf_head(answer), answer->len, &mem) == 0) {
		known->action = old;
		known->known = true;
	}
	known->known &= known->change == g->action_change; /* a handler with SA_RESETHAND may have begun meanwhile */
	if (g->sets) /* a child that another thread has made meanwhile may have the old action, and must not teach it */
		known->change = ++changes;
}

int actions_told(struct agent *a, const uint8_t *body, size_t n)
{
	const struct agent_call *c = &a->threads[0]->call;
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
		a->actions->of[one.signo].action = (struct sigframe_action){one.handler, one.flags, one.restorer,
									    one.mask};
		a->actions->of[one.signo].known = true;
	}
	return 0;
}

void action_forget(struct agent *a, uint64_t sig)
{
	if (sig >= ARRAY_SIZE(a->actions->of))
		return;
	a->actions->of[sig].known = false;
	a->actions->of[sig].change = ++changes;
}

uint64_t actions_mark(void)
{
	return changes;
}

void actions_forget_since(struct agent *a, uint64_t mark)
{
	for (uint64_t sig = 0; sig < ARRAY_SIZE(a->actions->of); sig++) {
		if (a->actions->of[sig].change > mark)
			action_forget(a, sig);
	}
}

void actions_forget(struct agent *a)
{
	for (uint64_t sig = 0; sig < ARRAY_SIZE(a->actions->of); sig++)
		action_forget(a, sig);
}

uint64_t action_last_change(const struct agent *a, unsigned sig)
{
	return a->actions->of[sig].change;
}

void action_learn(struct agent *a, uint64_t sig, uint64_t change, struct wire_bytes answer)
{
	struct sigframe_action old;
	const struct sysc_memory mem = {NULL, write_home, &old, NULL};

	if (sig < ARRAY_SIZE(a->actions->of) && a->actions->of[sig].change == change && answer.len &&
	    sysc_apply(answer.data, answer.len, &mem) == 0)
		a->actions->of[sig] = (struct guest_action){.known = true, .change = change, .action = old};
}

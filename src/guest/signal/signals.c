/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handlers of signals on the host. The kernel here knows nothing of them: home's has taken the signal, and here the
 * frame is written and read as it would have done it. Promise: a handler begins before the thread makes another step,
 * at a stop of its own; its return is home's as well, so that what it lets in comes first. Must not: keep a mask or an
 * action; both are home's.
 *
 *             an instruction fails                its SIGNAL                    the frame is written
 *   NONE ----------------------------> FAULT_ASKED ----------> FAULT_HANDLED --------------------------> NONE
 *    |                                      `--- another SIGNAL, or a move: it will fail again ---------> NONE
 *    `--- REPLY to rt_sigreturn() ---> RETURNS --- the thread stands, and gets the frame's registers ---> NONE
 */
#include "guest/core/sigactions.h"
#include "guest/answer/answer.h"
#include "guest/forward/forward.h"
#include "guest/loan/loans.h"
#include "guest/time/clock.h"
#include "guest/core/link.h"
#include "mask.h"
#include "guest/memory/access.h"
#include "guest/core/threads.h"
#include "cpu_faults.h"
#include "guest/forward/registers.h"
#include "signals.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/fault.h"
#include "image/vdso.h"
#include "wire/reasons.h"

static struct sigframe_memory frame_memory(struct agent *a)
{
	return (struct sigframe_memory){agent_mem_read, agent_mem_write, &a->guest};
}

static void append_signal(struct guest_signal **list, struct guest_signal *s)
{
	while (*list)
		list = &(*list)->next;
	s->next = nullptr;
	*list = s;
}

static int queue_signal(struct guest_thread *g, struct guest_signal *s, struct guest_thread **ret_ready)
{
	int r;

	append_signal(&g->signals, s);
	mask_forget(g);
	g->signals_seen++;
	/* In a call that home has, the stop follows the answer. */
	if (g->t.stop == TRACEE_RUNNING)
		return tracee_interrupt(&g->t);
	if (thread_is_held(g))
		return 0;
	if (g->phase == THREAD_STACKLESS)
		g->phase = THREAD_NORMAL;
	r = signals_begin(g);
	if (r == 0)
		*ret_ready = g;
	return r;
}

int signal_receive(struct agent *a, const uint8_t *body, size_t n, struct guest_thread **ret_ready)
{
	struct guest_signal *s;
	struct guest_thread *g;
	struct wire_signal m;
	uint32_t signo;
	int r = wire_signal_decode(&m, body, n);

	if (r < 0)
		return r;
	g = thread_of_tid(&a->guest, m.tid); /* home gives none to a thread that is not born here */
	if (!g || m.info.len != sizeof(s->signal.info))
		return -EPROTO;
	s = calloc(1, sizeof(*s));
	if (!s)
		return -ENOMEM;
	memcpy(s->signal.info, m.info.data, m.info.len);
	s->signal.action = (struct sigframe_action){.handler = m.handler, .flags = m.flags};
	s->signal.back = m.restorer;
	s->signal.stack = (struct sigframe_stack){.sp = m.alt_sp, .size = m.alt_size};
	s->signal.mask = m.mask;
	memcpy(&signo, m.info.data, sizeof(signo));
	if (m.flags & SA_RESETHAND)
		action_forget(&a->guest, signo);
	agent_clock_heard(a, m.home_mono_ns);
	return queue_signal(g, s, ret_ready);
}

bool signals_can_wait(const struct guest_thread *g)
{
	const struct guest_signal *s = g->signals;

	while (s && !(s->signal.action.flags & SA_NODEFER))
		s = s->next;
	return !s;
}

/* Home's kernel sets an alternate stack that arms itself again, or that a handler has changed, in the frame or not. */
static bool sets_stack(const struct guest_thread *g, const struct sigframe_stack *frame)
{
	return g->stack_is == STACK_SET || ((uint32_t)frame->flags & SIGFRAME_AUTODISARM) ||
	       (g->stack_is == STACK_TOLD && (frame->sp != g->stack.sp || frame->size != g->stack.size));
}

static bool can_resume(struct agent *a, uint64_t ip)
{
	return vdso_can_resume(&a->b.copy, a->b.head.vdso_end, main_tracee(a), ip);
}

int signal_return(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct sigframe_memory mem = frame_memory(g->a);
	struct seccomp_notif ask = *req;
	struct sigframe_stack stack;
	uint64_t mask;
	int r;

	if (!g->returns)
		g->returns = calloc(1, sizeof(*g->returns));
	if (!g->returns)
		return -ENOMEM;
	r = sigframe_pop(g->returns, agent_stack_pointer(g), &mask, &stack, &mem);
	if (r < 0 || sets_stack(g, &stack) || !can_resume(g->a, REG_IP(&g->returns->regs)))
		return 0;
	memset(ask.data.args, 0, sizeof(ask.data.args));
	ask.data.args[0] = mask;
	buf_clear(&g->proc->segments);
	r = agent_forward(g, &ask);
	return r < 0 ? r : 1;
}

int signal_returned(struct guest_thread *g)
{
	g->signal = SIGNAL_RETURNS;
	return agent_take_back(g, g->call.id);
}

/* The state of the thread, extended registers as home's CPU has them. */
static int take_context(struct guest_thread *g, struct sigframe_context *c, int64_t *code)
{
	struct cpu_layout here;
	uint8_t xstate[XSTATE_MAX];
	ssize_t n = cpu_get_xstate(&g->t, xstate);
	int r = n < 0 ? (int)n : agent_interrupted(g, &c->regs, code);

	if (r < 0)
		return r;
	cpu_layout_here(&here);
	c->xstate_len = cpu_layout_size(&g->a->home_cpu);
	return cpu_convert_xstate(c->xstate, c->xstate_len, &g->a->home_cpu, xstate, (size_t)n, &here);
}

static int say_failed(struct guest_thread *g, const struct guest_signal *s)
{
	struct wire_signal_failed m = {.tid = g->image->tid};
	int r;

	memcpy(&m.signo, s->signal.info, sizeof(m.signo));
	g->phase = THREAD_STACKLESS;
	r = wire_signal_failed_encode(&m, link_out(g->a->link));
	return r < 0 ? r : agent_send(g->a);
}

static int push_all(struct guest_thread *g, struct sigframe_context *c, int64_t code)
{
	struct sigframe_memory mem = frame_memory(g->a);
	int r = 0;

	while (r == 0 && g->signals) {
		struct guest_signal *s = g->signals;

		sigframe_cut_call(&c->regs, code, s->signal.action.flags);
		code = 0;
		g->signals = s->next;
		g->stack_is = STACK_TOLD;
		g->stack = s->signal.stack;
		s->signal.trap = g->trap.values;
		if (sigframe_push(c, &s->signal, &g->a->home_cpu, &mem) < 0)
			r = say_failed(g, s);
		free(s);
	}
	return r;
}

int signals_begin(struct guest_thread *g)
{
	struct sigframe_context *c;
	int64_t code = 0;
	int r;

	if (!signals_wait(g))
		return 0;
	if (fault_point(FAULT_GUEST_SIGNAL) < 0)
		agent_end(g->a, 1, "fault point guest-signal");
	c = calloc(1, sizeof(*c));
	if (!c)
		return -ENOMEM;
	if (g->signals && cpu_fault_is(g, g->signals))
		g->signal = SIGNAL_FAULT_HANDLED;
	r = take_context(g, c, &code);
	if (r == -ENOEXEC)
		agent_end(g->a, 1, "guest %d uses registers that the CPU of its home lacks", g->proc->home_pid);
	if (r == 0 && g->signal == SIGNAL_RETURNS) {
		/* The frame has all of it but the thread's pointer, which stays. */
		struct regs now = c->regs;

		c->regs = g->returns->regs;
		regs_keep_own(&c->regs, &now);
		memset(c->xstate, 0, sizeof(c->xstate));
		memcpy(c->xstate, g->returns->xstate, g->returns->xstate_len);
		code = 0;
	}
	g->settled = 0;
	g->reissue.place = REISSUE_NONE;
	if (r == 0)
		r = push_all(g, c, code);
	if (r == 0)
		r = cpu_set_xstate(&g->t, c->xstate, c->xstate_len, &g->a->home_cpu);
	if (r == 0)
		r = tracee_set_regs(&g->t, &c->regs);
	free(c);
	g->signal = SIGNAL_NONE;
	g->t.stop = TRACEE_EVENT; /* another fault that it stood before is made again when the handler returns */
	return r;
}

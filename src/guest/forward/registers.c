/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The registers of a stopped thread as home's kernel would have them, for its image and for a signal frame.
 * Promise: no register points into the agent's code, and an interrupted call has the code by which home restarts it.
 * Must not: change the thread.
 */
#include "registers.h"
#include "guest/answer/answer.h"
#include "guest/loan/loans.h"
#include "guest/memory/access.h"
#include "guest/memory/rseq.h"
#include "guest/stub/detours.h"

#include <inttypes.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/file.h"
#include "image/trap.h"
#include "image/vdso.h"

static constexpr int STACK_POINTER_YIELDS = 20; /* After this many tries, the agent sleeps between them. */

/* Returns true if the thread is about to restart the call that it was in when it arrived. A native call may have been
 * restarted unseen, so for that the result only says that the thread is about to make the same call. */
static bool still_inside(const struct guest_thread *g, const struct regs *regs)
{
	bool same_args = REG_ARG0(regs) == g->reissue.args[0] && REG_ARG1(regs) == g->reissue.args[1] &&
			 REG_ARG3(regs) == g->reissue.args[2];

	if (REG_IP(regs) != g->reissue.ip || REG_CALL(regs) != REG_NO_CALL)
		return false;
	if (g->reissue.place == REISSUE_HERE)
		return REG_NEXT(regs) == g->reissue.nr && same_args;
	return g->reissue.place == REISSUE_AT_HOME;
}

/* Returns true for a call that blocks in the host's kernel. Any other call has a restart code only because it was
 * interrupted on its way to the agent. */
static bool waits_here(const struct regs *regs)
{
	const uint64_t args[6] = REG_ARGS(regs);

	return (int64_t)REG_CALL(regs) >= 0 && sysc_waits_on_host((unsigned)REG_CALL(regs), args);
}

/* Returns true if the agent's interrupt has cut a call short that the host's kernel makes. */
static bool is_cut_short(const struct regs *regs)
{
	const uint64_t args[6] = REG_ARGS(regs);
	unsigned nr = (unsigned)REG_CALL(regs);

	return sysc_made_by_host(nr) && sysc_begins_anew(nr, args, (int64_t)REG_RESULT(regs));
}

/* Gives an interrupted call the restart code that home must see. */
static void settle_registers(struct guest_thread *g, struct regs *regs)
{
	if (still_inside(g, regs)) {
		/* The thread has not restarted the interrupted call yet, so to home it is still inside that call. */
		regs_enter_call(regs, g->reissue.nr, g->reissue.code);
		return;
	}
	if ((g->a->freeze || process_is_young(g->proc)) && is_cut_short(regs)) {
		REG_RESULT(regs) = (uint64_t)-ERESTARTNOINTR_;
		return;
	}
	if (!call_is_interrupted(regs))
		return;
	if (g->settled)
		REG_RESULT(regs) = (uint64_t)g->settled;
	else if (g->reissue.place == REISSUE_AT_HOME)
		REG_RESULT(regs) = (uint64_t)g->reissue.code;
	else if (waits_here(regs))
		REG_RESULT(regs) = (uint64_t)agent_native_code((int64_t)REG_RESULT(regs));
	else /* A call that home has not started is simply made again. */
		REG_RESULT(regs) = (uint64_t)-ERESTARTNOINTR_;
}

/* A trap leaves the thread after its instruction, which has to raise the trap again. */
static void undo_trap(const struct guest_thread *g, struct regs *regs)
{
	const struct trap_code code = {agent_read_code, g->proc, REG_IP(regs)};

	if (g->signal != SIGNAL_FAULT_HANDLED && g->t.stop == TRACEE_SIGNAL)
		REG_IP(regs) -= trap_size_behind(&g->t.info, REG_FLAGS(regs), &code);
}

int registers_for_home(struct guest_thread *g, struct regs *regs)
{
	settle_registers(g, regs);
	undo_trap(g, regs);
	detours_hide(g->proc, regs, loans_take_back_short);
	return vdso_leave(&g->a->b.copy, g->a->b.head.vdso_end, process_tracee(g->proc), regs);
}

int agent_interrupted(struct guest_thread *g, struct regs *ret, int64_t *code)
{
	int64_t native;
	bool host;
	int r = tracee_get_regs(&g->t, ret);

	if (r == 0)
		r = rseq_abort_section(g, ret);
	if (r < 0)
		return r;
	host = waits_here(ret);
	native = (int64_t)REG_RESULT(ret);
	r = registers_for_home(g, ret);
	*code = call_is_interrupted(ret) ? (int64_t)REG_RESULT(ret) : 0;
	/* If the host's kernel was in the call, its own restart code is the most exact. */
	if (*code && host && !g->settled && g->reissue.place != REISSUE_AT_HOME)
		*code = native;
	return r;
}

uint64_t agent_stack_pointer(const struct guest_thread *g)
{
	uint64_t sp = 0, deadline = clock_mono_ns() + AGENT_STEP_NS;
	char text[256];
	int tries = 0;
	bool running, late;
	const char *path = proc_path(g->t.pid, "syscall");

	/* A thread that is interrupted as it starts to wait for the agent runs briefly once it has a processor. */
	do {
		late = clock_mono_ns() >= deadline;
		running = file_read_small(path, text, sizeof(text)) > 0 && strncmp(text, "running", 7) == 0;
		if (running)
			(void)(++tries < STACK_POINTER_YIELDS ? sched_yield() : poll(nullptr, 0, 1));
	} while (running && !late);
	(void)sscanf(text, "%*s %*s %*s %*s %*s %*s %*s %" SCNx64, &sp);
	return sp;
}

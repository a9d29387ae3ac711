/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The registers of a thread that stands, as home's kernel would have them: for its image, and for a handler's frame.
 * Promise: nothing in them points into code of ours, and a call that was interrupted has the code by which home makes
 * it again. Must not: change the thread.
 */
#include "registers.h"
#include "memory.h"
#include "guest/signal/cpu_faults.h"
#include "guest/stub/detours.h"
#include "threads.h"

#include "image/trap.h"
#include "image/vdso.h"

int64_t agent_native_code(int64_t code)
{
	return code == -ERESTART_RESTARTBLOCK_ ? -ERESTARTNOHAND_ : code;
}

/* Is the thread about to make the call again that it was in when it came? Of a native one, which may have been made by
 * now, only that it is about to make the same. */
static bool still_inside(const struct guest_thread *g, const struct regs *regs)
{
	if (REG_IP(regs) != g->reissue.ip || REG_CALL(regs) != REG_NO_CALL)
		return false;
	return g->reissue.place == REISSUE_AT_HOME ||
	       (g->reissue.place == REISSUE_HERE && REG_NEXT(regs) == g->reissue.nr &&
		REG_ARG0(regs) == g->reissue.args[0] && REG_ARG1(regs) == g->reissue.args[1] &&
		REG_ARG3(regs) == g->reissue.args[2]);
}

/* Any other call has a restart code only because it was interrupted on its way to us. */
static bool waits_here(const struct regs *regs)
{
	const uint64_t args[6] = REG_ARGS(regs);

	return (int64_t)REG_CALL(regs) >= 0 && sysc_waits_on_host((unsigned)REG_CALL(regs), args);
}

/* By our interrupt, in a call that the host's kernel makes. */
static bool is_cut_short(const struct regs *regs)
{
	const uint64_t args[6] = REG_ARGS(regs);
	unsigned nr = (unsigned)REG_CALL(regs);

	return sysc_made_by_host(nr) && sysc_begins_anew(nr, args, (int64_t)REG_RESULT(regs));
}

/* What the kernel would have done with the interrupted call, as home must see it. */
static void settle_registers(struct guest_thread *g, struct regs *regs)
{
	if (still_inside(g, regs)) {
		/* It has not even made the interrupted call again: it still is inside of it. */
		regs_enter_call(regs, g->reissue.nr, g->reissue.code);
		return;
	}
	if ((g->a->freeze || g->a->maker) && is_cut_short(regs)) {
		REG_RESULT(regs) = (uint64_t)-ERESTARTNOINTR_;
		return;
	}
	if ((int64_t)REG_CALL(regs) < 0 || !image_is_restart((int64_t)REG_RESULT(regs)))
		return;
	/* Calls that home has not begun are simply made again. */
	if (g->settled || g->reissue.place == REISSUE_AT_HOME)
		REG_RESULT(regs) = (uint64_t)(g->settled ? g->settled : g->reissue.code);
	else
		REG_RESULT(regs) = (uint64_t)(waits_here(regs) ? agent_native_code((int64_t)REG_RESULT(regs))
							       : -ERESTARTNOINTR_);
}

/* A trap leaves the thread behind its instruction, which has to raise it again. */
static void undo_trap(const struct guest_thread *g, struct regs *regs)
{
	const struct trap_code code = {cpu_fault_code_at, g->a, REG_IP(regs)};

	if (g->signal != SIGNAL_FAULT_HANDLED && g->t.stop == TRACEE_SIGNAL)
		REG_IP(regs) -= trap_size_behind(&g->t.info, REG_FLAGS(regs), &code);
}

int registers_for_home(struct guest_thread *g, struct regs *regs)
{
	settle_registers(g, regs);
	undo_trap(g, regs);
	detours_hide(g->a, regs);
	return vdso_leave(&g->a->b.copy, g->a->b.head.vdso_end, main_tracee(g->a), regs);
}

static void fetch_section(struct agent *a, const struct cpu_rseq *rseq)
{
	uint64_t section;

	if (rseq->ptr && agent_mem_read(a, rseq->ptr + 8, &section, sizeof(section)) == 0 && section)
		agent_mem_fetch(a, section, CPU_RSEQ_SECTION);
}

void registers_fetch_section(struct guest_thread *g)
{
	struct cpu_rseq rseq;

	if (cpu_get_rseq(&g->t, &rseq) == 0)
		fetch_section(g->a, &rseq);
}

int registers_abort_section(struct guest_thread *g, struct regs *regs)
{
	struct cpu_rseq rseq;
	int r = cpu_get_rseq(&g->t, &rseq);

	if (r < 0)
		return r;
	fetch_section(g->a, &rseq);
	return cpu_rseq_abort(&g->t, &rseq, regs);
}

/* If the word cannot be written, the kernel fails at it too, and sends SIGSEGV as at home: kernel/rseq.c. */
void registers_forget_section(struct guest_thread *g)
{
	struct cpu_rseq rseq;
	uint64_t section;

	if (cpu_get_rseq(&g->t, &rseq) == 0 && rseq.ptr &&
	    tracee_read_present(&g->t, rseq.ptr + 8, &section, sizeof(section)) == 0 && section)
		(void)!tracee_write(&g->t, rseq.ptr + 8, (const uint64_t[]){0}, sizeof(section));
}

int agent_interrupted(struct guest_thread *g, struct regs *ret, int64_t *code)
{
	int64_t native;
	bool host;
	int r = tracee_get_regs(&g->t, ret);

	if (r == 0)
		r = registers_abort_section(g, ret);
	if (r < 0)
		return r;
	host = waits_here(ret);
	native = (int64_t)REG_RESULT(ret);
	r = registers_for_home(g, ret);
	*code = (int64_t)REG_CALL(ret) >= 0 && image_is_restart((int64_t)REG_RESULT(ret)) ? (int64_t)REG_RESULT(ret)
											  : 0;
	/* A call that the kernel here was in: it knows best. */
	if (*code && host && !g->settled && g->reissue.place != REISSUE_AT_HOME)
		*code = native;
	return r;
}

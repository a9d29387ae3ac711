/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What became of the last call of a task that has run untraced: tracee_clarify() of ../tracee.h. See stop.c for what
 * the kernel hides. Promise: the task notices no more than that it was stopped a moment later. Must not: let a process
 * that job control has stopped make a call of its own.
 */
#include "../stop.h"
#include "../sigframe.h"
#include "registers.h"

#include <elf.h>
#include <errno.h>
#include <stddef.h>

#include "../../syscalls/syscalls.h"

#define FRAME_MOST (32U << 10) /* below the stack pointer, with the longest vectors */

/* Such a call never waits with a code of its own, and its stops are not those of others. */
static bool is_special(const struct regs *r)
{
	switch (sysc_is((unsigned)r->call, (const uint64_t[])REG_ARGS(r))) {
	case SYSC_IS_CLONE:
	case SYSC_IS_FORK:
	case SYSC_IS_EXEC:
	case SYSC_IS_SIGRETURN:
	case SYSC_IS_EXIT_THREAD:
	case SYSC_IS_EXIT_PROCESS:
		return true;
	default:
		return false;
	}
}

/* The task makes its call, which is interrupted from the start, as by a signal. */
static int repeat_call(struct tracee *t, struct regs *regs, uint64_t deadline_ns)
{
	uint64_t call = regs->call;
	int r = stop_at_call(t, TRACEE_ENTER, deadline_ns);

	if (r == 0)
		r = tracee_unmask(t);
	if (r == 0)
		r = tracee_interrupt(t);
	if (r == 0)
		r = stop_at_call(t, TRACEE_EXIT, deadline_ns);
	if (r < 0)
		return r;
	t->memory.known.call = t->memory.found.call = call; /* not restart_syscall */
	return tracee_get_regs(t, regs);
}

/* The task goes as far as the entry, which shows whether the kernel has a restart block for it. Another first argument
 * than its last call's shows that it had not begun. */
static int look_at_entry(struct tracee *t, struct regs *regs, uint64_t deadline_ns)
{
	uint64_t last = 0;
	int r = stop_last_argument(t->pid, &last);

	if (r == 0)
		r = stop_at_call(t, TRACEE_ENTER, deadline_ns);
	if (r < 0)
		return r;
	if (t->memory.known.call == SYS_restart_syscall)
		regs->x[0] = (uint64_t)-ERESTART_RESTARTBLOCK_;
	else if (last != regs->first || (int64_t)regs->x[0] == -ERESTART_RESTARTBLOCK_)
		regs->x[0] = (uint64_t)-ERESTARTNOINTR_;
	r = regset_put(t->pid, NT_ARM_SYSTEM_CALL, &(int){SYS_getpid}, sizeof(int));
	return r < 0 ? r : stop_at_call(t, TRACEE_EXIT, deadline_ns);
}

/* Does a signal's frame with just these registers lie below `top`? */
static bool has_frame(struct tracee *t, const struct regs *regs, uint64_t top)
{
	const size_t n = offsetof(struct regs, pstate);
	uint8_t pages[2 * IMAGE_PAGE] = {0};

	for (uint64_t at = top & ~(IMAGE_PAGE - 1); at + FRAME_MOST > top; at -= IMAGE_PAGE) {
		memcpy(pages + IMAGE_PAGE, pages, IMAGE_PAGE);
		if (tracee_read_allowed(t, at, pages, IMAGE_PAGE) == 0 && memmem(pages, sizeof(pages), regs, n))
			return true;
		if (at < IMAGE_PAGE)
			break;
	}
	return false;
}

static int ask_for_stack(struct tracee *t, const struct regs *regs, struct sigframe_stack *ret)
{
	uint64_t ip = t->syscall_ip;
	struct sigframe_stack saved;
	int64_t v = 0;
	int r = tracee_read_allowed(t, regs->sp, &saved, sizeof(saved));

	*ret = (struct sigframe_stack){0};
	if (r < 0)
		return 0;
	t->syscall_ip = regs->pc - SYSCALL_SIZE;
	r = tracee_syscall(t, &v, SYS_sigaltstack, 0, regs->sp, 0, 0, 0, 0);
	t->syscall_ip = ip;
	if (r == 0 && v == 0)
		r = tracee_read(t, regs->sp, ret, sizeof(*ret));
	return tracee_write(t, regs->sp, &saved, sizeof(saved)) < 0 ? -EFAULT : r;
}

/* The task stands behind a call that our interrupt may have ended. Or a handler has just returned there, which leaves
 * its frame behind: then the last call was another one, and the program is meant to see this result. */
static int recall_call(struct tracee *t, struct regs *regs)
{
	struct sigframe_stack stack;
	uint64_t first = 0;
	int r;

	if (has_frame(t, regs, regs->sp))
		return 0;
	r = stop_ended_argument(t, regs, &first);
	if (r <= 0)
		return r;
	r = ask_for_stack(t, regs, &stack);
	if (r < 0 || (stack.size && has_frame(t, regs, stack.sp + stack.size)))
		return r;
	regs->call = regs->x[8];
	regs->first = first;
	return 0;
}

static bool may_have_ended_early(const struct tracee *t, const struct regs *r)
{
	unsigned nr = (unsigned)r->x[8];
	int64_t result = (int64_t)r->x[0];

	return r->call == REG_NO_CALL && t->stop == TRACEE_EVENT && (result > 0 || result == -EINTR) &&
	       (sysc_may_block(nr) || sysc_begins_anew(nr, r->x, result)) &&
	       stop_is_call_instruction(t->pid, r->pc - SYSCALL_SIZE);
}

int tracee_clarify(struct tracee *t)
{
	uint64_t deadline = tracee_call_deadline(t);
	bool stopped = t->stop == TRACEE_GROUP, unclear;
	struct regs regs;
	int r, settled;

	if (t->stop != TRACEE_EVENT && !stopped)
		return 0;
	r = tracee_get_regs(t, &regs);
	if (r < 0 || t->memory.compat || t->masked)
		return r;
	unclear = regs_restart(&regs) && t->memory.guessed;
	if (unclear ? is_special(&regs) : !may_have_ended_early(t, &regs))
		return 0;
	r = tracee_exitkill(t, true); /* it must not go on with our mask */
	if (r == 0)
		r = tracee_mask_all(t);
	if (r == 0 && !unclear)
		r = recall_call(t, &regs);
	else if (r == 0)
		r = stopped ? look_at_entry(t, &regs, deadline) : repeat_call(t, &regs, deadline);
	if (t->stop == TRACEE_RUNNING) /* its call sleeps, and no signal ends that */
		return r;
	settled = tracee_settle(t, &regs, deadline);
	return r < 0 ? r : settled;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The guest executes another program: its deputy does, and of the guest nothing is needed any more.
 * Promise: a program that has begun goes on at home with its own memory, registers and mask, whatever becomes of the
 * host, the link or a move under way. One that cannot be executed is an error like any other, and the guest goes on.
 * Must not: look into the memory of a program that has begun, or change anything in it.
 *
 * PTRACE_EVENT_EXEC is not asked for, and a task that was seized gets no SIGTRAP: the end of the call is the one stop.
 * There the new program stands before its first instruction.
 *
 * Three things can come between the CALL and that stop. The host is lost: we wait for the end of the call before we
 * give the process up. A move is ordered: it waits for two seconds, and fails either way. The program proves unusable
 * when the old memory is gone: the kernel ends the process, and we wait for that instead of answering.
 */
#include "exec.h"
#include "follow.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"

#include <errno.h>
#include <string.h>
#include <sys/uio.h>

#include "base/clock.h"
#include "base/fault.h"
#include "wire/reasons.h"

#define AWAIT_NS (60 * NSEC_PER_SEC)

static int detach_new_program(struct deputy *d)
{
	struct shepherd *s = d->s;

	d->state = DEPUTY_HELD;
	prompt_restore(d->t.pid, &d->prompt);
	follow_if_failed(s);
	if (fault_point(FAULT_SHEP_EXEC) < 0 || tracee_unmask(&d->t) < 0 || tracee_detach(&d->t, 0) < 0)
		return deputy_kill(s, REASON_INTERNAL, "the program that it executes cannot be let go");
	return process_executed(s);
}

/* A call that fails after the kernel has taken the old memory away is followed by a SIGSEGV that ends the process:
 * fs/exec.c, bprm_execve(). The descriptor of /proc/PID/mem would still show the old memory. */
static bool has_its_memory(struct deputy *d)
{
	uint8_t now[64];
	size_t n = d->image_size < sizeof(now) ? d->image_size : sizeof(now);
	struct iovec local = {now, n}, remote = {(void *)d->scratch, n};

	if (!d->call.m.segments.len)
		return true; /* no path: it never came so far */
	return process_vm_readv(d->t.pid, &local, 1, &remote, 1, 0) == (ssize_t)n && memcmp(now, d->local, n) == 0;
}

int exec_returned(struct deputy *d, int64_t ret)
{
	struct shepherd *s = d->s;

	if (!sysc_begins_program(d->call.m.nr, d->call.m.args) || d->call.not_entered || image_is_restart(ret))
		return 0;
	if (ret == 0)
		return detach_new_program(d);
	if (!has_its_memory(d))
		return process_ended(s); /* is about to: that is waited for */
	/* A security module may forbid to a traced process what it permits otherwise. */
	return ret == -EPERM;
}

int exec_await(struct shepherd *s)
{
	uint64_t deadline = clock_mono_ns() + AWAIT_NS;
	struct regs regs;
	struct deputy *d;

	if (!exec_under_way(s))
		return 0;
	d = s->threads[0];
	while (d->t.stop != TRACEE_EXIT) {
		int r = 0;

		if (d->t.stop == TRACEE_ENDED)
			return process_ended(s);
		if (d->t.stop == TRACEE_SIGNAL)
			return 0; /* before the call, or instead of it */
		if (d->t.stop != TRACEE_RUNNING)
			r = tracee_resume(&d->t, TRACEE_TO_SYSCALL, 0);
		if (r == 0)
			r = tracee_wait(&d->t, deadline);
		if (r < 0)
			return 0;
	}
	if (tracee_get_regs(&d->t, &regs) == 0)
		return exec_returned(d, (int64_t)REG_RESULT(&regs)) < 0 ? -ECANCELED : 0;
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A stopped task on x86-64, whose kernel shows and takes the registers as struct regs has them; see ../stop.h. */
#include "../stop.h"

#include <assert.h>
#include <errno.h>
#include <stddef.h>
#include <sys/ptrace.h>
#include <sys/user.h>

#include "machine.h"

static_assert(sizeof(struct regs) == sizeof(struct user_regs_struct), "ptrace(2) takes them as they are");

int tracee_get_regs(struct tracee *t, struct regs *ret)
{
	return ptrace(PTRACE_GETREGS, t->pid, nullptr, ret) == -1 ? -errno : 0;
}

int tracee_set_regs(struct tracee *t, const struct regs *regs)
{
	return ptrace(PTRACE_SETREGS, t->pid, nullptr, regs) == -1 ? -errno : 0;
}

bool tracee_is_compat(struct tracee *t, const struct regs *regs)
{
	struct __ptrace_syscall_info info = {.arch = MACHINE_AUDIT_ARCH};

	/* The kernel knows until the task returns to user mode: TS_COMPAT in arch/x86/include/asm/syscall.h. The
	 * request fails only for a task that was killed, as the caller's next one will. */
	if ((int64_t)REG_CALL(regs) >= 0)
		(void)ptrace(PTRACE_GET_SYSCALL_INFO, t->pid, sizeof(info), &info);
	return regs->cs != REG_CS_64BIT || info.arch != MACHINE_AUDIT_ARCH;
}

int tracee_clarify(struct tracee *t)
{
	return 0;
}

void stop_note(struct tracee *t)
{
}

void stop_note_interrupt(struct tracee *t)
{
}

void stop_note_resume(struct tracee *t, bool watched)
{
}

int stop_set_for_kernel(struct tracee *t, const struct regs *regs, uint64_t deadline_ns)
{
	return tracee_set_regs(t, regs);
}

int stop_set_first_argument(pid_t pid, uint64_t value)
{
	return ptrace(PTRACE_POKEUSER, pid, offsetof(struct regs, rdi), value) == -1 ? -errno : 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Libraries and compilers choose their code by cpuid when they are loaded or first used, which may be on a host. At
 * home that code would fail. So on a host with more features the instruction faults, and we answer it. Promise: the
 * guest is told of no feature that home lacks. Must not: let the fault reach the guest or its home.
 *
 * Threads and children inherit the setting. It does not travel with an image.
 */
#include "guest/task/cpu_hiding.h"
#include "guest/signal/cpu_faults.h"
#include "guest/memory/access.h"

#include <errno.h>
#include <sys/syscall.h>

#include "base/cpu_features.h"
#include "image/x86_64/cpuid_trap.h"

static struct cpu_features shown; /* n is 0: all are. Children of the guest, and their agents, have the same home */

int cpu_hiding_configure(struct wire_bytes features)
{
	if (features.len)
		cpu_features_take(&shown, features.data, features.len);
	return 0;
}

int cpu_hiding_prepare(struct agent *a, struct err *e)
{
	return shown.n
		   ? builder_call(&a->b, e, "hiding features of the CPU", SYS_arch_prctl, TRAP_SET_CPUID, 0, 0, 0, 0, 0)
		   : 0;
}

int cpu_hiding_stopped(struct guest_thread *g)
{
	struct trap_code code = {agent_read_code, g->proc, 0};
	struct regs regs;

	if (!shown.n || g->t.stop != TRACEE_SIGNAL || g->signal == SIGNAL_FAULT_ASKED ||
	    tracee_get_regs(&g->t, &regs) < 0)
		return 0;
	code.ip = REG_IP(&regs);
	if (!trap_answer_cpuid(&g->t.info, &code, &shown, &regs))
		return 0;
	g->t.stop = TRACEE_EVENT;
	return tracee_set_regs(&g->t, &regs);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Of home's register sets, a host can only lack those of MPX, and the agent sees the fault that they cause. Home has no
 * tracer that would see such a fault, so the host removes its own extra sets when the guest leaves.
 */
#include "guest/task/binding.h"
#include "guest/memory/access.h"

#include "base/fault.h"
#include "image/x86_64/binding.h"

int binding_stopped(struct guest_thread *g)
{
	struct sigframe_memory mem = {agent_mem_read, agent_mem_write, g->proc};
	struct regs regs;
	struct cpu_layout here;
	int r;

	if (g->t.stop != TRACEE_SIGNAL || g->signal == SIGNAL_FAULT_ASKED || g->t.info.si_signo != SIGSEGV ||
	    g->t.info.si_code != SI_KERNEL || tracee_get_regs(&g->t, &regs) < 0)
		return 0;
	cpu_layout_here(&here);
	r = binding_drop_mpx(&regs, &here, &mem);
	if (r > 0)
		g->t.stop = TRACEE_EVENT;
	return r;
}

/* Registers that were saved on this host lie in pages that are present. */
static int read_present(void *ctx, uint64_t addr, void *p, size_t n)
{
	return tracee_read_present(ctx, addr, p, n);
}

static int write_present(void *ctx, uint64_t addr, const void *p, size_t n)
{
	return tracee_write(ctx, addr, p, n);
}

int binding_leaves(struct guest_thread *g)
{
	struct sigframe_memory mem = {read_present, write_present, process_tracee(g->proc)};
	struct cpu_layout here;

	cpu_layout_here(&here);
	if (!binding_may_differ(&here, &g->a->home_cpu) && fault_point(FAULT_GUEST_MORE_REGISTERS) == 0)
		return 0;
	return binding_narrow(&g->image->regs, &g->a->home_cpu, &mem);
}

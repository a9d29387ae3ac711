/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An instruction of the guest fails: SIGSEGV, SIGFPE, SIGILL, SIGTRAP.
 * Promise: home is asked whether a handler runs, and it runs here, with all that a frame at home would tell. What may
 * be otherwise at home, or is of our own making, is not asked but made again there. Must not: guess what the kernel
 * knows.
 *
 * What the processor said to the kernel (error code, number of the exception, CR2) no call tells; only frames do. So
 * the kernel here writes one: the thread stands before its signal, its stack pointer is set to the scratch memory
 * behind the stub of the clocks, and the handler of another signal, which nobody else ever gets, begins. Before its
 * first instruction the thread stops, and gets its registers back. The address of that handler is that of the stub; it
 * is never run.
 *
 * Made again at home: an access beyond a file's end, under a protection key or near the vdso; an undefined instruction
 * other than ud0, ud1 and ud2; a device instruction; an alignment check; and any fault beside a child of vfork().
 */
#include "cpu_faults.h"
#include "guest/core/link.h"
#include "guest/memory/access.h"
#include "guest/core/threads.h"
#include "guest/loan/loans.h"
#include "guest/core/family.h"
#include "guest/memory/rseq.h"

#include <errno.h>
#include <string.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/fault.h"
#include "image/trap.h"

#define PROBE SIGURG
#define ACTION_AT 1024 /* in the builder's data, behind what else is there */

int cpu_fault_prepare(struct agent *a, struct err *e)
{
	struct sigframe_action action = {.handler = a->b.copy.stub,
					 .flags = SA_SIGINFO | SA_NODEFER | SIGFRAME_RESTORER,
					 .restorer = a->b.copy.stub};
	uint64_t at;
	int r;

	if (!a->b.copy.scratch)
		return 0;
	r = builder_data(&a->b, ACTION_AT, &action, sizeof(action), &at);
	return r < 0 ? r
		     : builder_call(&a->b, e, "setting a handler", SYS_rt_sigaction, PROBE, at, 0, KERNEL_SIGSET_BYTES,
				    0, 0);
}

static struct sigframe_memory frame_memory(struct agent *a)
{
	return (struct sigframe_memory){agent_mem_read, agent_mem_write, &a->guest};
}

/* Of the registers only those of a restartable sequence's end may change. */
static int probe_trap(struct guest_thread *g, struct regs *regs, struct sigframe_trap *ret)
{
	struct sigframe_memory mem = frame_memory(g->a);
	uint8_t xstate[XSTATE_MAX];
	struct regs at;
	struct cpu_layout here;
	ssize_t n = cpu_get_xstate(&g->t, xstate);
	int r = n < 0 ? (int)n : rseq_abort_section(g, regs), failed;

	if (r < 0)
		return r;
	cpu_layout_here(&here);
	at = *regs;
	REG_SP(&at) = g->a->b.copy.scratch + TRAP_FRAME_ROOM;
	REG_FLAGS(&at) &= ~REG_FLAG_STEP;
	r = tracee_set_regs(&g->t, &at);
	if (r < 0)
		return r;
	failed = tracee_begin_handler(&g->t, PROBE, clock_mono_ns() + AGENT_STEP_NS);
	if (failed && failed != -EFAULT)
		return failed;
	r = tracee_get_regs(&g->t, &at);
	if (r == 0 && !failed)
		failed = sigframe_trap(ret, REG_SP(&at), &mem);
	if (r == 0)
		r = cpu_set_xstate(&g->t, xstate, (size_t)n, &here);
	if (r == 0)
		r = tracee_set_regs(&g->t, regs);
	return r < 0 ? r : failed;
}

static const struct image_vma *mapping_at(const struct agent *a, uint64_t addr)
{
	return maps_find(&a->b.target, addr);
}

/* Clocks' code, vdso, vsyscall page: what is there is not what home has. */
static bool is_ours(const struct agent *a, uint64_t addr)
{
	const struct image_vma *v = mapping_at(a, addr);

	return trap_is_in_kernels_page(addr) || (v && (v->flags & (VMA_VDSO | VMA_VVAR)));
}

/* While another thread maps a file, its range cannot be touched for a moment. */
static bool is_open_now(struct agent *a, uint64_t addr, uint32_t need)
{
	const struct image_vma *v = mapping_at(a, addr);
	struct image_maps now;
	bool is;

	if (a->guest.threads_n == 1 || !v || !v->file)
		return false;
	maps_init(&now);
	is = maps_read(&now, main_tracee(a)->pid, false, nullptr) < 0 ||
	     ((v = maps_find(&now, addr)) != nullptr && (v->prot & need));
	maps_release(&now);
	return is;
}

/* Would the same instruction, at home, get the same signal, with the same values? */
static bool same_at_home(struct guest_thread *g, uint64_t ip, const siginfo_t *info, const struct sigframe_trap *t)
{
	const struct trap_code code = {agent_read_code, g->proc, ip};
	uint64_t addr = (uintptr_t)info->si_addr;
	uint32_t need = trap_page_access(t);

	if (is_ours(g->a, ip) || is_ours(g->a, ip - 1) || !trap_is_portable(info, t, &code))
		return false;
	return !need || (!is_ours(g->a, addr) && !is_open_now(g->a, addr, need));
}

static int say_fault(struct guest_thread *g)
{
	struct wire_guest_fault m = {.tid = g->image->tid,
				     .signals = g->signals_seen,
				     .info = {(const uint8_t *)&g->trap.info, sizeof(g->trap.info)}};
	int r = loans_event(g->a, LOANS_FAULT);

	if (r == 0)
		r = wire_guest_fault_encode(&m, link_out(g->a->link));
	return r < 0 ? r : agent_send(g->a);
}

/* 1: what the kernel knows is in g->trap, and is to be trusted. */
static int examine_fault(struct guest_thread *g)
{
	struct tracee before = g->t;
	struct regs regs;
	struct sigframe_trap values;
	int r = tracee_get_regs(&g->t, &regs);

	if (r == 0)
		r = probe_trap(g, &regs, &values);
	if (g->t.stop == TRACEE_ENDED)
		return 0;
	/* For all others it still stands where it stood. */
	g->t.stop = before.stop;
	g->t.sig = before.sig;
	g->t.info = before.info;
	g->t.status = before.status;
	if (r < 0)
		return r == -EFAULT ? 0 : r;
	g->trap.values = values;
	g->trap.info = before.info;
	return same_at_home(g, REG_IP(&regs), &before.info, &values);
}

int cpu_fault_ask(struct guest_thread *g)
{
	struct agent *a = g->a;
	int r;

	if (g->signal == SIGNAL_FAULT_ASKED)
		return 1;
	/* Memory that two processes have is also what both their agents would use. */
	if (a->home_asked || g->t.info.si_code <= 0 || a->family->held || a->family->shares || !a->b.copy.scratch)
		return 0;
	if (fault_point(FAULT_GUEST_TRAP) < 0)
		agent_end(a, 1, "fault point guest-trap");
	r = examine_fault(g);
	if (r <= 0)
		return r;
	r = say_fault(g);
	g->signal = SIGNAL_FAULT_ASKED;
	return r < 0 ? r : 1;
}

int cpu_fault_ask_again(struct guest_thread *g)
{
	return say_fault(g);
}

bool cpu_fault_is(const struct guest_thread *g, const struct guest_signal *s)
{
	static_assert(sizeof(s->signal.info) == sizeof(g->trap.info), "siginfo_t travels as it is");
	/* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison): it is the same copy, or another signal */
	return g->signal == SIGNAL_FAULT_ASKED && memcmp(s->signal.info, &g->trap.info, sizeof(g->trap.info)) == 0;
}

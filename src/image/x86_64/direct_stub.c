/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See direct.h. */
#include "direct.h"

#include <assert.h>
#include <errno.h>
#include <sys/syscall.h>

#include "../../syscalls/syscalls.h"
#include "detour.h"
#include "regs.h"
#include "../vdso.h"

#define SEVEN_BITS(a, b, c, d, e, f, g) (1 << (a) | 1 << (b) | 1 << (c) | 1 << (d) | 1 << (e) | 1 << (f) | 1 << (g))
#define BITS_OF(numbers) SEVEN_BITS(numbers)

static_assert(offsetof(struct vdso_clock, direct) == 4 && DIRECT_STUB_AT == 0x600 && WINDOW_STUB_AT == 0x800 &&
		  DIRECT_SAVED_BELOW == 160 && SYSC_DIRECT_FDS == 1022 && BITS_OF(SYSC_DIRECT_CALLS) == 0x1e0103 &&
		  DIRECT_GATE_ARRIVING == 2,
	      "as direct.S has them");

bool direct_has_saved(uint64_t ip, uint64_t stub)
{
	return ip - stub >= direct_stub_marks.saved && ip - stub < direct_stub_marks.on;
}

bool direct_has_result(const struct regs *regs, uint64_t stub)
{
	return regs->rip - stub >= direct_stub_marks.made && regs->rip - stub < direct_stub_marks.done &&
	       (int64_t)regs->rax >= 0;
}

bool direct_leave_stub(struct regs *regs, uint64_t stub, const struct direct_saved *saved)
{
	const struct direct_marks *m = &direct_stub_marks;
	uint64_t at = regs->rip - stub;
	bool done = at >= m->made && at < m->failed && (at >= m->done || (int64_t)regs->rax >= 0);

	if (at >= m->end)
		return false;
	if (direct_has_saved(regs->rip, stub)) {
		regs->rax = !done ? saved->nr : saved->nr == SYS_ioctl ? (uint64_t)-ENOTTY : regs->rax;
		regs->rcx = saved->back;
		regs->rsi = saved->args[0];
		regs->rdx = saved->args[1];
	}
	REG_CALL(regs) = REG_NO_CALL; /* the kernel is not to make it again */
	regs->rip = regs->rcx + (done ? SYSCALL_SIZE : 0);
	return true;
}

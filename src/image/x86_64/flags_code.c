/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See flags.h. The bits of the flags: Intel SDM volume 1, EFLAGS Register. */
#include "flags.h"

#include <assert.h>

#include "direct.h"
#include "regs.h"

#define OF_LAHF 0xd5ULL /* sign, zero, adjust, parity and carry */
#define OVERFLOW 0x800ULL
#define RESUME 0x10000ULL /* a fault sets it, and `syscall` never shows it */
#define ADDRESS_BITS 48

static_assert(DIRECT_STUB_AT == 0x600, "as flags.S has it");

bool flags_leave_code(struct regs *regs, uint64_t code)
{
	const struct flags_marks *m = &flags_code_marks;
	uint64_t at = regs->rip - code;
	bool enters = at < FLAGS_DONE_AT - FLAGS_CODE_AT;

	if (at >= m->end)
		return false;
	if (enters ? at >= m->rax_aside && at < m->rax_back : at >= m->result_aside && at < m->result_back)
		regs->rax = regs->r11;
	if (enters && at >= m->rdi_aside)
		regs->rdi = regs->r11;
	regs->rip = regs->rcx + (at == FLAGS_DONE_AT - FLAGS_CODE_AT ? SYSCALL_SIZE : 0);
	return true;
}

void flags_put_back(struct regs *regs)
{
	uint64_t kept = regs->rip >> ADDRESS_BITS; /* lahf always sets one bit */

	if (kept)
		regs->eflags = (regs->eflags & ~(OF_LAHF | OVERFLOW)) | (kept & OF_LAHF) | (kept >> 8 ? OVERFLOW : 0);
	regs->rcx = regs->rip -= kept << ADDRESS_BITS;
	regs->r11 = regs->eflags & ~RESUME;
}

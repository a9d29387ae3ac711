/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The registers of mailbox_code.S. */
#include "home/core/mailbox_code.h"

void mailbox_regs(struct regs *r, uint64_t code, uint64_t slot)
{
	r->rip = code;
	r->rbp = slot;
	r->eflags &= ~REG_FLAGS_MODES;
	r->orig_rax = REG_NO_CALL;
}

uint64_t mailbox_row_at(const struct regs *r)
{
	return r->rbx;
}

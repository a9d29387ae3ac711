/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Without machine code no call suits a mailbox, so no deputy ever has one. */
#include "home/core/mailbox_code.h"

const uint8_t mailbox_code[1];
const struct mailbox_marks mailbox_marks;

void mailbox_regs(struct regs *r, uint64_t code, uint64_t slot)
{
}

uint64_t mailbox_row_at(const struct regs *r)
{
	return 0;
}

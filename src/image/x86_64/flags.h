/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A `syscall` instruction keeps the flags, and compilers rely on that. So each detour enters its stubs by flags.S, and
 * leaves them by it. In between, the arithmetic flags lie in the two highest bytes of rcx, above the address of the
 * trampoline's `syscall`. A stub only has to keep rcx.
 * Must not: touch a task.
 */
#ifndef GODWIT_IMAGE_X86_64_FLAGS_H
#define GODWIT_IMAGE_X86_64_FLAGS_H

/* In the first page of the clocks' stub. */
#define FLAGS_CODE_AT 0x500 /* leads to the stub of direct files */
#define FLAGS_DONE_AT 0x580 /* where a stub goes that has answered the call */
#define FLAGS_CALL_AT 0x584 /* and one that has not */

#ifndef __ASSEMBLER__
#include <stdint.h>
#include "regs.h"

extern const uint8_t flags_code[] __attribute__((visibility("hidden")));
extern const struct flags_marks {
	uint16_t rax_aside, rax_back, rdi_aside; /* on the way in: from where on r11 stands in for a register */
	uint16_t result_aside, result_back, end;
} flags_code_marks __attribute__((visibility("hidden")));

/* A thread that stands in the code goes back to its trampoline, its call done or not begun. False: it is not there. */
bool flags_leave_code(struct regs *regs, uint64_t code);
/* Must follow whenever a thread has been taken out of that code, or of a stub behind it. */
void flags_put_back(struct regs *regs);
#endif

#endif

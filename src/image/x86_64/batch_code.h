/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The instructions by which a task that is being built makes a batch of calls; for ../batch.c. */
#ifndef GODWIT_IMAGE_BATCH_CODE_H
#define GODWIT_IMAGE_BATCH_CODE_H

#include "regs.h"

/* For each row of the table at rbx, ebp of them: loads number and arguments, calls, stores the result. Then, in r12d:
 * 0: ud2, which is a stop for the tracer; else the number of pause(), which a signal that forces itself upon the task
 * would be too much for. */
static const uint8_t batch_code[] = {
    0x48, 0x8b, 0x03, /* mov (%rbx),%rax */
    0x48, 0x8b, 0x7b, 0x08, /* mov 8(%rbx),%rdi */
    0x48, 0x8b, 0x73, 0x10, /* mov 16(%rbx),%rsi */
    0x48, 0x8b, 0x53, 0x18, /* mov 24(%rbx),%rdx */
    0x4c, 0x8b, 0x53, 0x20, /* mov 32(%rbx),%r10 */
    0x4c, 0x8b, 0x43, 0x28, /* mov 40(%rbx),%r8 */
    0x4c, 0x8b, 0x4b, 0x30, /* mov 48(%rbx),%r9 */
    0x0f, 0x05, /* syscall */
    0x48, 0x89, 0x03, /* mov %rax,(%rbx) */
    0x48, 0x83, 0xc3, 0x38, /* add $56,%rbx */
    0xff, 0xcd, /* dec %ebp */
    0x75, 0xd8, /* jnz to the beginning */
    0x44, 0x89, 0xe0, /* mov %r12d,%eax */
    0x85, 0xc0, /* test %eax,%eax */
    0x74, 0x04, /* jz to the end */
    0x0f, 0x05, /* syscall */
    0xeb, 0xf5, /* jmp to the mov */
    0x0f, 0x0b, /* ud2 */
};

static inline void batch_begin(struct regs *regs, uint64_t code, uint64_t table, uint64_t rows, unsigned pause)
{
	regs->rip = code;
	regs->rbx = table;
	regs->rbp = rows;
	regs->r12 = pause;
	regs->eflags &= ~REG_FLAGS_MODES;
	regs->orig_rax = REG_NO_CALL;
}

#endif

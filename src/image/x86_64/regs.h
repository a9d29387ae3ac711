/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The registers of a stopped task, by what they are for: nobody else names one (tests/lint/registers).
 * r is a struct user_regs_struct *, and each of these can be assigned to.
 */
#ifndef GODWIT_IMAGE_REGS_H
#define GODWIT_IMAGE_REGS_H

#include <stdint.h>
#include <sys/user.h>

#define REG_IP(r) ((r)->rip)
#define REG_SP(r) ((r)->rsp)
#define REG_TLS(r) ((r)->fs_base)
#define REG_FLAGS(r) ((r)->eflags)
#define REG_CALL(r) ((r)->orig_rax) /* the call that it is in; REG_NO_CALL: none, so that none is restarted */
#define REG_RESULT(r) ((r)->rax) /* of that call, or its restart code */
#define REG_NEXT(r) ((r)->rax) /* the call that a `syscall` instruction at REG_IP will make */
#define REG_ARG0(r) ((r)->rdi)
#define REG_ARG1(r) ((r)->rsi)
#define REG_ARG2(r) ((r)->rdx)
#define REG_ARG3(r) ((r)->r10)
#define REG_ARG4(r) ((r)->r8)
#define REG_ARG5(r) ((r)->r9)
#define REG_ARGS(r)                                                                          \
	{                                                                                    \
		REG_ARG0(r), REG_ARG1(r), REG_ARG2(r), REG_ARG3(r), REG_ARG4(r), REG_ARG5(r) \
	}

#define REG_NO_CALL (~0ULL)
#define SYSCALL_SIZE 2 /* of its instruction, behind which it returns */
#define SYSCALL_CODE "\x0f\x05"
#define UNDEFINED_CODE "\x0f\x0b" /* an instruction that always fails */
#define REG_CS_64BIT 0x33 /* the code segment; a 64-bit program may also jump into that of 32-bit code */
#define REG_FLAG_STEP 0x100ULL /* of REG_FLAGS: a trap after each instruction */

/* The task is to make this call by the instruction at ip. */
static inline void regs_set_call(struct user_regs_struct *r, uint64_t ip, unsigned nr, const uint64_t args[6])
{
	r->rip = ip;
	r->cs = REG_CS_64BIT;
	r->rax = nr;
	r->orig_rax = REG_NO_CALL;
	r->rdi = args[0];
	r->rsi = args[1];
	r->rdx = args[2];
	r->r10 = args[3];
	r->r8 = args[4];
	r->r9 = args[5];
}

/* Of another task's registers, what belongs to the thread on this machine. */
static inline void regs_keep_segments(struct user_regs_struct *r, const struct user_regs_struct *own)
{
	r->fs_base = own->fs_base;
	r->gs_base = own->gs_base;
	r->cs = own->cs;
	r->ss = own->ss;
	r->ds = own->ds;
	r->es = own->es;
	r->fs = own->fs;
	r->gs = own->gs;
}

static inline int regs_are_64bit(const struct user_regs_struct *r)
{
	return r->cs == REG_CS_64BIT;
}

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The registers of a stopped task, by what they are for: nobody else names one (tests/lint/registers). The include path
 * leads to the file of this name for the architecture that is built.
 *
 * A task in a call stands behind its instruction, and has the call's number, its arguments and its result or restart
 * code. Each REG_ can be assigned to; but only the functions below take a task into a call or out of it.
 */
#ifndef GODWIT_IMAGE_REGS_H
#define GODWIT_IMAGE_REGS_H

#include <stdint.h>

struct regs { /* travels in IMAGE_THREAD as it is; the order is that of PTRACE_GETREGS */
	uint64_t r15, r14, r13, r12, rbp, rbx, r11, r10, r9, r8, rax, rcx, rdx, rsi, rdi, orig_rax;
	uint64_t rip, cs, eflags, rsp, ss, fs_base, gs_base, ds, es, fs, gs;
};

/* What a tracer has to remember of a task's stops: ../stop.h. This kernel shows all. */
struct stop_memory {
	char nothing;
};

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
#define REG_ARGS(r) {REG_ARG0(r), REG_ARG1(r), REG_ARG2(r), REG_ARG3(r), REG_ARG4(r), REG_ARG5(r)}

#define REG_NO_CALL (~0ULL)
#define SYSCALL_SIZE 2 /* of its instruction, behind which it returns */
#define SYSCALL_ALIGN 1
#define SYSCALL_CODE "\x0f\x05"
#define UNDEFINED_CODE "\x0f\x0b" /* an instruction that always fails */
#define REG_CS_64BIT 0x33 /* the code segment; a 64-bit program may also jump into that of 32-bit code */
#define REG_FLAG_STEP 0x100ULL /* of REG_FLAGS: a trap after each instruction */
#define REG_FLAGS_MODES 0x500ULL /* that, and the direction of string instructions */

/* The task is to make this call for its tracer, by the instruction at ip. */
static inline void regs_set_call(struct regs *r, uint64_t ip, unsigned nr, const uint64_t args[6])
{
	r->rip = ip;
	r->cs = REG_CS_64BIT;
	r->eflags &= ~REG_FLAGS_MODES;
	r->rax = nr;
	r->orig_rax = REG_NO_CALL;
	r->rdi = args[0];
	r->rsi = args[1];
	r->rdx = args[2];
	r->r10 = args[3];
	r->r8 = args[4];
	r->r9 = args[5];
}

/* The task leaves its call with this result. */
static inline void regs_end_call(struct regs *r, int64_t result)
{
	r->rax = (uint64_t)result;
	r->orig_rax = REG_NO_CALL;
}

/* It leaves its call, and is about to make it again. */
static inline void regs_repeat_call(struct regs *r)
{
	r->rax = r->orig_rax;
	r->rip -= SYSCALL_SIZE;
	r->orig_rax = REG_NO_CALL;
}

/* It was about to make call nr, and is in it now, with this restart code. */
static inline void regs_enter_call(struct regs *r, unsigned nr, int64_t code)
{
	r->rip += SYSCALL_SIZE;
	r->orig_rax = nr;
	r->rax = (uint64_t)code;
}

/* The next return from a function gets a SIGSEGV. */
static inline void regs_spoil_return(struct regs *r)
{
	r->rsp = 0;
}

/* Of another task's registers, what belongs to the thread on this machine, and is in no signal's frame. */
static inline void regs_keep_own(struct regs *r, const struct regs *own)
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

#endif

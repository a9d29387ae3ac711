/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The registers of a stopped task on arm64; x86_64/regs.h says what each name is for.
 *
 * A call's result takes the place of its first argument, and the kernel undoes an interrupted call before it lets a
 * tracer look. So the call and that argument have fields of their own here, and stop.c translates.
 */
#ifndef GODWIT_IMAGE_REGS_H
#define GODWIT_IMAGE_REGS_H

#include <stdint.h>
#include <string.h>

#include "xstate.h"

struct regs { /* travels in IMAGE_THREAD as it is; it begins as NT_PRSTATUS does */
	uint64_t x[31], sp, pc, pstate;
	uint64_t tls;
	uint64_t call, first; /* the call that it is in, and its first argument */
	uint64_t lent; /* not 0: these are its tracer's, for a call that would destroy its SVE registers */
};

/* The call in which a task slept just before it was interrupted; first_argument.c. */
struct stop_glimpse {
	bool asleep;
	uint64_t call, args[6], sp, pc;
	uint64_t sleeps, transfers; /* how many it had begun, and how many reads and writes it had ended */
};

/* What a tracer has to remember of a task's stops; only this folder looks into it. */
struct stop_memory {
	enum { STOP_AMID_SIGNALS, STOP_AT_ENTRY, STOP_AT_EXIT, STOP_WITHIN_CALL } place;
	enum {
		KNOWN_NOT,
		KNOWN_LONG_AGO, /* it has run since, and may have made calls */
		KNOWN_LAST_STOP, /* no call has ended since */
		KNOWN_NOW,
	} age; /* of `known` */
	struct regs known;
	struct regs found; /* at this stop, before we changed anything */
	bool by_kernel, found_by_kernel; /* the kernel itself has the restart code of each */
	bool guessed; /* the last restart code that was found comes from the table */
	bool compat; /* a 32-bit task, whose registers we leave alone */
	uint64_t restart_at; /* at this instruction the kernel may still mean to restart a call */
	struct stop_glimpse glimpse;
	bool keeps_vectors;
	struct vectors vectors;
};

#define REG_NO_CALL (~0ULL)
#define REG_IP(r) ((r)->pc)
#define REG_SP(r) ((r)->sp)
#define REG_TLS(r) ((r)->tls)
#define REG_FLAGS(r) ((r)->pstate)
#define REG_CALL(r) ((r)->call)
#define REG_RESULT(r) ((r)->x[0])
#define REG_NEXT(r) ((r)->x[8])
#define REG_ARG0(r) (*((r)->call == REG_NO_CALL ? &(r)->x[0] : &(r)->first))
#define REG_ARG1(r) ((r)->x[1])
#define REG_ARG2(r) ((r)->x[2])
#define REG_ARG3(r) ((r)->x[3])
#define REG_ARG4(r) ((r)->x[4])
#define REG_ARG5(r) ((r)->x[5])
#define REG_ARGS(r) {REG_ARG0(r), REG_ARG1(r), REG_ARG2(r), REG_ARG3(r), REG_ARG4(r), REG_ARG5(r)}

#define SYSCALL_SIZE 4
#define SYSCALL_ALIGN 4
#define SYSCALL_CODE "\x01\x00\x00\xd4" /* svc #0 */
#define UNDEFINED_CODE "\x00\x00\x00\x00" /* udf #0 */
#define REG_FLAG_STEP (1ULL << 21)
#define REG_FLAGS_BRANCH (3ULL << 10) /* BTYPE: the next instruction has to be a target of that kind of branch */

static inline void regs_set_call(struct regs *r, uint64_t ip, unsigned nr, const uint64_t args[6])
{
	memcpy(r->x, args, 6 * sizeof(*args));
	r->x[8] = nr;
	r->pc = ip;
	r->pstate &= ~REG_FLAGS_BRANCH;
	r->call = REG_NO_CALL;
	r->lent = 1;
}

static inline void regs_end_call(struct regs *r, int64_t result)
{
	r->x[0] = (uint64_t)result;
	r->call = REG_NO_CALL;
}

static inline void regs_repeat_call(struct regs *r)
{
	r->x[0] = r->first;
	r->x[8] = r->call;
	r->pc -= SYSCALL_SIZE;
	r->call = REG_NO_CALL;
}

static inline void regs_enter_call(struct regs *r, unsigned nr, int64_t code)
{
	r->first = r->x[0];
	r->x[0] = (uint64_t)code;
	r->pc += SYSCALL_SIZE;
	r->call = nr;
}

static inline void regs_spoil_return(struct regs *r)
{
	r->x[30] = 0;
}

static inline void regs_keep_own(struct regs *r, const struct regs *own)
{
	r->tls = own->tls;
}

#endif

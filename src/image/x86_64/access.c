/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The four instructions by which glibc 2.17 to 2.43 uses a semaphore: mov into a register, and add, xadd and cmpxchg
 * with a lock. Their address is a register plus a constant. Intel SDM 2, chapter 2.
 * Promise: registers and flags end as the processor would leave them. Must not: touch memory.
 */
#include "access.h"
#include "regs.h"

#include <string.h>

#include "../../base/cleanup.h"

#define LOCK 0xf0
#define TWO_BYTES 0x0f
#define NO_INDEX 0x24 /* a SIB byte that only names rsp or r12 */

enum { REX_B = 1, REX_X = 2, REX_R = 4, REX_W = 8 };
enum { RAX = 0, RSP = 4, RBP = 5 };
enum { CARRY = 1, PARITY = 4, ADJUST = 0x10, ZERO = 0x40, SIGN = 0x80, OVERFLOW = 0x800 };

static const struct form {
	unsigned opcode;
	bool locked;
	enum access_op op;
	bool fetches; /* into the register that it names */
} forms[] = {
    {0x8b, false, ACCESS_LOAD, true},
    {0x01, true, ACCESS_ADD, false},
    {0x0fc1, true, ACCESS_ADD, true},
    {0x0fb1, true, ACCESS_SWAP, false},
};

#define AT(name) offsetof(struct user_regs_struct, name)
static const size_t by_number[] = {AT(rax), AT(rcx), AT(rdx), AT(rbx), AT(rsp), AT(rbp), AT(rsi), AT(rdi),
				   AT(r8),  AT(r9),  AT(r10), AT(r11), AT(r12), AT(r13), AT(r14), AT(r15)};

static uint64_t value_of(const struct user_regs_struct *regs, unsigned number)
{
	uint64_t v;

	memcpy(&v, (const char *)regs + by_number[number], sizeof(v));
	return v;
}

static uint64_t cut(const struct access *x, uint64_t v)
{
	return x->bytes == sizeof(v) ? v : (uint32_t)v;
}

static const struct form *find_form(unsigned opcode, bool locked)
{
	for (const struct form *f = forms; f < forms + ARRAY_SIZE(forms); f++) {
		if (f->opcode == opcode && f->locked == locked)
			return f;
	}
	return NULL;
}

/* p is at the ModRM byte. Returns the end of the instruction, or NULL. */
static const uint8_t *decode_address(const uint8_t *p, unsigned rex, const struct user_regs_struct *regs, uint64_t *ret)
{
	unsigned mode = *p >> 6, base = *p & 7;
	int32_t offset = 0;

	p++;
	if (mode == 3 || (mode == 0 && base == RBP) || (base == RSP && ((rex & REX_X) || *p++ != NO_INDEX)))
		return NULL;
	if (mode == 1)
		offset = *p < 0x80 ? *p : *p - 0x100;
	if (mode == 2)
		memcpy(&offset, p, sizeof(offset));
	*ret = value_of(regs, base | (rex & REX_B ? 8 : 0)) + (uint64_t)(int64_t)offset;
	return p + (mode == 2 ? sizeof(offset) : mode);
}

bool access_decode(const uint8_t code[static ACCESS_CODE_BYTES], const struct user_regs_struct *regs,
		   struct access *ret)
{
	bool locked = code[0] == LOCK;
	const uint8_t *p = code + locked;
	unsigned rex = (*p & 0xf0) == 0x40 ? *p++ : 0, opcode = *p++, named;
	const struct form *f = find_form(opcode == TWO_BYTES ? opcode << 8 | *p++ : opcode, locked);

	if (!f || regs->cs != REG_CS_64BIT || (REG_FLAGS(regs) & REG_FLAG_STEP))
		return false;
	named = (*p >> 3 & 7) | (rex & REX_R ? 8 : 0);
	*ret = (struct access){.op = f->op, .bytes = rex & REX_W ? 8 : 4, .target = f->fetches ? (int)named : -1};
	p = decode_address(p, rex, regs, &ret->addr);
	if (!p)
		return false;
	ret->operand = cut(ret, value_of(regs, named));
	ret->expected = cut(ret, value_of(regs, RAX));
	ret->length = (unsigned)(p - code);
	return true;
}

bool access_has_failed(const struct access *x, uint64_t old)
{
	return x->op == ACCESS_SWAP && old != x->expected;
}

/* Those of a + b or a - b. Bit n of `carries` is the carry out of bit n, or the borrow. */
static uint64_t flags_of(const struct access *x, uint64_t a, uint64_t b, bool subtracts)
{
	uint64_t result = cut(x, subtracts ? a - b : a + b);
	uint64_t carries = subtracts ? (~a & b) | (~(a ^ b) & result) : (a & b) | ((a | b) & ~result);
	unsigned top = x->bytes * 8 - 1;

	return (carries >> top & 1 ? CARRY : 0) | (__builtin_parity((uint8_t)result) ? 0 : PARITY) |
	       (carries >> 3 & 1 ? ADJUST : 0) | (result ? 0 : ZERO) | (result >> top ? SIGN : 0) |
	       ((carries >> top ^ carries >> (top - 1)) & 1 ? OVERFLOW : 0);
}

void access_complete(const struct access *x, uint64_t old, struct user_regs_struct *regs)
{
	int target = access_has_failed(x, old) ? RAX : x->target;

	if (x->op != ACCESS_LOAD) {
		REG_FLAGS(regs) &= ~(uint64_t)(CARRY | PARITY | ADJUST | ZERO | SIGN | OVERFLOW);
		REG_FLAGS(regs) |= x->op == ACCESS_SWAP ? flags_of(x, x->expected, old, true)
							: flags_of(x, old, x->operand, false);
	}
	if (target >= 0)
		memcpy((char *)regs + by_number[target], &old, sizeof(old));
	REG_IP(regs) += x->length;
}

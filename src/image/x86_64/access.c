/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The instructions by which glibc 2.17 to 2.43 uses a semaphore or a mutex, and by which compilers move and count
 * single integers and floating-point numbers. Their address is made of registers and a constant. Intel SDM 2,
 * chapter 2. Promise: registers and flags end as the processor would leave them. Must not: touch memory.
 */
#include "access.h"
#include "regs.h"

#include <limits.h>
#include <string.h>

#include "../../base/cleanup.h"

#define LOCK 0xf0
#define WORD 0x66 /* makes the operand 16 bits wide, unless it is part of the opcode */
#define TWO_BYTES 0x0f
#define ANY 8 /* in the place of a digit: the instruction names a register there */
#define WIDE 0 /* in the place of a size: as the prefixes say */

enum { REX_B = 1, REX_X = 2, REX_R = 4, REX_W = 8 };
enum { RAX = 0, RSP = 4, RBP = 5 };
enum { CARRY = 1, PARITY = 4, ADJUST = 0x10, ZERO = 0x40, SIGN = 0x80, OVERFLOW = 0x800 };

/* What a form does besides its access. */
enum {
	FETCHES = 1 << 0, /* the old word into the register that it names */
	WIDENS = 1 << 1, /* that to the size that the prefixes say */
	SIGNED = 1 << 2,
	VECTOR = 1 << 3, /* the register is one of XMM */
	SHORT = 1 << 4, /* a constant of one byte is the operand */
	LONG = 1 << 5, /* a constant of up to four bytes is */
	ADDS = 1 << 6, /* and sets the flags so */
	SUBTRACTS = 1 << 7,
	LOCKS = 1 << 8, /* it may have that prefix */
};

static const struct form {
	unsigned opcode; /* of a vector: behind its prefix */
	unsigned digit, bytes;
	enum access_op op;
	unsigned does;
} forms[] = {
    {0x8a, ANY, 1, ACCESS_LOAD, FETCHES}, /* mov */
    {0x8b, ANY, WIDE, ACCESS_LOAD, FETCHES},
    {0x88, ANY, 1, ACCESS_STORE, 0},
    {0x89, ANY, WIDE, ACCESS_STORE, 0},
    {0xc6, 0, 1, ACCESS_STORE, SHORT},
    {0xc7, 0, WIDE, ACCESS_STORE, LONG},
    {0x0fb6, ANY, 1, ACCESS_LOAD, FETCHES | WIDENS}, /* movzx */
    {0x0fb7, ANY, 2, ACCESS_LOAD, FETCHES | WIDENS},
    {0x0fbe, ANY, 1, ACCESS_LOAD, FETCHES | WIDENS | SIGNED}, /* movsx */
    {0x0fbf, ANY, 2, ACCESS_LOAD, FETCHES | WIDENS | SIGNED},
    {0x63, ANY, 4, ACCESS_LOAD, FETCHES | WIDENS | SIGNED},
    {0x87, ANY, WIDE, ACCESS_STORE, FETCHES | LOCKS}, /* xchg */
    {0x01, ANY, WIDE, ACCESS_ADD, ADDS | LOCKS}, /* add */
    {0x81, 0, WIDE, ACCESS_ADD, LONG | ADDS | LOCKS},
    {0x83, 0, WIDE, ACCESS_ADD, SHORT | ADDS | LOCKS},
    {0x29, ANY, WIDE, ACCESS_ADD, SUBTRACTS | LOCKS}, /* sub */
    {0x83, 5, WIDE, ACCESS_ADD, SHORT | SUBTRACTS | LOCKS},
    {0x39, ANY, WIDE, ACCESS_LOAD, SUBTRACTS}, /* cmp */
    {0x80, 7, 1, ACCESS_LOAD, SHORT | SUBTRACTS},
    {0x83, 7, WIDE, ACCESS_LOAD, SHORT | SUBTRACTS},
    {0x0fc1, ANY, WIDE, ACCESS_ADD, FETCHES | ADDS | LOCKS}, /* xadd */
    {0x0fb1, ANY, WIDE, ACCESS_SWAP, LOCKS}, /* cmpxchg */
    {0xf30f10, ANY, 4, ACCESS_LOAD, VECTOR}, /* movss */
    {0xf30f11, ANY, 4, ACCESS_STORE, VECTOR},
    {0xf20f10, ANY, 8, ACCESS_LOAD, VECTOR}, /* movsd */
    {0xf20f11, ANY, 8, ACCESS_STORE, VECTOR},
    {0xf30f7e, ANY, 8, ACCESS_LOAD, VECTOR}, /* movq */
    {0x660fd6, ANY, 8, ACCESS_STORE, VECTOR},
};

#define AT(name) offsetof(struct regs, name)
static const size_t by_number[] = {AT(rax), AT(rcx), AT(rdx), AT(rbx), AT(rsp), AT(rbp), AT(rsi), AT(rdi),
				   AT(r8),  AT(r9),  AT(r10), AT(r11), AT(r12), AT(r13), AT(r14), AT(r15)};

static uint64_t value_of(const struct regs *regs, unsigned number)
{
	uint64_t v;

	memcpy(&v, (const char *)regs + by_number[number], sizeof(v));
	return v;
}

static uint64_t cut_to(unsigned bytes, uint64_t v)
{
	return bytes == sizeof(v) ? v : v & ((1ULL << bytes * CHAR_BIT) - 1);
}

static uint64_t cut(const struct access *x, uint64_t v)
{
	return cut_to(x->bytes, v);
}

static uint64_t extend_sign(unsigned bytes, uint64_t v)
{
	uint64_t sign = 1ULL << (bytes * CHAR_BIT - 1);

	return (cut_to(bytes, v) ^ sign) - sign;
}

/* Moves *p behind it. */
static uint64_t take_constant(const uint8_t **p, unsigned bytes)
{
	uint64_t v = 0;

	memcpy(&v, *p, bytes);
	*p += bytes;
	return extend_sign(bytes, v);
}

static const struct form *find_form(unsigned prefix, unsigned opcode, unsigned digit)
{
	for (const struct form *f = forms; f < forms + ARRAY_SIZE(forms); f++) {
		bool suits = !prefix || (prefix == WORD && f->bytes == WIDE) || (prefix == LOCK && (f->does & LOCKS));

		if (f->does & VECTOR ? f->opcode == (prefix << 16 | opcode)
				     : suits && f->opcode == opcode && (f->digit == ANY || f->digit == digit))
			return f;
	}
	return nullptr;
}

/* p is at the ModRM byte. Returns what follows the address, or nullptr. */
static const uint8_t *decode_address(const uint8_t *p, unsigned rex, const struct regs *regs, uint64_t *ret)
{
	unsigned mode = *p >> 6, base = *p & 7;

	p++;
	*ret = 0;
	if (mode != 3 && base == RSP) {
		unsigned index = (*p >> 3 & 7) | (rex & REX_X ? 8 : 0);

		*ret = index == RSP ? 0 : value_of(regs, index) << (*p >> 6);
		base = *p++ & 7;
	}
	if (mode == 3 || (mode == 0 && base == RBP))
		return nullptr;
	*ret += value_of(regs, base | (rex & REX_B ? 8 : 0));
	if (mode)
		*ret += take_constant(&p, mode == 1 ? 1 : 4);
	return p;
}

static struct access access_of(const struct form *f, unsigned named, unsigned wide)
{
	unsigned bytes = f->bytes == WIDE ? wide : f->bytes;

	return (struct access){.op = f->op,
			       .bytes = bytes,
			       .target = f->does & FETCHES ? (int)named : -1,
			       .target_bytes = f->does & WIDENS ? wide : bytes,
			       .extends_sign = f->does & SIGNED,
			       .flags = f->does & ADDS        ? FLAGS_OF_SUM
					: f->does & SUBTRACTS ? FLAGS_OF_DIFFERENCE
							      : FLAGS_KEPT,
			       .vector = f->does & VECTOR ? (int)named : -1};
}

bool access_decode(const uint8_t code[static ACCESS_CODE_BYTES], const struct regs *regs, struct access *ret)
{
	const uint8_t *p = code;
	unsigned prefix = *p == LOCK || *p == WORD || *p == 0xf2 || *p == 0xf3 ? *p++ : 0;
	unsigned rex = (*p & 0xf0) == 0x40 ? *p++ : 0, opcode = *p++, named;
	const struct form *f;
	uint64_t operand;

	if (opcode == TWO_BYTES)
		opcode = opcode << 8 | *p++;
	named = (*p >> 3 & 7) | (rex & REX_R ? 8 : 0);
	f = find_form(prefix, opcode, named & 7);
	if (!f || regs->cs != REG_CS_64BIT || (REG_FLAGS(regs) & REG_FLAG_STEP))
		return false;
	if (f->bytes == 1 && f->digit == ANY && !(f->does & WIDENS) && !rex && named >= RSP) /* ah, ch, dh or bh */
		return false;
	*ret = access_of(f, named, rex & REX_W ? 8 : prefix == WORD ? 2 : 4);
	p = decode_address(p, rex, regs, &ret->addr);
	if (!p)
		return false;
	operand = f->does & SHORT  ? take_constant(&p, 1)
		  : f->does & LONG ? take_constant(&p, ret->bytes == 2 ? 2 : 4)
				   : value_of(regs, named);
	ret->operand = cut(ret, f->does & SUBTRACTS ? -operand : operand);
	ret->expected = cut(ret, value_of(regs, RAX));
	ret->length = (unsigned)(p - code);
	return true;
}

#define XMM(vectors, x) (&(vectors)->xmm_space[4 * (size_t)(x)->vector])

void access_take_vector(struct access *x, const struct user_fpregs_struct *vectors)
{
	x->operand = 0;
	memcpy(&x->operand, XMM(vectors, x), x->bytes);
}

void access_load_vector(const struct access *x, uint64_t old, struct user_fpregs_struct *vectors)
{
	const uint64_t all[2] = {cut(x, old), 0};

	memcpy(XMM(vectors, x), all, sizeof(all));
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

void access_complete(const struct access *x, uint64_t old, struct regs *regs)
{
	int target;

	old = cut(x, old);
	target = access_has_failed(x, old) ? RAX : x->target;
	if (x->op == ACCESS_SWAP || x->flags != FLAGS_KEPT) {
		REG_FLAGS(regs) &= ~(uint64_t)(CARRY | PARITY | ADJUST | ZERO | SIGN | OVERFLOW);
		REG_FLAGS(regs) |= x->op == ACCESS_SWAP       ? flags_of(x, x->expected, old, true)
				   : x->flags == FLAGS_OF_SUM ? flags_of(x, old, x->operand, false)
							      : flags_of(x, old, cut(x, -x->operand), true);
	}
	old = cut_to(x->target_bytes, x->extends_sign ? extend_sign(x->bytes, old) : old);
	if (target >= 0) /* to write 32 bits of a register clears the rest */
		memcpy((char *)regs + by_number[target], &old, x->target_bytes == 4 ? sizeof(old) : x->target_bytes);
	REG_IP(regs) += x->length;
}

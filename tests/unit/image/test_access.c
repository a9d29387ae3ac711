/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Instructions that are made elsewhere: the assembler gives their bytes, and the processor their results. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "../../../src/base/cleanup.h"
#include "../../../src/image/x86_64/access.h"
#include "../../../src/image/x86_64/regs.h"

#define STATUS 0x8d5ULL /* the flags that arithmetic sets */

/* The first byte is its length. */
#define CODE(text)                                                                                        \
	({                                                                                                \
		const uint8_t *p_;                                                                        \
		__asm__(".pushsection .rodata\n0: .byte 2f - 1f\n1: " text "\n2: .skip 16\n.popsection\n" \
			"lea 0b(%%rip), %0"                                                               \
			: "=r"(p_));                                                                      \
		p_;                                                                                       \
	})

static const struct regs some = {.rax = 0x1100000001,
				 .rbx = 0x2000,
				 .rcx = 0x1300000003,
				 .rbp = 0x4000,
				 .rsp = 0x5000,
				 .rdi = 0x6000,
				 .r8 = 0x1700000007,
				 .r12 = 0x8000,
				 .r13 = 0x9000,
				 .r15 = 0x1a0000000a,
				 .cs = REG_CS_64BIT};

static void decodes(void **state)
{
	const struct {
		const uint8_t *code;
		struct access x;
	} rows[] = {
	    {CODE("mov (%%rdi), %%rax"), {ACCESS_LOAD, 0x6000, 8, some.rax, .target = 0}},
	    {CODE("mov 8(%%rbx), %%r8d"), {ACCESS_LOAD, 0x2008, 4, 7, .target = 8}},
	    {CODE("mov (%%rbp), %%rcx"), {ACCESS_LOAD, 0x4000, 8, some.rcx, .target = 1}},
	    {CODE("mov -8(%%r13), %%ecx"), {ACCESS_LOAD, 0x8ff8, 4, 3, .target = 1}},
	    {CODE("lock add %%r15, (%%r12)"), {ACCESS_ADD, 0x8000, 8, some.r15, .target = -1}},
	    {CODE("lock xadd %%r15, -4096(%%rsp)"), {ACCESS_ADD, 0x4000, 8, some.r15, .target = 15}},
	    {CODE("mov %%ecx, 4(%%rdi,%%rbx,8)"), {ACCESS_STORE, 0x16004, 4, 3, .target = -1}},
	    {CODE("movq $-2, (%%rsp,%%r12)"), {ACCESS_STORE, 0xd000, 8, (uint64_t)-2, .target = -1}},
	    {CODE("lock cmpxchg %%ecx, 256(%%r12)"), {ACCESS_SWAP, 0x8100, 4, 3, .target = -1}},
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct access x;

		assert_true(access_decode(rows[i].code + 1, &some, &x));
		assert_int_equal(x.length, rows[i].code[0]);
		assert_int_equal(x.op, rows[i].x.op);
		assert_int_equal(x.addr, rows[i].x.addr);
		assert_int_equal(x.bytes, rows[i].x.bytes);
		assert_int_equal(x.operand, rows[i].x.operand);
		assert_int_equal(x.expected, x.bytes == 8 ? some.rax : 1);
		assert_int_equal(x.target, rows[i].x.target);
	}
}

static void refuses(void **state)
{
	const uint8_t *others[] = {
	    CODE("mov (%%rdi), %%ah"),       CODE("mov (%%edi), %%rax"),      CODE("movzbw (%%rdi), %%ax"),
	    CODE("mov %%fs:(%%rdi), %%rax"), CODE("mov 8(%%rip), %%rax"),     CODE("mov 8(,%%rdi,8), %%rax"),
	    CODE(".byte 0xf0, 0x8b, 0x07"), /* a load with a lock */
	    CODE(".byte 0x48, 0x8b, 0xc7"), /* mov %rdi, %rax */
	    CODE("orl $1, (%%rdi)"),         CODE("lock cmpxchg16b (%%rdi)"), CODE("movups (%%rdi), %%xmm0")};
	struct regs steps = some;
	struct access x;

	for (size_t i = 0; i < ARRAY_SIZE(others); i++)
		assert_false(access_decode(others[i] + 1, &some, &x));
	REG_FLAGS(&steps) |= REG_FLAG_STEP;
	assert_false(access_decode(CODE("mov (%%rdi), %%rax") + 1, &steps, &x));
}

/* What home would leave in memory. */
static uint64_t made_by(const struct access *x, uint64_t word)
{
	uint64_t old = 0, sum = word + x->operand;

	memcpy(&old, &word, x->bytes);
	if (x->op != ACCESS_LOAD && !access_has_failed(x, old))
		memcpy(&word, x->op == ACCESS_ADD ? &sum : &x->operand, x->bytes);
	return word;
}

/* Makes the instruction here, with the word at rdi, and compares. */
#define COMPARE(text, size, word, a, c)                                                            \
	do {                                                                                       \
		struct regs regs = {.rax = (a), .rcx = (c), .eflags = STATUS, .cs = REG_CS_64BIT}; \
		uint64_t memory = (word), rax = (a), rcx = (c), flags = STATUS;                    \
		struct access x;                                                                   \
                                                                                                   \
		__asm__ volatile("lea -128(%%rsp), %%rsp; push %2; popf; " text                    \
				 "; pushf; pop %2; lea 128(%%rsp), %%rsp"                          \
				 : "+a"(rax), "+c"(rcx), "+d"(flags)                               \
				 : "D"(&memory)                                                    \
				 : "memory", "cc");                                                \
		assert_true(access_decode(CODE(text) + 1, &regs, &x));                             \
		assert_true(x.bytes == (size) && memory == made_by(&x, (word)));                   \
		access_complete(&x, (word), &regs);                                                \
		assert_true(regs.rax == rax && regs.rcx == rcx && regs.rip == x.length);           \
		assert_int_equal(regs.eflags, flags & STATUS);                                     \
	} while (0)

static void completes_as_the_processor(void **state)
{
	static const uint64_t v[] = {0,          1,          0xf,        0x18,        0x7fffffff,
				     0x80000000, 0xffffffff, 1ULL << 32, 0x100000001, -(1ULL << 32),
				     INT64_MAX,  1ULL << 63, UINT64_MAX};
	const size_t n = ARRAY_SIZE(v);
	const char *preload = getenv("LD_PRELOAD");

	if (preload && strstr(preload, "vgpreload")) {
		print_message("valgrind makes these instructions itself, and leaves other registers\n");
		skip();
	}
	for (size_t i = 0; i < n * n * n; i++) {
		uint64_t word = v[i % n], a = v[i / n % n], c = v[i / n / n];

		COMPARE("mov (%%rdi), %%rcx", 8, word, a, c);
		COMPARE("mov (%%rdi), %%ecx", 4, word, a, c);
		COMPARE("mov (%%rdi), %%cx", 2, word, a, c);
		COMPARE("mov (%%rdi), %%cl", 1, word, a, c);
		COMPARE("movzbl (%%rdi), %%ecx", 1, word, a, c);
		COMPARE("movzwl (%%rdi), %%ecx", 2, word, a, c);
		COMPARE("movsbl (%%rdi), %%ecx", 1, word, a, c);
		COMPARE("movswq (%%rdi), %%rcx", 2, word, a, c);
		COMPARE("movslq (%%rdi), %%rcx", 4, word, a, c);
		COMPARE("mov %%rcx, (%%rdi)", 8, word, a, c);
		COMPARE("mov %%cx, (%%rdi)", 2, word, a, c);
		COMPARE("mov %%cl, (%%rdi)", 1, word, a, c);
		COMPARE("movb $-3, (%%rdi)", 1, word, a, c);
		COMPARE("movw $300, (%%rdi)", 2, word, a, c);
		COMPARE("movq $-70000, (%%rdi)", 8, word, a, c);
		COMPARE("xchg %%ecx, (%%rdi)", 4, word, a, c);
		COMPARE("addl $1000, (%%rdi)", 4, word, a, c);
		COMPARE("addw $-1, (%%rdi)", 2, word, a, c);
		COMPARE("lock subq $1, (%%rdi)", 8, word, a, c);
		COMPARE("sub %%ecx, (%%rdi)", 4, word, a, c);
		COMPARE("cmp %%rcx, (%%rdi)", 8, word, a, c);
		COMPARE("cmpb $0, (%%rdi)", 1, word, a, c);
		COMPARE("cmpl $-1, (%%rdi)", 4, word, a, c);
		COMPARE("cmpxchg %%cx, (%%rdi)", 2, word, a, c);
		COMPARE("lock add %%rcx, (%%rdi)", 8, word, a, c);
		COMPARE("lock add %%ecx, (%%rdi)", 4, word, a, c);
		COMPARE("lock xadd %%rcx, (%%rdi)", 8, word, a, c);
		COMPARE("lock xadd %%ecx, (%%rdi)", 4, word, a, c);
		COMPARE("lock cmpxchg %%rcx, (%%rdi)", 8, word, a, c);
		COMPARE("lock cmpxchg %%ecx, (%%rdi)", 4, word, a, c);
	}
}

static void moves_vectors(void **state)
{
	struct user_fpregs_struct vectors;
	struct access x;

	memset(&vectors, 0x11, sizeof(vectors));
	assert_true(access_decode(CODE("movss (%%rdi), %%xmm9") + 1, &some, &x));
	access_load_vector(&x, 0x500000007, &vectors);
	assert_memory_equal(vectors.xmm_space + 35, ((uint32_t[]){0x11111111, 7, 0, 0, 0, 0x11111111}), 24);
	assert_true(access_decode(CODE("movsd %%xmm9, 8(%%rdi)") + 1, &some, &x));
	access_take_vector(&x, &vectors);
	assert_true(x.op == ACCESS_STORE && x.bytes == 8 && x.addr == 0x6008 && x.operand == 7);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(decodes), cmocka_unit_test(refuses),
					   cmocka_unit_test(moves_vectors),
					   cmocka_unit_test(completes_as_the_processor)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

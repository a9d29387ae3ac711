/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The guests' seccomp filter, from the table: a binary search over ranges of numbers with the same action.
 * Promise: a native number is allowed by its number alone, so that the kernel's bitmap of constant actions serves it
 * without running the filter; arguments, and where the call is made, are tested for native_if rows and those that
 * change mappings only. Must not: allow a number without a row.
 */
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <string.h>

#include "../base/cleanup.h"
#include "machine.h"
#include "table.h"

#define RANGES_MAX 512
#define CODE_MAX 2048
#define NEAR_RANGES 8 /* a condition cannot jump over the code of many more */

struct range {
	unsigned start; /* up to the next range's start */
	const struct sysc_row *row; /* tests of this row; nullptr: one action for all */
	uint32_t action;
};

struct program {
	struct range range[RANGES_MAX];
	unsigned nranges;
	struct sock_filter code[CODE_MAX];
	unsigned n;
	struct sysc_fence f;
};

static bool is_tested(const struct sysc_row *row, const struct program *p)
{
	return row->cls == SYSC_NATIVE_IF || row->nr == SYS_clone || row->nr == SYS_close || row->detail->allocates ||
	       (row->detail->range && p->f.nkept);
}

static int emit(struct program *p, uint16_t code, uint32_t k, uint8_t jt, uint8_t jf)
{
	if (p->n == CODE_MAX)
		return -E2BIG;
	p->code[p->n++] = (struct sock_filter){code, jt, jf, k};
	return 0;
}

static int add_range(struct program *p, unsigned start, const struct sysc_row *row, uint32_t action)
{
	const struct range *last = p->nranges ? &p->range[p->nranges - 1] : nullptr;

	if (last && !last->row && !row && last->action == action)
		return 0;
	if (p->nranges == RANGES_MAX)
		return -E2BIG;
	p->range[p->nranges++] = (struct range){start, row, action};
	return 0;
}

/* An error of the host's filter outranks a notification, but not a trap. That filter may also depend on arguments, so
 * calls that go home in any case are trapped, too. */
static bool is_trapped(const struct program *p, unsigned nr)
{
	const struct sysc_row *row = sysc_row(nr);

	return p->f.refused && (!row || p->f.refused[nr] || (row->cls == SYSC_HOME && !row->detail->ncases));
}

/* Ranges over all numbers, ascending; what is above the table (the x32 numbers too) is asked. No kernel has negative
 * ones, and who comes home for number -1 would not be let make it again there: the kernel takes that for no call at
 * all, and shows the process its restart code, arch/x86/kernel/signal.c. */
static int make_ranges(struct program *p)
{
	int r = 0;

	for (unsigned nr = 0; nr <= sysc_max() && r == 0; nr++) {
		const struct sysc_row *row = p->f.first_lacking && nr >= p->f.first_lacking ? nullptr : sysc_row(nr);

		if (row && p->f.objects.end && sysc_is(nr, (const uint64_t[6]){0}) == SYSC_IS_FUTEX2)
			row = nullptr;
		if (is_trapped(p, nr))
			r = add_range(p, nr, nullptr, SECCOMP_RET_TRAP);
		else if (row && is_tested(row, p))
			r = add_range(p, nr, row, 0);
		else if (row && row->cls == SYSC_NATIVE)
			r = add_range(p, nr, nullptr, SECCOMP_RET_ALLOW);
		else
			r = add_range(p, nr, nullptr, SECCOMP_RET_USER_NOTIF);
	}
	if (r == 0)
		r = add_range(p, sysc_max() + 1, nullptr, p->f.refused ? SECCOMP_RET_TRAP : SECCOMP_RET_USER_NOTIF);
	return r < 0 ? r : add_range(p, 1U << 31, nullptr, SECCOMP_RET_ERRNO | ENOSYS);
}

/* Goes on when the 64-bit word at this place of struct seccomp_data is the value, else `skip` instructions further. */
static int emit_equals(struct program *p, size_t at, uint64_t value, uint8_t skip)
{
	int r = emit(p, BPF_LD | BPF_W | BPF_ABS, (uint32_t)at, 0, 0);

	if (r == 0)
		r = emit(p, BPF_JMP | BPF_JEQ | BPF_K, (uint32_t)value, 0, (uint8_t)(skip + 2));
	if (r == 0)
		r = emit(p, BPF_LD | BPF_W | BPF_ABS, (uint32_t)at + 4, 0, 0);
	return r < 0 ? r : emit(p, BPF_JMP | BPF_JEQ | BPF_K, (uint32_t)(value >> 32), 0, skip);
}

/* What the agent has a guest do is the agent's business: it makes calls at an instruction that nobody else uses. A
 * process that the agent does not know of must not come to be: clone() has to bring a word that no guest can read. */
static int emit_own(struct program *p, bool with_word)
{
	int r;

	if (!p->f.own_ip)
		return 0;
	r = emit_equals(p, offsetof(struct seccomp_data, instruction_pointer), p->f.own_ip, with_word ? 5 : 1);
	if (r == 0 && with_word)
		r = emit_equals(p, offsetof(struct seccomp_data, args[5]), p->f.own_word, 1);
	return r < 0 ? r : emit(p, BPF_RET | BPF_K, SECCOMP_RET_ALLOW, 0, 0);
}

#define ADDR (uint32_t)offsetof(struct seccomp_data, args[0])
#define LENGTH (uint32_t)offsetof(struct seccomp_data, args[1])
#define LOW 0 /* of the two halves of an argument */
#define HIGH 4
#define LOAD(at)                                     \
	(struct sock_filter)                         \
	{                                            \
		BPF_LD | BPF_W | BPF_ABS, 0, 0, (at) \
	}
#define JUMP(op, k, yes, no)                     \
	(struct sock_filter)                     \
	{                                        \
		BPF_JMP | (op), (yes), (no), (k) \
	}
/* Stand for jumps to what comes behind a test: the call leaves the range alone, or it may be that it does not. */
#define APART 254
#define NEAR 255

/* Does the call change mappings of what is kept? The halves of addresses are looked at one at a time; calls of more
 * than 4 GiB, and those across such a border, are left to the agent unless they are far away. */
static int emit_range(struct program *p, const struct sysc_range *kept)
{
	const uint64_t last = kept->end - 1;
	const uint32_t start = (uint32_t)kept->start, high = (uint32_t)(kept->start >> 32);
	const struct sock_filter code[] = {
	    LOAD(ADDR + HIGH),
	    JUMP(BPF_JGE | BPF_K, high ? high - 1 : 0, 2, 0),
	    LOAD(LENGTH + HIGH), /* it begins far below */
	    JUMP(BPF_JEQ | BPF_K, 0, APART, NEAR),
	    JUMP(BPF_JGT | BPF_K, (uint32_t)(last >> 32), APART, 0),
	    JUMP(BPF_JEQ | BPF_K, (uint32_t)(last >> 32), 0, 2),
	    LOAD(ADDR + LOW),
	    JUMP(BPF_JGT | BPF_K, (uint32_t)last, APART, 0),
	    LOAD(LENGTH + HIGH), /* it does not begin above */
	    JUMP(BPF_JEQ | BPF_K, 0, 0, NEAR),
	    LOAD(ADDR + HIGH),
	    JUMP(BPF_JEQ | BPF_K, high, 5, 0),
	    JUMP(BPF_JGT | BPF_K, high, NEAR, 0),
	    LOAD(ADDR + LOW), /* it begins in the 4 GiB below: does it end there? */
	    {BPF_ALU | BPF_XOR | BPF_K, 0, 0, UINT32_MAX},
	    {BPF_MISC | BPF_TAX, 0, 0, 0},
	    JUMP(BPF_JA, 6, 0, 0),
	    LOAD(ADDR + LOW), /* in the same: does it end before the start? */
	    JUMP(BPF_JGT | BPF_K, start, NEAR, 0),
	    {BPF_MISC | BPF_TAX, 0, 0, 0},
	    {BPF_LD | BPF_IMM, 0, 0, start},
	    {BPF_ALU | BPF_SUB | BPF_X, 0, 0, 0},
	    {BPF_MISC | BPF_TAX, 0, 0, 0},
	    LOAD(LENGTH + LOW),
	    JUMP(BPF_JGT | BPF_X, 0, NEAR, APART),
	};
	unsigned begin = p->n, own, apart;
	int r = 0;

	for (size_t i = 0; i < ARRAY_SIZE(code) && r == 0; i++)
		r = emit(p, code[i].code, code[i].k, code[i].jt, code[i].jf);
	own = p->n;
	if (r == 0)
		r = emit_own(p, false);
	if (r == 0)
		r = emit(p, BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF, 0, 0);
	apart = p->n;
	for (unsigned i = begin; i < own && r == 0; i++) {
		struct sock_filter *c = &p->code[i];

		if (BPF_CLASS(c->code) != BPF_JMP || BPF_OP(c->code) == BPF_JA)
			continue;
		c->jt = (uint8_t)(c->jt == APART ? apart - i - 1 : c->jt == NEAR ? own - i - 1 : c->jt);
		c->jf = (uint8_t)(c->jf == APART ? apart - i - 1 : c->jf == NEAR ? own - i - 1 : c->jf);
	}
	return r;
}

static int emit_ask(struct program *p, bool with_word)
{
	int r = emit_own(p, with_word);

	return r < 0 ? r : emit(p, BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF, 0, 0);
}

/* Goes on unless the length is large. */
static int emit_large(struct program *p)
{
	int r = emit(p, BPF_LD | BPF_W | BPF_ABS, LENGTH + HIGH, 0, 0);
	unsigned test;

	if (r == 0)
		r = emit(p, BPF_JMP | BPF_JEQ | BPF_K, 0, 0, 2);
	if (r == 0)
		r = emit(p, BPF_LD | BPF_W | BPF_ABS, LENGTH + LOW, 0, 0);
	test = p->n;
	if (r == 0)
		r = emit(p, BPF_JMP | BPF_JGE | BPF_K, SYSC_LARGE_BYTES, 0, 0);
	if (r == 0)
		r = emit_ask(p, false);
	if (r == 0)
		p->code[test].jf = (uint8_t)(p->n - test - 1);
	return r;
}

static int emit_case(struct program *p, const struct sysc_case *c)
{
	/* The low half of a 64-bit argument of struct seccomp_data. */
	uint32_t off = (uint32_t)(offsetof(struct seccomp_data, args) + 8u * c->cond[0].arg);
	int r = emit(p, BPF_LD | BPF_W | BPF_ABS, off, 0, 0);
	unsigned test;

	if (r == 0 && c->cond[0].mask != UINT32_MAX)
		r = emit(p, BPF_ALU | BPF_AND | BPF_K, c->cond[0].mask, 0, 0);
	test = p->n;
	if (r == 0)
		r = emit(p, BPF_JMP | BPF_JEQ | BPF_K, c->cond[0].value, 0, 0);
	if (r == 0)
		r = c->cls == SYSC_NATIVE ? emit(p, BPF_RET | BPF_K, SECCOMP_RET_ALLOW, 0, 0) : emit_ask(p, false);
	if (r == 0)
		p->code[test].jf = (uint8_t)(p->n - test - 1);
	return r;
}

/* Up to the last native one; the rest is for the agent to tell apart. */
static unsigned cases_to_test(const struct sysc_detail *d)
{
	unsigned n = 0;

	for (unsigned i = 0; i < d->ncases && (d->cases[i].cls == SYSC_NATIVE || d->cases[i].cls == CASE_ASK); i++)
		n = d->cases[i].cls == SYSC_NATIVE ? i + 1 : n;
	return n;
}

/* The tests of a native_if row, in the order of its cases: the first that holds decides. */
static int emit_row(struct program *p, const struct sysc_row *row)
{
	const struct sysc_detail *d = row->detail;
	int r = d->allocates ? emit_large(p) : 0;

	for (unsigned i = 0; d->range && r == 0 && i < p->f.nkept; i++)
		r = emit_range(p, &p->f.kept[i]);
	if (r == 0 && row->nr == SYS_futex && p->f.objects.end) /* its operation, which may be 0, passes for a length */
		r = emit_range(p, &(struct sysc_range){p->f.objects.start - 1, p->f.objects.end});
	for (size_t i = 0; row->nr == SYS_mprotect && r == 0 && i < ARRAY_SIZE(p->f.read_only); i++)
		r = p->f.read_only[i].end ? emit_range(p, &p->f.read_only[i]) : 0;
	if (r == 0 && row->cls == SYSC_NATIVE)
		return emit(p, BPF_RET | BPF_K, SECCOMP_RET_ALLOW, 0, 0);
	for (unsigned i = 0; r == 0 && i < cases_to_test(d); i++)
		r = emit_case(p, &d->cases[i]);
	return r < 0 ? r : emit_ask(p, row->nr == SYS_clone);
}

/* The decision among ranges [lo, hi). The depth is the logarithm of their number. */
static int emit_tree(struct program *p, unsigned lo, unsigned hi)
{
	unsigned mid = lo + (hi - lo) / 2, at;
	bool far = hi - lo > NEAR_RANGES || (p->range[lo].start <= SYS_mprotect && SYS_mprotect < p->range[mid].start);
	int r;

	if (hi - lo == 1) {
		const struct range *g = &p->range[lo];

		return g->row ? emit_row(p, g->row) : emit(p, BPF_RET | BPF_K, g->action, 0, 0);
	}
	at = p->n;
	r = emit(p, BPF_JMP | BPF_JGE | BPF_K, p->range[mid].start, 0, far);
	if (r == 0 && far)
		r = emit(p, BPF_JMP | BPF_JA, 0, 0, 0);
	if (r == 0)
		r = emit_tree(p, lo, mid);
	if (r < 0)
		return r;
	if (far)
		p->code[at + 1].k = p->n - at - 2;
	else if (p->n - at - 1 > UINT8_MAX)
		return -E2BIG;
	else
		p->code[at].jt = (uint8_t)(p->n - at - 1);
	return emit_tree(p, mid, hi);
}

/* Comes before the tree, and leaves the number loaded for it. Only comparisons of the number lead past, which keeps the
 * kernel's bitmap. */
static int emit_direct(struct program *p)
{
	static const unsigned calls[] = {SYSC_DIRECT_CALLS};
	const uint8_t tests = 8;
	int r = 0;

	for (int left = (int)ARRAY_SIZE(calls) - 1; r == 0 && left >= 0; left--)
		r = emit(p, BPF_JMP | BPF_JEQ | BPF_K, calls[left], (uint8_t)left, left ? 0 : tests);
	if (r == 0)
		r = emit_equals(p, offsetof(struct seccomp_data, instruction_pointer), p->f.direct_ip, 3);
	if (r == 0)
		r = emit(p, BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[0]), 0, 0);
	if (r == 0)
		r = emit(p, BPF_JMP | BPF_JGE | BPF_K, SYSC_DIRECT_FDS, 1, 0);
	if (r == 0)
		r = emit(p, BPF_RET | BPF_K, SECCOMP_RET_ALLOW, 0, 0);
	return r < 0 ? r : emit(p, BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr), 0, 0);
}

static int make_program(struct program *p)
{
	int r = make_ranges(p);

	if (r == 0)
		r = emit(p, BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch), 0, 0);
	if (r == 0)
		r = emit(p, BPF_JMP | BPF_JEQ | BPF_K, MACHINE_AUDIT_ARCH, 1, 0);
	if (r == 0)
		r = emit(p, BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF, 0, 0); /* a call of 32-bit code */
	if (r == 0)
		r = emit(p, BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr), 0, 0);
	if (r == 0 && p->f.direct_ip)
		r = emit_direct(p);
	return r < 0 ? r : emit_tree(p, 0, p->nranges);
}

int sysc_filter(const struct sysc_fence *fence, struct sock_filter **ret, unsigned *ret_count)
{
	struct program p = {.f = *fence};
	struct sock_filter *code;
	int r = make_program(&p);

	if (r < 0)
		return r;
	code = malloc(p.n * sizeof(*code));
	if (!code)
		return -ENOMEM;
	memcpy(code, p.code, p.n * sizeof(*code));
	*ret = code;
	*ret_count = p.n;
	return 0;
}

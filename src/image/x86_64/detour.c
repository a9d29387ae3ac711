/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See detour.h. The forms of nop: Intel SDM volume 2, NOP. */
#include "detour.h"

#include <assert.h>
#include <stdatomic.h>
#include <string.h>

#include "../vdso.h"

#define NUMBER 5 /* bytes of the mov, with which a trampoline begins */
#define CALL_AT (NUMBER + 13) /* in a trampoline */
#define LAST_JUMP_AT (CALL_AT + 9)
#define OPERAND 3 /* in a nop */
#define FAR_JUMP 5
#define FUNCTION_ALIGN 16
#define CARRY 1
#define SIGN 0x80

static_assert(sizeof(struct window) == 128 && offsetof(struct window, saved) == 64 && WRITE_WINDOW == WINDOWS - 1 &&
		  sizeof(struct window_table) <= WINDOW_TABLE && offsetof(struct vdso_clock, windows) == 24,
	      "as window.S has them");

static_assert(WRITE_WINDOW == 33 && offsetof(struct window_room, runs) == 512 << 10 && WINDOW_RUNS == 8192 &&
		  sizeof(struct window_run) == 16 && WINDOW_PLACE_END >> 40 == 1,
	      "as window.S has them");

static_assert(offsetof(struct window_table, seekable) == 34 * 128 + 1024, "as window.S has it");

static_assert(SIGNAL_WINDOW == 32 && offsetof(struct window_table, signals) == 32 * 128 + 1344 &&
		  offsetof(struct window_signals, of) == 64 && sizeof(struct sigframe_action) == 32 &&
		  WINDOW_SIGNALS == 32,
	      "as window.S has them");

struct code {
	const uint8_t *bytes;
	uint64_t at;
	size_t n;
};

static bool has(const struct code *c, uint64_t at, const char *bytes, size_t n)
{
	return at >= c->at && at + n <= c->at + c->n && memcmp(c->bytes + (at - c->at), bytes, n) == 0;
}

static bool holds_far_jump(const struct code *c, uint64_t operand)
{
	return has(c, operand - OPERAND, "\x0f\x1f\x84\0\0\0\0\0", 8);
}

/* The linkers of Go and LLVM fill the gap behind a function's `ret` with traps. A constant may have such bytes, too. */
static bool ends_gap(const struct code *c, uint64_t at)
{
	uint64_t first = at;

	if ((at + FAR_JUMP) % FUNCTION_ALIGN || !has(c, at, "\xcc\xcc\xcc\xcc\xcc", FAR_JUMP))
		return false;
	while (has(c, first - 1, "\xcc", 1))
		first--;
	return first < at && has(c, first - 1, "\xc3", 1);
}

/* So few bytes might be parts of other instructions, unless they end where padding does. */
static bool holds_short_jump(const struct code *c, uint64_t operand)
{
	return ((operand + 4) % 8 == 0 && has(c, operand - OPERAND, "\x0f\x1f\x80\0\0\0\0", 7)) ||
	       ((operand + 2) % 8 == 0 && has(c, operand - OPERAND, "\x0f\x1f\x44\0\0", 5));
}

static void put_far_jump(uint8_t *p, uint64_t from, uint64_t to)
{
	int32_t by = (int32_t)(to - from - 5);

	*p = 0xe9;
	memcpy(p + 1, &by, sizeof(by));
}

/* Makes `from` jump on by just so many hops, the last of which leads to the trampoline. */
static bool find_way(struct detour *d, const struct code *c, struct patch *from, unsigned hops)
{
	struct patch *hop = &d->hop[hops - 1];

	for (int by = INT8_MIN; by <= INT8_MAX; by++) {
		*hop = (struct patch){.at = from->at + 2 + (uint64_t)by};
		if (hops == 1 ? !holds_far_jump(c, hop->at) && !ends_gap(c, hop->at)
			      : !holds_short_jump(c, hop->at) || !find_way(d, c, hop, hops - 1))
			continue;
		from->n = 2;
		from->now[0] = 0xeb;
		from->now[1] = (uint8_t)by;
		return true;
	}
	return false;
}

/* The shortest way has no nop twice. */
static bool plan_hops(struct detour *d, const struct code *c)
{
	unsigned hops = 1;

	d->site.at = d->call;
	while (!find_way(d, c, &d->site, hops)) {
		if (++hops > DETOUR_HOPS)
			return false;
	}
	d->hop[0].n = FAR_JUMP;
	memcpy(d->hop[0].was, c->bytes + (d->hop[0].at - c->at), FAR_JUMP);
	put_far_jump(d->hop[0].now, d->hop[0].at, d->trampoline.at + NUMBER);
	return true;
}

/* The bytes might be the end of a longer instruction: a mov to r8d, which has a prefix 0x4X, or a store of the same
 * number (0xc7) at a displacement of 0xb8. */
static bool plan_number(struct detour *d, const struct code *c)
{
	uint64_t at = d->call - NUMBER;

	if (at < c->at + 3 || !has(c, at, (const char *)d->trampoline.now, NUMBER) ||
	    (c->bytes[at - c->at - 1] & 0xf0) == 0x40 || memchr(c->bytes + (at - c->at - 3), 0xc7, 2))
		return false;
	memset(d->hop, 0, sizeof(d->hop));
	d->site = (struct patch){.at = at, .n = NUMBER};
	put_far_jump(d->site.now, at, d->trampoline.at);
	return true;
}

bool detour_plan(struct detour *d, const uint8_t *code, uint64_t at, size_t n, uint64_t stub, uint32_t nr)
{
	static const uint8_t head[] = {
	    0xb8, 0,    0,    0, 0, /* mov $nr, %eax */
	    0x48, 0x8d, 0x0d, 6, 0, 0, 0, /* lea 1f(%rip), %rcx */
	    0xff, 0x25, 11,   0, 0, 0, /* jmp *stub(%rip) */
	    0x0f, 0x05, /* 1: syscall */
	    0x48, 0x8d, 0x0d, 0, 0, 0, 0, /* lea back(%rip), %rcx */
	    0xff, 0xe1, /* jmp *%rcx */
	};
	int32_t back = (int32_t)(d->call + 2 - (d->trampoline.at + LAST_JUMP_AT));
	const struct code c = {code, at, n};
	struct patch *t = &d->trampoline;

	memcpy(t->now, head, sizeof(head));
	memcpy(t->now + 1, &nr, sizeof(nr));
	memcpy(t->now + LAST_JUMP_AT - sizeof(back), &back, sizeof(back));
	memcpy(t->now + sizeof(head), &stub, sizeof(stub));
	if (!has(&c, d->call, "\x0f\x05", 2) || t->at - at > INT32_MAX / 2 || !(plan_hops(d, &c) || plan_number(d, &c)))
		return false;
	memcpy(d->site.was, code + (d->site.at - at), d->site.n);
	t->n = DETOUR_TRAMPOLINE;
	return true;
}

bool detour_has(const struct detour *d, uint64_t ip)
{
	for (size_t i = 0; i < DETOUR_HOPS; i++) {
		if (d->hop[i].n && ip == d->hop[i].at)
			return true;
	}
	return d->trampoline.n && (ip == d->site.at + 1 || ip - d->trampoline.at < d->trampoline.n);
}

static bool lacks_number(const struct detour *d, uint64_t ip)
{
	return d->site.at != d->call && (ip == d->site.at + 1 || ip == d->trampoline.at || ip == d->site.at);
}

uint64_t detour_to_call(const struct detour *d, uint64_t ip)
{
	uint64_t call = d->trampoline.at + CALL_AT;

	if (lacks_number(d, ip))
		return d->site.at;
	return ip == call + 2 || ip == d->trampoline.at + LAST_JUMP_AT ? call + 2 : call;
}

uint64_t detour_to_site(const struct detour *d, uint64_t ip)
{
	return lacks_number(d, ip) ? d->site.at : d->call + (detour_to_call(d, ip) - d->trampoline.at - CALL_AT);
}

void detour_hide(const struct detour *d, struct regs *regs)
{
	regs->rip = detour_to_site(d, regs->rip);
	if (regs->rip == d->call + 2)
		regs->rcx = regs->rip;
}

bool detour_leave_stub(struct regs *regs, uint64_t stub, struct window *table)
{
	const struct window_marks *m = &window_stub_marks;
	uint64_t at = regs->rip - stub;
	bool done = at == m->added ? !(regs->eflags & SIGN) : at > m->added && at < m->undo;
	bool locked = at == m->tried ? !(regs->eflags & CARRY)
				     : (at > m->tried && at < m->done) || (at >= m->undo && at < m->call);

	if (at >= m->end)
		return false;
	if (locked && table) {
		struct window *w = &table[regs->r11 % WINDOW_TABLE / sizeof(*w) % WINDOWS];

		if (at >= m->saved) {
			regs->rcx = w->saved[0];
			regs->rdi = w->saved[1];
			regs->rsi = w->saved[2];
		}
		if (done)
			regs->rax = (uint64_t)w->result;
		atomic_store_explicit(&w->busy, 0, memory_order_release);
	}
	regs->rip = regs->rcx + (done ? 2 : 0);
	return true;
}

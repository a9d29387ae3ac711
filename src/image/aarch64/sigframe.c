/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Frames of signal handlers; see ../sigframe.h, arch/arm64/kernel/signal.c and asm/sigcontext.h. */
#include "../sigframe.h"
#include "registers.h"

#include <errno.h>
#include <signal.h>
#include <stddef.h>
#include <sys/auxv.h>
#include <sys/param.h>

#define RECORDS 4096 /* bytes for them in a context; one that does not fit there lies behind an `extra` record */
#define FLAGS_OWN 0xf3001c00ULL /* N, Z, C, V, TCO, DIT, SSBS and BTYPE: what a program may change by its frame */
#define FLAGS_MODE 0x3dfULL /* D, A, I, F and M: a program runs with none */
#define FLAG_TAGS_UNCHECKED (1ULL << 25)
#define FLAGS_AFTER_CALL (2ULL << 10) /* BTYPE */
#define VDSO_SEARCHED 4096 /* each has that many bytes, and its code within them */

struct frame { /* struct rt_sigframe */
	uint8_t info[128];
	uint64_t uc_flags, uc_link;
	struct sigframe_stack uc_stack;
	uint64_t mask;
	uint8_t unused[128];
	uint64_t fault_address;
	uint64_t x[31], sp, pc, pstate;
	alignas(16) uint8_t records[RECORDS + sizeof(struct sve_context) + SVE_BYTES(SVE_LENGTH_MOST)];
};
#define FRAME_LEAST (offsetof(struct frame, records) + RECORDS)
static_assert(FRAME_LEAST == 4688, "frames are read by programs");

static bool on_stack(const struct sigframe_stack *s, uint64_t sp)
{
	return sp > s->sp && sp - s->sp <= s->size;
}

/* Ours is the same image as the process's. */
uint64_t sigframe_return_address(const struct sigframe_action *action, uint64_t vdso_start)
{
	const uint8_t *own = (const void *)getauxval(AT_SYSINFO_EHDR), *code;

	if (action->flags & SIGFRAME_RESTORER)
		return action->restorer;
	code = own ? memmem(own, VDSO_SEARCHED, RETURN_CODE, sizeof(RETURN_CODE) - 1) : nullptr;
	return code ? vdso_start + (uint64_t)(code - own) : 0;
}

static size_t sve_record_size(const struct vectors *v)
{
	return !v->length ? 0 : roundup(sizeof(struct sve_context) + (v->live ? SVE_BYTES(v->length) : 0), 16);
}

/* Where the record of SVE lies. The kernel keeps room for an `extra` one and the end. */
static size_t sve_record_place(const struct vectors *v, bool *ret_extra)
{
	const size_t first = sizeof(struct fpsimd_context), kept = sizeof(struct extra_context) + 16;

	*ret_extra = first + sve_record_size(v) + kept > RECORDS;
	return first + (*ret_extra ? kept : 0);
}

static size_t frame_size(const struct vectors *v)
{
	bool extra;
	size_t end = sve_record_place(v, &extra) + sve_record_size(v) + 16;

	return offsetof(struct frame, records) + MAX(end, RECORDS);
}

/* at: the address of the frame. */
static void write_records(struct frame *f, uint64_t at, const struct vectors *v)
{
	struct fpsimd_context simd = {{FPSIMD_MAGIC, sizeof(simd)}, v->fpsr, v->fpcr};
	struct sve_context sve = {{SVE_MAGIC, (uint32_t)sve_record_size(v)}, .vl = (uint16_t)v->length};
	bool extra;
	size_t place = sve_record_place(v, &extra);
	const struct extra_context more = {
	    {EXTRA_MAGIC, sizeof(more)}, at + offsetof(struct frame, records) + place, sve.head.size + 16};

	memcpy(simd.vregs, v->v, sizeof(simd.vregs));
	memcpy(f->records, &simd, sizeof(simd));
	if (extra)
		memcpy(f->records + sizeof(simd), &more, sizeof(more));
	if (v->length)
		memcpy(f->records + place, &sve, sizeof(sve));
	if (v->live)
		memcpy(f->records + place + sizeof(sve), v->sve, SVE_BYTES(v->length));
}

int sigframe_push(struct sigframe_context *c, const struct sigframe_signal *sig, const struct cpu_layout *home,
		  const struct sigframe_memory *mem)
{
	struct regs *r = &c->regs;
	struct frame f = {.uc_stack = sig->stack, .mask = sig->mask, .sp = r->sp, .pc = r->pc, .pstate = r->pstate};
	const uint64_t link[2] = {r->x[29], r->x[30]};
	uint64_t top = r->sp, sp;
	struct xstate x;
	int32_t signo;

	if (cpu_convert_xstate((uint8_t *)&x, sizeof(x), home, c->xstate, c->xstate_len, home) < 0)
		return -EFAULT;
	if ((sig->action.flags & SA_ONSTACK) && sig->stack.size && !on_stack(&sig->stack, top))
		top = sig->stack.sp + sig->stack.size;
	top = (top - sizeof(link)) & ~15ULL;
	sp = top - frame_size(&x.vectors);
	f.uc_stack.flags = sig->stack.size ? 0 : SS_DISABLE;
	memcpy(f.x, r->x, sizeof(f.x));
	write_records(&f, sp, &x.vectors);
	if (sig->action.flags & SA_SIGINFO)
		memcpy(f.info, sig->info, sizeof(f.info));
	if (mem->write(mem->ctx, top, link, sizeof(link)) < 0 || mem->write(mem->ctx, sp, &f, top - sp) < 0)
		return -EFAULT;
	memcpy(&signo, sig->info, sizeof(signo));
	regs_end_call(r, signo);
	if (sig->action.flags & SA_SIGINFO) {
		r->x[1] = sp + offsetof(struct frame, info);
		r->x[2] = sp + offsetof(struct frame, uc_flags);
	}
	r->x[29] = top;
	r->x[30] = sig->back;
	r->sp = sp;
	r->pc = sig->action.handler;
	r->pstate &= ~(REG_FLAGS_BRANCH | FLAG_TAGS_UNCHECKED);
	if (getauxval(AT_HWCAP2) & HWCAP2_BTI)
		r->pstate |= FLAGS_AFTER_CALL;
	return 0;
}

/* The first 128 bits of each vector are those of the other record, which a handler may have changed. */
static int take_sve(struct vectors *v, uint64_t at, uint32_t size, const struct sigframe_memory *mem)
{
	struct sve_context sve;

	if (mem->read(mem->ctx, at, &sve, sizeof(sve)) < 0)
		return -EFAULT;
	v->length = sve.vl;
	v->live = size > sizeof(sve);
	if (!sve.vl || sve.vl > SVE_LENGTH_MOST || sve.vl % 16 || (v->live && size < sizeof(sve) + SVE_BYTES(sve.vl)))
		return -ENOTSUP;
	if (v->live && mem->read(mem->ctx, at + sizeof(sve), v->sve, SVE_BYTES(sve.vl)) < 0)
		return -EFAULT;
	for (size_t i = 0; v->live && i < ARRAY_SIZE(v->v); i++)
		memcpy(v->sve + i * sve.vl, v->v[i], sizeof(v->v[i]));
	return 0;
}

/* In the order in which a kernel writes them. Home's kernel judges any other frame. */
static int read_records(struct vectors *v, uint64_t at, const struct sigframe_memory *mem)
{
	const uint64_t end = at + sizeof(((struct frame *)nullptr)->records);
	struct fpsimd_context simd;
	struct _aarch64_ctx head;
	int r = 0;

	if (mem->read(mem->ctx, at, &simd, sizeof(simd)) < 0)
		return -EFAULT;
	if (simd.head.magic != FPSIMD_MAGIC || simd.head.size != sizeof(simd))
		return -ENOTSUP;
	memcpy(v->v, simd.vregs, sizeof(v->v));
	v->fpsr = simd.fpsr;
	v->fpcr = simd.fpcr;
	for (at += sizeof(simd); r == 0; at += head.size) {
		if (mem->read(mem->ctx, at, &head, sizeof(head)) < 0)
			return -EFAULT;
		if (!head.magic)
			return 0;
		if (head.size < 16 || head.size % 16 || at + head.size > end)
			return -ENOTSUP;
		if (head.magic == EXTRA_MAGIC)
			head.size += 16; /* its data follow the end */
		else if (head.magic == SVE_MAGIC)
			r = take_sve(v, at, head.size, mem);
		else if (head.magic != ESR_MAGIC)
			r = -ENOTSUP;
	}
	return r;
}

int sigframe_pop(struct sigframe_context *c, uint64_t sp, uint64_t *mask, struct sigframe_stack *stack,
		 const struct sigframe_memory *mem)
{
	struct xstate x = {0};
	struct frame f;
	int r = sp % 16 ? -EFAULT : mem->read(mem->ctx, sp, &f, offsetof(struct frame, records));

	if (r < 0)
		return -EFAULT;
	r = f.pstate & FLAGS_MODE ? -ENOTSUP : read_records(&x.vectors, sp + offsetof(struct frame, records), mem);
	if (r < 0)
		return r;
	c->regs = (struct regs){.sp = f.sp, .pc = f.pc, .pstate = f.pstate & FLAGS_OWN, .call = REG_NO_CALL};
	memcpy(c->regs.x, f.x, sizeof(f.x));
	memcpy(c->xstate, &x, sizeof(x));
	c->xstate_len = sizeof(x);
	*mask = f.mask;
	*stack = f.uc_stack;
	return 0;
}

int sigframe_trap(struct sigframe_trap *ret, uint64_t sp, const struct sigframe_memory *mem)
{
	return -EFAULT;
}

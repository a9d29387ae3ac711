/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The clock functions of a guest, and getrandom(): what the patched entries of home's vdso jump to; see ../vdso.h.
 * Promise: until a function has its result, no argument, no register that the caller may rely on and nothing on the
 * stack is changed, so that whoever finds a guest in there may have it begin anew, here or at home. Each ends by the
 * one `ret` behind its system call, to which it leaves whatever is unusual. Must not: loop on what another process
 * writes.
 *
 * This is data of the agent, copied to the first page of the stub; the second page is struct vdso_clock. The agent
 * releases `seq` when the numbers are whole. We acquire it, and read it again behind a barrier for loads.
 */
#include <asm/errno.h>
#include <asm/unistd.h>

#define SEQ 0
#define TICK 8
#define SEC 32
#define UNTIL (SEC + 2 * 16) /* VDSO_UNTIL */
#define LEAST (SEC + 3 * 16) /* VDSO_COARSE_LEAST */
#define COARSE 6 /* CLOCK_MONOTONIC_COARSE */
#define SECOND 1000000000

	.section .rodata
	.balign 64
	.globl vdso_stub
	.hidden vdso_stub
vdso_stub:
.Lstub:

/* The clock whose number is in w9, as seconds in x14 and nanoseconds in x15. x16 and x17 are VDSO_COARSE_LEAST. */
.macro read_clock slow
	adr	x10, .Lstub + 0x1000
	ldar	w11, [x10, SEQ]
	tbnz	w11, 0, \slow
	isb			/* the counter is not read before what stands above in the program */
	mrs	x12, cntvct_el0
	ldr	x13, [x10, UNTIL]
	sub	x13, x13, 1
	cmp	x12, x13
	b.hi	\slow
	ldp	x13, x14, [x10, TICK]
	subs	x13, x12, x13
	csel	x13, x13, xzr, hs
	umulh	x15, x13, x14
	mul	x13, x13, x14
	extr	x13, x15, x13, 32
	add	x9, x10, w9, uxtw 4
	ldp	x14, x15, [x9, SEC]
	add	x15, x15, x13
	ldp	x16, x17, [x10, LEAST]
	eor	x12, x12, x12	/* nor behind the next load, whose address depends on it */
	dmb	ishld
	ldr	w12, [x10, x12]
	cmp	w11, w12
	b.ne	\slow
	movz	x12, SECOND & 0xffff
	movk	x12, SECOND >> 16, lsl 16
	udiv	x13, x15, x12
	add	x14, x14, x13
	msub	x15, x13, x12, x15
.endm

/* int clock_gettime(clockid_t w0, struct timespec *x1) */
.Lgettime:
	cmp	w0, 7
	b.hi	.Lgettime_slow
	mov	w9, 0xc3	/* REALTIME, MONOTONIC, MONOTONIC_COARSE and BOOTTIME; the others only home knows */
	lsr	w9, w9, w0
	tbz	w9, 0, .Lgettime_slow
	mov	w9, w0
	read_clock .Lgettime_slow
	cmp	w0, COARSE
	b.ne	1f
	cbz	x16, .Lgettime_slow
	cmp	x15, x17
	sbcs	xzr, x14, x16
	csel	x14, x16, x14, lo
	csel	x15, x17, x15, lo
1:	stp	x14, x15, [x1]
	mov	x0, 0
.Lgettime_done:
	b	.Lgettime_end
.Lgettime_slow:
	mov	x8, __NR_clock_gettime
	svc	0
.Lgettime_end:
	ret

/* int gettimeofday(struct timeval *x0, struct timezone *x1) */
.Lgettimeofday:
	cbz	x0, .Lgettimeofday_slow
	cbnz	x1, .Lgettimeofday_slow
	mov	w9, 0
	read_clock .Lgettimeofday_slow
	mov	x12, 1000
	udiv	x15, x15, x12
	stp	x14, x15, [x0]
	mov	x0, 0
.Lgettimeofday_done:
	b	.Lgettimeofday_end
.Lgettimeofday_slow:
	mov	x8, __NR_gettimeofday
	svc	0
.Lgettimeofday_end:
	ret

.Lgetres:
	mov	x8, __NR_clock_getres
	svc	0
.Lgetres_end:
	ret

/* ssize_t getrandom(void *x0, size_t x1, unsigned w2, void *x3, size_t x4): with a state of the caller's, which the
 * call does not need. x4 = -1 asks how large that is, and is told that there is no such function. */
.Lgetrandom:
	cmn	x4, 1
	b.ne	.Lgetrandom_slow
	mov	x0, -ENOSYS
.Lgetrandom_done:
	b	.Lgetrandom_end
.Lgetrandom_slow:
	mov	x8, __NR_getrandom
	svc	0
.Lgetrandom_end:
	ret
.Lend:

/* For each function, in the order of vdso.c: where it begins, and the two places at which it has its result. */
	.globl vdso_stub_functions
	.hidden vdso_stub_functions
vdso_stub_functions:
	.short	.Lgettime - .Lstub, .Lgettime_done - .Lstub, .Lgettime_end - .Lstub
	.short	.Lgettimeofday - .Lstub, .Lgettimeofday_done - .Lstub, .Lgettimeofday_end - .Lstub
	.short	.Lgetres - .Lstub, .Lgetres_end - .Lstub, .Lgetres_end - .Lstub
	.short	.Lgetrandom - .Lstub, .Lgetrandom_done - .Lstub, .Lgetrandom_end - .Lstub
	.globl vdso_stub_size
	.hidden vdso_stub_size
	.balign 8
vdso_stub_size:
	.quad	.Lend - .Lstub

	.section .note.GNU-stack, "", @progbits

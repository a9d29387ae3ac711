/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Calls of a guest on direct files, which the host's kernel makes: where detours jump first; see direct.h.
 * Registers are those of the `syscall` instruction, and rcx has the flags and the way back (flags.h). The kernel's
 * own table says which descriptors are direct: on any other the call fails. What has failed goes on to the windows.
 * Promise: whoever finds a thread in here can undo or finish its call: direct_leave_stub(). Must not: move the stack
 * pointer, or touch the red zone. A call that may have been cut short traps, and the agent decides (guest/loan/direct_short.c).
 *
 * It first touches the pages of a buffer that may have to come from home. A stop or a signal ends the wait for a page
 * only in an instruction. In a call it makes the kernel spin, and under a CPU quota the agent then never gets to run.
 *
 * This is data of the agent, copied to DIRECT_STUB_AT in the first page of the clocks' stub.
 */
#include <asm/errno.h>
#include <asm/unistd.h>

#include "flags.h"

#define HERE 0x600
#define GATE (0x1000 - HERE + 4) /* vdso_clock.direct, seen from here */
#define WINDOW_STUB (0x800 - HERE)
#define SAVED (-128 - 32) /* struct direct_saved */
#define FDS 1022 /* SYSC_DIRECT_FDS */
#define CALLS 0x1e0103 /* SYSC_DIRECT_CALLS */
#define GATE_ARRIVING 2 /* DIRECT_GATE_ARRIVING */
#define IOV_MAX 1024
/* So much of a buffer is touched. The call may use far less, and each page that was never used asks the agent. */
#define WRITTEN_MOST (16 << 20)
#define READ_MOST (1 << 20)
#define TCGETS 0x5401
#define TCGETS2 0x802c542a /* isatty() of glibc 2.42 */
#define SEEK_CUR 1

	.section .rodata
	.globl direct_stub
	.hidden direct_stub
direct_stub:
.Lstub:
	cmpl	$0, .Lstub+GATE(%rip)
	je	.Lon
	cmp	$FDS, %edi
	jae	.Lon
	cmp	$31, %rax
	ja	.Lon
	mov	$CALLS, %r11d
	bt	%eax, %r11d
	jc	1f
	cmp	$__NR_ioctl, %eax
	jne	.Lon
	cmp	$TCGETS2, %esi
	je	1f
	cmp	$TCGETS, %esi
	jne	.Lon
1:	mov	%rax, SAVED(%rsp)
	mov	%rcx, SAVED+8(%rsp)
	mov	%rsi, SAVED+16(%rsp)
	mov	%rdx, SAVED+24(%rsp)
.Lsaved:
	cmp	$__NR_ioctl, %eax	/* what has a position here is no terminal */
	jne	1f
	mov	$__NR_lseek, %eax
	xor	%esi, %esi
	mov	$SEEK_CUR, %edx
1:	cmp	$__NR_lseek, %eax
	je	.Lcall
	cmp	$__NR_readv, %eax	/* one that fills its own vector could not be made anew, so it fails here */
	jne	8f
	movzwl	%dx, %ecx
	shl	$4, %ecx
9:	sub	$16, %ecx
	jb	8f
	mov	(%rsi, %rcx), %r11
	sub	%rsi, %r11
	sar	$4, %r11
	cmp	%rdx, %r11
	jge	9b
	mov	(%rsi, %rcx), %r11
	add	8(%rsi, %rcx), %r11
	cmp	%rsi, %r11
	jbe	9b
	neg	%rax
	jmp	.Lmade
8:	bt	%eax, .Lwrites(%rip)
	jc	2f
	cmpl	$GATE_ARRIVING, .Lstub+GATE(%rip)
	jne	.Lcall
2:	cmp	$__NR_readv, %eax	/* the last two calls have a vector */
	jae	.Lvector
	mov	%rsi, %r11
	mov	%rdx, %rcx
	xor	%edx, %edx
.Lpart:					/* rcx bytes at r11, and rdx more parts at rsi */
	cmp	$READ_MOST, %rcx
	jbe	4f
	bt	%eax, .Lwrites(%rip)
	jc	3f
	mov	$READ_MOST, %ecx
3:	cmp	$WRITTEN_MOST, %rcx
	jbe	4f
	mov	$WRITTEN_MOST, %ecx
4:	add	%r11, %rcx
.Lpage:
	cmp	%rcx, %r11
	jae	.Lvector
	cmpb	$0, (%r11)
	or	$0xfff, %r11
	inc	%r11
	jmp	.Lpage
.Lvector:
	dec	%rdx
	cmp	$IOV_MAX, %rdx
	jae	.Ltouched
	mov	(%rsi), %r11
	mov	8(%rsi), %rcx
	add	$16, %rsi
	jmp	.Lpart
.Ltouched:
	mov	SAVED+16(%rsp), %rsi
	mov	SAVED+24(%rsp), %rdx
.Lcall:
	syscall
.Lmade:
	mov	SAVED+8(%rsp), %rcx
	mov	SAVED+16(%rsp), %rsi
	mov	SAVED+24(%rsp), %rdx
	test	%rax, %rax
	js	.Lfailed
	mov	SAVED(%rsp), %r11d
	cmp	$__NR_ioctl, %r11d
	je	.Lno_terminal
	cmp	$__NR_lseek, %r11d
	je	.Ldone
	test	%rax, %rax
	jz	.Ldone
	cmp	$__NR_readv, %r11d
	jb	6f
	xor	%r11d, %r11d
5:	add	8(%rsi), %r11
	add	$16, %rsi
	dec	%edx
	jnz	5b
	mov	SAVED+16(%rsp), %rsi
	mov	SAVED+24(%rsp), %rdx
	cmp	%r11, %rax
	jae	.Ldone
	jmp	.Lshort
6:	cmp	%rdx, %rax
	jae	.Ldone
	bt	%r11d, .Lwrites(%rip)
	jc	.Lshort
	/* Memory gives out at the end of a page, of the buffer or of the file. Most files end elsewhere. */
	test	$0xfff, %eax
	jz	.Lshort
	cmp	$__NR_pread64, %r11d
	jne	7f
	lea	(%r10, %rax), %r11d
	test	$0xfff, %r11d
	jz	.Lshort
7:	lea	(%rsi, %rax), %r11d
	test	$0xfff, %r11d
	jnz	.Ldone
.Lshort:
	int3
.Lno_terminal:
	mov	$-ENOTTY, %rax
.Ldone:
	jmp	.Lstub+FLAGS_DONE_AT-HERE
.Lfailed:
	mov	SAVED(%rsp), %rax
.Lon:
	jmp	.Lstub+WINDOW_STUB
.Lwrites:
	.long	1 << __NR_write | 1 << __NR_pwrite64 | 1 << __NR_writev
.Lend:
	.org	.Lstub + WINDOW_STUB	/* fails if the stub has outgrown its place */

	.balign 2
	.globl direct_stub_marks
	.hidden direct_stub_marks
direct_stub_marks:
	.short	.Lsaved - .Lstub, .Lmade - .Lstub, .Ldone - .Lstub, .Lfailed - .Lstub, .Lon - .Lstub, .Lend - .Lstub

	.section .note.GNU-stack, "", @progbits

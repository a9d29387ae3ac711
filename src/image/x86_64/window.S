/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Calls of a guest that a window answers, without the kernel: what detours jump to; see detour.h.
 * Registers are those of the `syscall` instruction, which may change rcx and r11. rcx has the program's flags and
 * the way back (flags.h).
 * Promise: nothing counts before the one `lock add`, so that whoever finds a thread in here can undo or finish its
 * call: detour_leave_stub(). Must not: use the stack, or wait for anybody.
 *
 * This is data of the agent, copied to WINDOW_STUB_AT in the first page of the clocks' stub.
 */
#include <asm/errno.h>
#include <asm/unistd.h>

#include "flags.h"

#define HERE 0x800
#define WINDOWS (0x1000 - HERE + 24) /* vdso_clock.windows, seen from here */
#define OF_SIGNALS 32
#define OF_WRITES 33
#define SHIFT 7
#define AT 0 /* struct window */
#define BEGIN 8
#define END 16
#define BASE 24
#define WRAP 32
#define NR 40
#define FD 44
#define LAST 48
#define PIPE 50
#define BUSY 52
#define RESULT 56
#define SAVED 64 /* rcx, rdi, rsi, rdx: the last two are the struct iovec of a call that has none */
#define NEXT 96 /* the struct iovec that is due, and the end of them */
#define STOP 104
#define FROM 112 /* `at`, or the place of a pread() */
#define REST 120
#define WRITABLE 128 /* struct window_table, seen from the window for writing */
#define SEEKABLE (WRITABLE + 1024)
#define FIXED 1344 /* struct window_signals, seen from its window */
#define REFUSED (FIXED + 8)
#define SETTABLE (FIXED + 16)
#define CHANGES (FIXED + 20)
#define ACTIONS (FIXED + 64)
#define ACTION_SIZE 32 /* struct sigframe_action */
#define ACTION_FLAGS 8
#define ACTION_MASK 24
#define RUNS (512 << 10) /* struct window_room */
#define RUNS_MOST 8192
#define PLACED_RUNS_MOST 256 /* pwrite() and lseek() begin none beyond: WINDOW_JUMPS in guest/loan/write.c */
#define RUN_START 0 /* struct window_run */
#define RUN_FD 4
#define RUN_SHIFT 8
#define RUN_SIZE 16

#define PLACE_BITS 40 /* WINDOW_PLACE_END */
#define BYTES_MOST 0x7ffff000 /* read(2) */
#define IOV_MAX 1024
#define SEEK_CUR 1
#define SIG_UNBLOCK 1
#define SIG_SETMASK 2
#define SIG_IGN 1
#define NEVER_BLOCKED 0x40100 /* SIGKILL and SIGSTOP */
#define TCGETS 0x5401
#define TCGETS2 0x802c542a /* isatty() of glibc 2.42 */

.macro restore
	mov	SAVED(%r11), %rcx
	mov	SAVED+8(%r11), %rdi
	mov	SAVED+16(%r11), %rsi
.endm

/* Sets NEXT and STOP, and nothing is copied yet. Changes rsi and rdi. */
.macro first_buffer vectored
	movq	$0, RESULT(%r11)
	mov	%rdx, SAVED+24(%r11)
	lea	SAVED+16(%r11), %rsi
	mov	$1, %edi
	cmp	$\vectored, %eax
	jne	9f
	cmp	$IOV_MAX, %rdx
	ja	.Lundo
	mov	(%rsi), %rsi
	mov	%rdx, %rdi
9:	mov	%rsi, NEXT(%r11)
	shl	$4, %rdi
	add	%rsi, %rdi
	mov	%rdi, STOP(%r11)
.endm

/* rsi and rcx get its address and length, rdi its end. The kernel refuses even an empty one that is not the user's. */
.macro next_buffer none
	mov	NEXT(%r11), %rsi
	cmp	STOP(%r11), %rsi
	je	\none
	addq	$16, NEXT(%r11)
	mov	8(%rsi), %rcx
	mov	(%rsi), %rsi
	cmp	$BYTES_MOST, %rcx
	ja	.Lundo
	mov	%rsi, %rdi
	add	%rcx, %rdi
	jc	.Lundo
	cmp	.Luser_end(%rip), %rdi
	ja	.Lundo
.endm

/* For entry edi of struct window_signals: FROM and rdi get the half that counts, and REST the change of `at` that makes
 * the other one count. Sets ZF if the call only asks. The old value is written before the call counts, so it must not
 * cover the new one, which has so many bytes. */
.macro present_half bytes
	cmp	$8, %r10
	jne	.Lundo
	mov	%rcx, REST(%r11)
	btc	%edi, REST(%r11)
	adc	%edi, %edi
	sub	%rcx, REST(%r11)
	shl	$5, %edi
	lea	ACTIONS(%r11,%rdi), %rdi
	mov	%rdi, FROM(%r11)
	test	%rsi, %rsi
	jz	9f
	lea	\bytes-1(%rsi), %rcx
	sub	%rdx, %rcx
	cmp	$2 * \bytes - 2, %rcx
	jbe	.Lundo
9:
.endm

/* Changes rcx. */
.macro copy_action from, to
.irp at, 0, 8, 16, 24
	mov	\at(\from), %rcx
	mov	%rcx, \at(\to)
.endr
.endm

	.section .rodata
	.globl window_stub
	.hidden window_stub
window_stub:
.Lstub:
	cmpq	$0, .Lstub+WINDOWS(%rip)
	je	.Lcall
	mov	$OF_SIGNALS, %r11d
	cmp	$__NR_rt_sigprocmask, %rax
	je	1f
	cmp	$__NR_rt_sigaction, %rax
	je	1f
	mov	$OF_WRITES, %r11d
	cmp	$__NR_write, %rax
	je	1f
	cmp	$__NR_writev, %rax
	je	1f
	cmp	$__NR_pwrite64, %rax
	je	1f
	cmp	$__NR_lseek, %rax
	jne	2f
	mov	.Lstub+WINDOWS(%rip), %r11
	cmpq	$0, (OF_WRITES << SHIFT) + AT(%r11)
	js	2f
	movzbl	%dil, %r11d
	shl	$2, %r11d
	add	.Lstub+WINDOWS(%rip), %r11
	cmp	%edi, (OF_WRITES << SHIFT) + WRITABLE(%r11)
	mov	$OF_WRITES, %r11d
	je	1f
2:	mov	%edi, %r11d
	and	$31, %r11d
1:	shl	$SHIFT, %r11d
	add	.Lstub+WINDOWS(%rip), %r11
	cmpq	$0, AT(%r11)
	js	.Lcall
	lock btsl $0, BUSY(%r11)
.Ltried:
	jc	.Lcall
	mov	%rcx, SAVED(%r11)
	mov	%rdi, SAVED+8(%r11)
	mov	%rsi, SAVED+16(%r11)
.Lsaved:
	/* Each call begins with `at` in rcx, and ends with its RESULT and the change of `at` in rdi. */
	mov	AT(%r11), %rcx
	test	%rcx, %rcx
	js	.Lundo
	cmp	$__NR_rt_sigprocmask, %rax
	je	.Lmask
	cmp	$__NR_rt_sigaction, %rax
	je	.Laction
	cmpl	$__NR_write, NR(%r11)
	je	.Lwrite
	cmp	%edi, FD(%r11)
	jne	.Lundo
	cmp	$__NR_pread64, %rax
	je	.Lplaced
	cmpl	$__NR_read, NR(%r11)
	jne	.Lundo
	cmp	$__NR_read, %rax
	je	.Lread
	cmp	$__NR_readv, %rax
	je	.Lread
	cmp	$__NR_lseek, %rax
	je	.Lseek
	cmp	$__NR_ioctl, %rax
	je	.Lioctl
	jmp	.Lundo

.Lplaced:
	cmpw	$0, PIPE(%r11)
	jne	.Lundo
	mov	%r10, %rcx
.Lread:
	cmp	BEGIN(%r11), %rcx
	jl	.Lundo
	cmp	END(%r11), %rcx
	jg	.Lundo
	mov	%rcx, FROM(%r11)
	first_buffer __NR_readv
.Lfill:
	next_buffer .Lfilled
	cmp	$__NR_readv, %eax	/* the kernel takes a copy of the array, so a buffer may lie over it */
	jne	1f
	cmp	STOP(%r11), %rsi
	jae	1f
	cmp	SAVED+16(%r11), %rdi
	ja	.Lundo
1:	mov	END(%r11), %rdi
	sub	FROM(%r11), %rdi
	sub	RESULT(%r11), %rdi
	cmp	%rcx, %rdi
	jae	1f
	cmpw	$0, LAST(%r11)
	je	.Lundo
	mov	%rdi, %rcx
1:	mov	%rsi, %rdi
	mov	FROM(%r11), %rsi
	add	RESULT(%r11), %rsi
	and	WRAP(%r11), %rsi
	add	%rcx, RESULT(%r11)
	lea	-1(%rsi,%rcx), %rcx
	sub	WRAP(%r11), %rcx	/* so much lies at the ring's beginning */
	mov	%rcx, REST(%r11)
	jle	1f
	xor	%ecx, %ecx
1:	add	WRAP(%r11), %rcx
	inc	%rcx
	sub	%rsi, %rcx
	add	BASE(%r11), %rsi
	rep movsb
	mov	REST(%r11), %rcx
	test	%rcx, %rcx
	jle	.Lfill
	mov	BASE(%r11), %rsi
	rep movsb
	jmp	.Lfill
.Lfilled:
	cmp	$__NR_pread64, %eax
	je	.Lstay
	mov	RESULT(%r11), %rdi
	jmp	.Ladd

.Lwrite:
	movzbl	%dil, %esi
	cmp	%edi, WRITABLE(%r11,%rsi,4)
	jne	.Lundo
	mov	%rcx, FROM(%r11)	/* its halves are the bytes and the runs so far */
	cmp	$__NR_lseek, %eax
	je	.Lposition
	first_buffer __NR_writev
.Lgather:
	next_buffer .Lgathered
	mov	FROM(%r11), %edi
	add	RESULT(%r11), %rdi
	add	%rcx, %rdi
	cmp	END(%r11), %rdi
	ja	.Lundo
	sub	%rcx, %rdi
	add	%rcx, RESULT(%r11)
	add	BASE(%r11), %rdi
	rep movsb
	jmp	.Lgather
.Lgathered:
	movabs	$1 << 63, %rsi		/* WINDOW_UNPLACED */
	cmp	$__NR_pwrite64, %eax
	jne	1f
	cmpw	$0, PIPE(%r11)
	jne	.Lundo
	mov	%r10, %rsi
	shr	$PLACE_BITS, %rsi
	jnz	.Lundo
	mov	FROM(%r11), %ecx
	mov	%r10, %rsi
	sub	%rcx, %rsi
1:	mov	SAVED+8(%r11), %edi
	mov	FROM+4(%r11), %ecx
	shl	$4, %rcx
	add	BASE(%r11), %rcx
	cmpl	$0, FROM+4(%r11)
	je	1f
	cmp	%edi, RUNS-RUN_SIZE+RUN_FD(%rcx)
	jne	1f
	cmp	%rsi, RUNS-RUN_SIZE+RUN_SHIFT(%rcx)
	jne	1f
	mov	RESULT(%r11), %rdi	/* the last run goes on */
	jmp	.Ladd
1:	cmpl	$RUNS_MOST, FROM+4(%r11)
	jae	.Lundo
	cmp	$__NR_pwrite64, %eax
	jne	1f
	cmpl	$PLACED_RUNS_MOST, FROM+4(%r11)
	jae	.Lundo
1:	mov	%edi, RUNS+RUN_FD(%rcx)
	mov	%rsi, RUNS+RUN_SHIFT(%rcx)
	mov	FROM(%r11), %esi
	mov	%esi, RUNS+RUN_START(%rcx)
	mov	RESULT(%r11), %rdi
.Lnew_run:
	bts	$32, %rdi
	jmp	.Ladd

.Lposition:
	shr	$32, %rcx
	shl	$4, %rcx
	add	BASE(%r11), %rcx
	test	%edx, %edx
	jnz	.Ltell
	bt	%esi, SEEKABLE(%r11)	/* SEEK_SET is a run without bytes */
	jnc	.Lundo
	mov	SAVED+16(%r11), %rsi
	cmpl	$PLACED_RUNS_MOST, FROM+4(%r11)
	jae	.Lundo
	mov	%rsi, RESULT(%r11)
	mov	%edi, RUNS+RUN_FD(%rcx)
	mov	FROM(%r11), %edi
	mov	%edi, RUNS+RUN_START(%rcx)
	mov	%rsi, %rdi
	bts	$PLACE_BITS, %rsi
	mov	%rsi, RUNS+RUN_SHIFT(%rcx)
	shr	$PLACE_BITS, %rdi
	jz	.Lnew_run
	jmp	.Lundo

.Ltell:					/* the position is known if nothing else was written since the last seek */
	cmpq	$0, SAVED+16(%r11)
	jne	.Lundo
	cmp	$SEEK_CUR, %edx
	jne	.Lundo
	cmp	%edi, FD(%r11)
	jne	.Lundo
	mov	FROM(%r11), %esi
	add	BEGIN(%r11), %rsi
	js	.Lundo
	mov	%rsi, RESULT(%r11)
1:	sub	$RUN_SIZE, %rcx
	cmp	BASE(%r11), %rcx
	jb	.Lstay
	cmp	%edi, RUNS+RUN_FD(%rcx)
	jne	.Lundo
	mov	RUNS+RUN_SHIFT(%rcx), %rsi
	cmp	$1, %rsi		/* only WINDOW_UNPLACED overflows */
	jo	1b
	js	.Lundo
	btr	$PLACE_BITS, %rsi
	jnc	.Lundo
	mov	FROM(%r11), %edi
	sub	RUNS+RUN_START(%rcx), %edi
	add	%rdi, %rsi
	mov	%rsi, RESULT(%r11)
	jmp	.Lstay

.Lseek:
	cmp	$SEEK_CUR, %edx
	ja	.Lundo
	movq	$-ESPIPE, RESULT(%r11)
	cmpw	$0, PIPE(%r11)
	jne	.Lstay
	cmp	$SEEK_CUR, %edx
	mov	%rsi, %rdi
	jb	1f
	add	%rcx, %rdi
1:	cmp	BEGIN(%r11), %rdi
	jl	.Lundo
	cmp	END(%r11), %rdi
	jg	.Lundo
	mov	%rdi, RESULT(%r11)
	sub	%rcx, %rdi
	jmp	.Ladd
.Lioctl:
	cmp	$TCGETS2, %esi
	je	1f
	cmp	$TCGETS, %esi
	jne	.Lundo
1:	movq	$-ENOTTY, RESULT(%r11)
	jmp	.Lstay

.Laction:
	cmp	$31, %rdi
	ja	.Lundo
	bt	%edi, SETTABLE(%r11)
	jnc	.Lundo
	present_half ACTION_SIZE
	jz	.Lsay_action
	cmpq	$SIG_IGN, (%rsi)
	je	.Lundo
	mov	ACTION_FLAGS(%rsi), %rcx
	test	%rcx, REFUSED(%r11)
	jnz	.Lundo
	xor	$ACTION_SIZE, %rdi
	copy_action %rsi, %rdi
	andq	$~NEVER_BLOCKED, ACTION_MASK(%rdi)
.Lsay_action:
	test	%rdx, %rdx
	jz	.Lturn
	mov	FROM(%r11), %rsi
	copy_action %rsi, %rdx
	jmp	.Lturn

.Lmask:
	xor	%edi, %edi
	present_half 8
	jz	.Lsay_mask
	mov	(%rsi), %rsi
	andq	$~NEVER_BLOCKED, %rsi
	mov	ACTION_MASK(%rdi), %rcx
	cmpl	$SIG_SETMASK, SAVED+8(%r11)
	ja	.Lundo
	je	2f
	cmpl	$SIG_UNBLOCK, SAVED+8(%r11)
	je	1f
	or	%rcx, %rsi
	jmp	2f
1:	not	%rsi
	and	%rcx, %rsi
2:	xor	%rsi, %rcx
	test	%rcx, FIXED(%r11)
	jnz	.Lundo
	xor	$ACTION_SIZE, %rdi
	mov	%rsi, ACTION_MASK(%rdi)
.Lsay_mask:
	test	%rdx, %rdx
	jz	.Lturn
	mov	FROM(%r11), %rsi
	mov	ACTION_MASK(%rsi), %rsi
	mov	%rsi, (%rdx)
.Lturn:
	movq	$0, RESULT(%r11)
	cmpq	$0, SAVED+16(%r11)
	je	.Lstay
	incl	CHANGES(%r11)
	mov	REST(%r11), %rdi
	jmp	.Ladd

.Lstay:
	xor	%edi, %edi
.Ladd:
	lock add %rdi, AT(%r11)		/* negative: the agent has closed it meanwhile */
.Ladded:
	js	.Lundo
	restore
	mov	RESULT(%r11), %rax
	movl	$0, BUSY(%r11)
.Ldone:
	jmp	.Lstub+FLAGS_DONE_AT-HERE
.Lundo:
	restore
	movl	$0, BUSY(%r11)
.Lcall:
	jmp	.Lstub+FLAGS_CALL_AT-HERE
.Luser_end:
	.quad	0x7ffffffff000		/* TASK_SIZE_MAX with four levels of page tables */
.Lend:
	.org	.Lstub + 0x800		/* the assembler refuses a stub that outgrows its page */

	.balign 2
	.globl window_stub_marks
	.hidden window_stub_marks
window_stub_marks:
	.short	.Ltried - .Lstub, .Lsaved - .Lstub, .Ladded - .Lstub, .Ldone - .Lstub, .Lundo - .Lstub
	.short	.Lcall - .Lstub, .Lend - .Lstub

	.section .note.GNU-stack, "", @progbits

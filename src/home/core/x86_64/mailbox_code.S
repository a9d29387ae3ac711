/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a deputy runs between its stops: it sleeps until calls are posted in the slot at rbp, makes them, and sends a
 * signal; see mailbox_code.h.
 * Promise: at any stop, the rows, rip and rbx show which calls the deputy has made. Must not: use the stack.
 *
 * This is data of the shepherd, which copies it into the deputy.
 */
#include <asm/unistd.h>

#define STATE 0 /* struct mailbox_slot */
#define PID 4
#define SIGNAL 8
#define TOLD 12
#define ROWS 64
#define RESULT 56 /* struct mailbox_row */
#define ROW_SIZE 64
#define POSTED 1
#define MADE -2

	.section .rodata
	.globl mailbox_code
	.hidden mailbox_code
mailbox_code:
.Lcode:
	mov	STATE(%rbp), %edx
	cmp	$POSTED, %edx
	je	.Lposted
	mov	%rbp, %rdi
	xor	%esi, %esi		/* FUTEX_WAIT, among processes */
	xor	%r10d, %r10d
	mov	$__NR_futex, %eax
	syscall
	jmp	.Lcode
.Lposted:
	lea	ROWS(%rbp), %rbx
.Lrow:
	mov	(%rbx), %rax
	test	%rax, %rax
	js	.Lall
	mov	8(%rbx), %rdi
	mov	16(%rbx), %rsi
	mov	24(%rbx), %rdx
	mov	32(%rbx), %r10
	mov	40(%rbx), %r8
	mov	48(%rbx), %r9
.Lcall:
	syscall
	mov	%rax, RESULT(%rbx)
.Lstored:
	movq	$MADE, (%rbx)
	add	$ROW_SIZE, %rbx
	jmp	.Lrow
.Lall:
	movl	$0, STATE(%rbp)
	mov	PID(%rbp), %edi
	mov	SIGNAL(%rbp), %esi
	mov	$__NR_kill, %eax
	syscall
	mov	%eax, TOLD(%rbp)
	jmp	.Lcode
.Lend:

	.balign 2
	.globl mailbox_marks
	.hidden mailbox_marks
mailbox_marks:
	.short	.Lcall - .Lcode, .Lstored - .Lcode, .Lend - .Lcode

	.section .note.GNU-stack, "", @progbits

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rt_sigaction() of a guest by a table, without the kernel: what a detour jumps to; see action_code.h. Registers are
 * those of the `syscall` instruction. rcx has the program's flags and the way back (flags.h). What the table does not
 * answer goes on to the stub of direct files, and so to the windows.
 * Promise: only rax and r11 are changed, and a change counts by one store. Must not: use the stack.
 *
 * This is data of the agent, copied to ACTION_CODE_AT in the first page of the clocks' stub.
 */
#include <asm/unistd.h>

#include "image/x86_64/flags.h"

#define HERE 0xf00
#define TABLE (0x2000 - HERE) /* the scratch pages behind the stub, seen from here */
#define DIRECT_STUB (0x600 - HERE)
#define OPEN 0 /* struct action_table */
#define REFUSED 8
#define IS_OPEN 0x6e6f697463616477
#define ENTRY_SHIFT 6
#define NEW 32 /* struct action_entry */
#define STATE 56
#define KNOWN 1
#define MAY_RESET 2
#define RESET 3

.macro unless_open label
	movabs	$IS_OPEN, %rax
	cmp	%rax, .Lcode+TABLE+OPEN(%rip)
	jne	\label
.endm

.macro copy from, to
	mov	\from, %rax
	mov	%rax, \to
.endm

	.section .rodata
	.globl action_code
	.hidden action_code
action_code:
.Lcode:
	cmp	$__NR_rt_sigaction, %rax	/* the site may be that of syscall(3) */
	jne	.Lother
.Lours:
	unless_open .Lcall
	cmp	$8, %r10
	jne	.Lcall
	lea	-1(%rdi), %rax
	cmp	$64, %rax
	jae	.Lcall
	mov	%rdi, %rax
	shl	$ENTRY_SHIFT, %rax
	lea	.Lcode+TABLE(%rip), %r11
	add	%rax, %r11
	test	%rsi, %rsi
	jnz	.Lreset
	mov	STATE(%r11), %eax
	sub	$KNOWN, %eax
	cmp	$MAY_RESET-KNOWN, %eax
	ja	.Lcall
	test	%rdx, %rdx
	jz	.Lcall
	copy	0(%r11), 0(%rdx)
	copy	8(%r11), 8(%rdx)
	copy	16(%r11), 16(%rdx)
	copy	24(%r11), 24(%rdx)
	jmp	.Ldone
.Lreset:
	cmpl	$MAY_RESET, STATE(%r11)
	jne	.Lcall
	test	%rdx, %rdx
	jnz	.Lcall
	cmpq	$0, (%rsi)
	jne	.Lcall
	mov	8(%rsi), %rax
	test	%rax, .Lcode+TABLE+REFUSED(%rip)
	jnz	.Lcall
	mov	%rax, NEW(%r11)
	copy	16(%rsi), NEW+8(%r11)
	copy	24(%rsi), NEW+16(%r11)
	mov	$RESET, %eax
	xchg	%eax, STATE(%r11)	/* a barrier: the agent closes the table before it reads it */
	unless_open .Lcall
.Ldone:
	xor	%eax, %eax
	jmp	.Lcode+FLAGS_DONE_AT-HERE
.Lcall:
	mov	$__NR_rt_sigaction, %eax
.Lother:
	jmp	.Lcode+DIRECT_STUB
.Lend:
	.org	.Lcode + 0x100		/* the assembler refuses code that reaches the next page */

	.balign 8
	.globl action_code_marks
	.hidden action_code_marks
action_code_marks:
	.short	.Lours - .Lcode, .Lother - .Lcode, .Lend - .Lcode

	.section .note.GNU-stack, "", @progbits

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The way into the stubs of detours and out of them, which keeps the program's flags; see flags.h.
 * Promise: whenever the processor's flags are not the program's, rcx has those. Must not: use the stack, of which a
 * goroutine may have none to spare; let a stub run with the direction flag set.
 *
 * This is data of the agent, copied to FLAGS_CODE_AT in the first page of the clocks' stub.
 */
#include "flags.h"

#define DIRECT_STUB (0x600 - FLAGS_CODE_AT) /* seen from here */
#define DONE (FLAGS_DONE_AT - FLAGS_CODE_AT)
#define CALL (FLAGS_CALL_AT - FLAGS_CODE_AT)
#define INTERRUPT 0x200 /* a program always has that flag */
#define OVERFLOW 0x800

	.section .rodata
	.globl flags_code
	.hidden flags_code
flags_code:
.Lcode:
	mov	%rax, %r11
.Lrax_aside:
	lahf
	seto	%al
	movzwl	%ax, %eax
	bswap	%rax
	lea	(%rcx, %rax), %rcx
	mov	%r11, %rax
.Lrax_back:
	mov	%rdi, %r11
.Lrdi_aside:
	lea	.Lcode(%rip), %rdi	/* a multiple of four */
	scasb
	test	$2, %dil
	mov	%r11, %rdi
	jnz	.Lcode+CALL		/* it has gone down: the kernel is to make the call */
	jmp	.Lcode+DIRECT_STUB

	.org	.Lcode + DONE
	add	$2, %rcx
	.org	.Lcode + CALL
	mov	%rax, %r11
.Lresult_aside:
	mov	%rcx, %rax
	bswap	%rax
	add	$0x7f, %al		/* overflows if that is 1 */
	sahf
	mov	$0, %ax
	bswap	%rax
	mov	%rax, %rcx
	lahf
	movzbl	%ah, %eax
	lea	INTERRUPT(%rax), %eax
	jno	1f
	lea	OVERFLOW(%rax), %eax
1:	xchg	%rax, %r11
.Lresult_back:
	jmp	*%rcx
.Lend:
	.org	.Lcode + DIRECT_STUB	/* fails if the code has outgrown its place */

	.balign 2
	.globl flags_code_marks
	.hidden flags_code_marks
flags_code_marks:
	.short	.Lrax_aside - .Lcode, .Lrax_back - .Lcode, .Lrdi_aside - .Lcode
	.short	.Lresult_aside - .Lcode, .Lresult_back - .Lcode, .Lend - .Lcode

	.section .note.GNU-stack, "", @progbits

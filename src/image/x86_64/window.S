/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Calls of a guest that a window answers, without the kernel: what detours jump to; see detour.h.
 * Registers are those of the `syscall` instruction, which may change rcx and r11. rcx has the address of one that
 * makes the call after all; behind that, the program goes on.
 * Promise: nothing counts before the one `lock add`, so that whoever finds a thread in here can undo or finish its
 * call: detour_leave_stub(). Must not: use the stack, or wait for anybody.
 *
 * This is data of the agent, copied to WINDOW_STUB_AT in the first page of the clocks' stub.
 */
#include <asm/errno.h>
#include <asm/unistd.h>

#define WINDOWS (0x1000 - 0x800 + 24) /* vdso_clock.windows, seen from here */
#define OF_MASK 32
#define SHIFT 7
#define AT 0 /* struct window */
#define BEGIN 8
#define END 16
#define BASE 24
#define NR 32
#define FD 40
#define LAST 44
#define PIPE 46
#define OFFSET 48
#define WRAP 56
#define BUSY 64
#define RESULT 72
#define SAVED 80
#define REST 104

#define READ_MOST 0x7ffff000 /* read(2) */
#define SEEK_CUR 1
#define TCGETS 0x5401

.macro restore
	mov	SAVED(%r11), %rcx
	mov	SAVED+8(%r11), %rdi
	mov	SAVED+16(%r11), %rsi
.endm

	.section .rodata
	.globl window_stub
	.hidden window_stub
window_stub:
.Lstub:
	cmpq	$0, .Lstub+WINDOWS(%rip)
	je	.Lcall
	mov	$OF_MASK, %r11d
	cmp	$__NR_rt_sigprocmask, %rax
	je	1f
	mov	%edi, %r11d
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
	/* Each call begins with the position in rcx, and ends with its RESULT and the position's change in rdi. */
	mov	AT(%r11), %rcx
	test	%rcx, %rcx
	js	.Lundo
	cmp	$__NR_rt_sigprocmask, %rax
	je	.Lmask
	cmp	%edi, FD(%r11)
	jne	.Lundo
	cmp	%rax, NR(%r11)
	jne	1f
	cmp	$__NR_pread64, %eax
	je	.Lplaced
	cmp	$__NR_pwrite64, %eax
	jne	.Lcopy
	mov	OFFSET(%r11), %rdi
	add	%rcx, %rdi
	cmp	%rdi, %r10
	je	.Lcopy
1:	cmpq	$__NR_read, NR(%r11)
	jne	.Lundo
	cmp	$__NR_lseek, %rax
	je	.Lseek
	cmp	$__NR_ioctl, %rax
	je	.Lioctl
	cmp	$__NR_pread64, %rax
	jne	.Lundo
	cmpw	$0, PIPE(%r11)
	jne	.Lundo
.Lplaced:
	mov	%r10, %rcx
.Lcopy:
	cmp	BEGIN(%r11), %rcx
	jl	.Lundo
	mov	END(%r11), %rdi
	sub	%rcx, %rdi
	jl	.Lundo
	cmp	%rdx, %rdi
	cmova	%rdx, %rdi
	jae	1f
	cmpw	$0, LAST(%r11)
	je	.Lundo
	cmp	$READ_MOST, %rdx
	ja	.Lundo
1:	mov	%rdi, RESULT(%r11)
	and	WRAP(%r11), %rcx
	lea	-1(%rcx,%rdi), %rsi
	sub	WRAP(%r11), %rsi	/* so much of a read lies at the ring's beginning */
	mov	%rsi, REST(%r11)
	test	%rsi, %rsi
	jle	1f
	sub	%rsi, %rdi
1:	mov	SAVED+16(%r11), %rsi
	add	BASE(%r11), %rcx
	xchg	%rcx, %rdi
	cmp	$__NR_write, %eax
	je	1f
	cmp	$__NR_pwrite64, %eax
	je	1f
	xchg	%rdi, %rsi
1:	rep movsb
	mov	REST(%r11), %rcx
	test	%rcx, %rcx
	jle	1f
	mov	BASE(%r11), %rsi
	rep movsb
1:	cmp	$__NR_pread64, %eax
	je	.Lstay
	mov	RESULT(%r11), %rdi
	jmp	.Ladd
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
	cmp	$TCGETS, %esi
	jne	.Lundo
	movq	$-ENOTTY, RESULT(%r11)
	jmp	.Lstay
.Lmask:
	test	%rsi, %rsi
	jnz	.Lundo
	test	%rdx, %rdx
	jz	.Lundo
	cmp	$8, %r10
	jne	.Lundo
	mov	BASE(%r11), %rcx
	mov	%rcx, (%rdx)
	movq	$0, RESULT(%r11)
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
	lea	2(%rcx), %r11
	jmp	*%r11
.Lundo:
	restore
	movl	$0, BUSY(%r11)
.Lcall:
	jmp	*%rcx
.Lend:

	.balign 2
	.globl window_stub_marks
	.hidden window_stub_marks
window_stub_marks:
	.short	.Ltried - .Lstub, .Lsaved - .Lstub, .Ladded - .Lstub, .Ldone - .Lstub, .Lundo - .Lstub
	.short	.Lcall - .Lstub, .Lend - .Lstub

	.section .note.GNU-stack, "", @progbits

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Acts like glibc's loader that binds a function on a CPU with more sets of registers: at a SIGUSR1 it saves the
 * registers, and at the next it restores them. Then it says whether they have their values.
 * usage: bind-slowly mpx|later     the sets that the area names besides this CPU's: MPX's, or one behind all others
 */
#include <cpuid.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#define MPX_SET 0x8
#define LATER_SET (1U << 30)
#define MPX_AT (576 + 256)
#define AREA_BYTES 4096

static bool with_mpx, wide;
static sigset_t go;

void meanwhile(uint8_t *area);
void meanwhile(uint8_t *area)
{
	uint64_t *present = (uint64_t *)(area + 520);
	int sig;

	if (with_mpx && !(*present & MPX_SET))
		memmove(area + MPX_AT + 64, area + MPX_AT, AREA_BYTES - MPX_AT - 64);
	*present |= with_mpx ? MPX_SET : LATER_SET;
	(void)dprintf(1, "saved\n");
	(void)sigwait(&go, &sig);
}

/* Copies 128 bytes by way of zmm1 and zmm17, or 32 by way of ymm1. */
void bind_slowly(const uint8_t *from, uint8_t *to, bool zmm);
__asm__(".text\n"
	"bind_slowly:\n"
	"	push %rbx; mov %rsp, %rbx; and $-64, %rsp; sub $4096 + 64, %rsp\n"
	"	mov %rsi, (%rsp); mov %rdx, 8(%rsp)\n"
	"	vmovdqu (%rdi), %ymm1\n"
	"	test %dl, %dl; jz 1f\n"
	"	vmovdqu64 (%rdi), %zmm1; vmovdqu64 64(%rdi), %zmm17\n"
	"1:	lea 64 + 512(%rsp), %rdi; mov $8, %ecx; xor %eax, %eax; rep stosq\n"
	"	mov $0xee, %eax; xor %edx, %edx\n"
	"	xsavec 64(%rsp)\n"
	"	vzeroall\n"
	"	lea 64(%rsp), %rdi\n"
	"	call meanwhile\n"
	"	mov $0xee, %eax; xor %edx, %edx\n"
	"	xrstor 64(%rsp)\n"
	"	mov (%rsp), %rsi\n"
	"	vmovdqu %ymm1, (%rsi)\n"
	"	cmpb $0, 8(%rsp); jz 2f\n"
	"	vmovdqu64 %zmm1, (%rsi); vmovdqu64 %zmm17, 64(%rsi)\n"
	"2:	vzeroupper; mov %rbx, %rsp; pop %rbx; ret\n");

int main(int argc, char **argv)
{
	unsigned a = 0, b = 0, c = 0, d = 0;
	uint8_t from[128], to[128] = {0};
	int sig;

	if (argc != 2 || !__builtin_cpu_supports("avx") || !__get_cpuid_count(0xd, 1, &a, &b, &c, &d) ||
	    !(a & bit_XSAVEC))
		return 77;
	with_mpx = !strcmp(argv[1], "mpx");
	wide = __builtin_cpu_supports("avx512f");
	(void)sigemptyset(&go);
	(void)sigaddset(&go, SIGUSR1);
	(void)sigprocmask(SIG_BLOCK, &go, nullptr);
	for (size_t i = 0; i < sizeof(from); i++)
		from[i] = (uint8_t)(i + 1);
	(void)dprintf(1, "ready\n");
	(void)sigwait(&go, &sig);
	bind_slowly(from, to, wide);
	(void)dprintf(1, "it is %s\n", memcmp(from, to, wide ? 128 : 32) ? "damaged" : "restored");
	return sigwait(&go, &sig);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* For tests/cluster/call/flags.py: system calls by an instruction of its own, with each pattern of flags in turn. */
#include <stdint.h>

#define ARITHMETIC 0x8d5UL
#define DIRECTION 0x400UL
#define ALWAYS 0x202UL

long wrong_calls(long n, long result, long down, long nr, long a0, long a1, long a2, long a3);

/* How many of n calls have another result, or leave the flags, rcx or r11 otherwise than the kernel does. */
long wrong_calls(long n, long result, long down, long nr, long a0, long a1, long a2, long a3)
{
	static uint64_t pattern;
	long wrong = 0;

	while (n--) {
		register long r10 __asm__("r10") = a3;
		register uint64_t r11 __asm__("r11");
		uint64_t before = pattern | ALWAYS | (down ? DIRECTION : 0), after = before, rcx, behind;
		long rax = nr;

		/* The long nop gives a detour its room. */
		__asm__ volatile("lea -128(%%rsp), %%rsp; push %[flags]; popf\n"
				 "syscall\n"
				 "1: pushf; pop %[flags]; cld; lea 128(%%rsp), %%rsp; lea 1b(%%rip), %[behind]\n"
				 ".byte 0x0f, 0x1f, 0x84, 0, 0, 0, 0, 0"
				 : "+a"(rax), [flags] "+&r"(after), "=&c"(rcx), "=&r"(r11), [behind] "=&r"(behind)
				 : "D"(a0), "S"(a1), "d"(a2), "r"(r10)
				 : "memory", "cc");
		wrong += rax != result || after != before || r11 != before || rcx != behind;
		pattern = ((pattern | ~ARITHMETIC) + 1) & ARITHMETIC;
	}
	return wrong;
}

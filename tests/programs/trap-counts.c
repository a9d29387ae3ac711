/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: An instruction that traps has its handler run exactly once, although the processor is past it by then. One
 * that fails is never taken for such a trap.
 * Proves: rt_sigreturn
 */
#include <signal.h>
#include <ucontext.h>

#include "promise.h"

#define TIMES 100
#define PROTECTION 13
#define HLT 0xf4

static volatile int seen[PROTECTION + 1];

static void on_trap(int sig, siginfo_t *si, void *context)
{
	greg_t *r = ((ucontext_t *)context)->uc_mcontext.gregs;

	(void)sig;
	(void)si;
	must(r[REG_TRAPNO] <= PROTECTION);
	seen[r[REG_TRAPNO]]++;
	if (r[REG_TRAPNO] == PROTECTION)
		must(*(const uint8_t *)r[REG_RIP]++ == HLT);
}

static void round_(void)
{
	seen[3] = seen[4] = seen[PROTECTION] = 0;
	boundary();
	for (int i = 0; i < TIMES; i++) {
		__asm__ volatile("int3\n\t.byte 0xcd, 3" : : : "memory");
		__asm__ volatile("int $4" : : : "memory");
		__asm__ volatile("movw $0x04cd, %%ax\n\thlt" : : : "rax", "memory"); /* ends like `int $4` */
	}
	say("%d breakpoints, %d overflows, %d faults", seen[3], seen[4], seen[PROTECTION]);
}

int main(void)
{
	const struct sigaction sa = {.sa_sigaction = on_trap, .sa_flags = SA_SIGINFO};

	must(sigaction(SIGTRAP, &sa, nullptr) == 0 && sigaction(SIGSEGV, &sa, nullptr) == 0);
	return promise_run(round_);
}

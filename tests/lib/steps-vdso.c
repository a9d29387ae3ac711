/* SPDX-License-Identifier: GPL-2.0-or-later */
/* For tests/cluster/signal/inside-vdso.py: has a signal interrupt a function of the vdso at a chosen instruction. */
#include <dlfcn.h>
#include <signal.h>
#include <stddef.h>
#include <ucontext.h>

#define STEP_FLAG 0x100

typedef long function(long, long, long, long, long);

long interrupted(function *f, const long args[3], long steps, void (*handler)(void));

static function *entry;
static void *vdso;
static long steps_left;
static int has_entered;
static void (*then)(void);

static void *object_at(void *address)
{
	Dl_info info;

	return dladdr(address, &info) ? info.dli_fbase : nullptr;
}

static void on_step(int signo, siginfo_t *info, void *context)
{
	greg_t *regs = ((ucontext_t *)context)->uc_mcontext.gregs;
	int inside = object_at((void *)regs[REG_RIP]) == vdso;

	has_entered |= regs[REG_RIP] == (greg_t)entry;
	if (!has_entered || (inside && steps_left--))
		return;
	regs[REG_EFL] &= ~STEP_FLAG;
	if (inside)
		then();
}

/* Calls f. If that takes more than `steps` instructions, the handler runs after that many. */
long interrupted(function *f, const long args[3], long steps, void (*handler)(void))
{
	const struct sigaction action = {.sa_sigaction = on_step, .sa_flags = SA_SIGINFO};

	entry = f;
	vdso = object_at((void *)(greg_t)f);
	steps_left = steps;
	has_entered = 0;
	then = handler;
	if (!vdso || sigaction(SIGTRAP, &action, nullptr) < 0)
		return -1;
	__asm__ volatile("lea -128(%%rsp), %%rsp; pushf; orl %0, (%%rsp); popf; lea 128(%%rsp), %%rsp"
			 :
			 : "i"(STEP_FLAG)
			 : "memory", "cc");
	return f(args[0], args[1], args[2], 0, 0);
}

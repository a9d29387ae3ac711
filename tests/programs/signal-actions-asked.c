/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: Who asks for one action after the other gets the present ones: in a handler with SA_RESETHAND, in that of a
 * fault, and after a change. A bad address fails.
 * Proves: rt_sigaction
 */
#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

#include "code.h"
#include "promise.h"

static struct actions {
	struct {
		uintptr_t handler, flags, restorer, mask;
	} of[65];
} in_handler;
static volatile sig_atomic_t handled;
static sigjmp_buf back;

static long ask(long sig, void *ret)
{
	return (syscall)(SYS_rt_sigaction, sig, nullptr, ret, 8);
}

static void ask_all(struct actions *ret)
{
	for (int sig = 1; sig <= 64; sig++)
		must(ask(sig, &ret->of[sig]) == 0);
}

static void on_signal(int sig)
{
	ask_all(&in_handler);
	handled = 1;
	if (sig == SIGILL)
		siglongjmp(back, 1);
}

static void round_(void)
{
	struct sigaction sa = {.sa_handler = on_signal};
	static struct actions before, after;

	must(sigaction(SIGILL, &sa, nullptr) == 0);
	sa.sa_flags = (int)SA_RESETHAND;
	handled = 0;
	must(sigaction(SIGALRM, &sa, nullptr) == 0);
	must(setitimer(ITIMER_REAL, &(struct itimerval){.it_value.tv_usec = 5000}, nullptr) == 0);
	while (!handled)
		ask_all(&before);
	say("reset in its handler %d", in_handler.of[SIGALRM].handler == (uintptr_t)SIG_DFL);

	ask_all(&before);
	say("a bad address %d", ask(SIGILL, (void *)8) < 0 && errno == EFAULT);
	if (!sigsetjmp(back, 1)) {
		ask_all(&before);
		undefined_instruction();
	}
	say("the same after a fault %d", !memcmp(&before, &in_handler, sizeof(before)));

	ask_all(&before);
	must(signal(SIGILL, SIG_IGN) == on_signal);
	ask_all(&after);
	say("changed %d", after.of[SIGILL].handler == (uintptr_t)SIG_IGN);
}

int main(void)
{
	return promise_run(round_);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: A child of vfork that sets the actions of all signals to the default, as that of posix_spawn does, is told
 * them again as it has set them, and a signal acts by them. Its parent keeps its own.
 * Proves: vfork rt_sigaction
 */
#include <errno.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "promise.h"

struct action { /* as the kernel has it */
	unsigned long handler, flags, restorer, mask;
};

enum then { ENDS, ASKS, FAILS, RAISES };

static void on_signal(int sig)
{
	(void)sig;
}

/* One site for all, and no boundary in the child. */
static __attribute__((noinline)) long act(long sig, const void *set, void *old)
{
	return (syscall)(SYS_rt_sigaction, sig, set, old, 8) < 0 ? errno : 0;
}

static unsigned long ask(int sig)
{
	struct action old;

	if (act(sig, nullptr, &old) != 0)
		return 1000;
	return (old.handler > 1 ? 2 : old.handler) + old.flags % 91 + old.mask % 97 + old.restorer % 2;
}

static unsigned long ask_all(void)
{
	unsigned long sum = 0;

	for (int sig = 1; sig <= 64; sig++)
		sum = sum * 31 + ask(sig);
	return sum;
}

/* A sum of all that it is told. */
static int in_child(enum then then)
{
	unsigned long told = 0;

	for (int sig = 1; sig <= 64; sig++) {
		const struct action dfl = {
		    .flags = sig % 2 ? SA_RESTART : 0, .restorer = sig % 3, .mask = ~0UL << sig % 9};

		told = told * 31 + ask(sig);
		told = told * 31 + (unsigned long)act(sig, &dfl, nullptr);
		if (then == FAILS && sig == 20)
			told = told * 31 +
			       (unsigned long)(act(21, (void *)8, nullptr) + 100 * act(22, nullptr, (void *)8));
	}
	if (then == RAISES)
		(void)(syscall)(SYS_kill, (syscall)(SYS_getpid), SIGUSR1);
	if (then != ENDS)
		told = told * 31 + ask_all();
	return (int)(told % 251);
}

static void child_then(enum then then)
{
	unsigned long before = ask_all();
	int status;
	pid_t pid;

	pid = vfork();
	if (pid == 0)
		_exit(in_child(then)); /* NOLINT(clang-analyzer-unix.Vfork) */
	must(waitpid(pid, &status, 0) == pid && ask_all() == before);
	say("status %#x", status);
}

static void round_(void)
{
	struct sigaction sa = {.sa_handler = on_signal}, ignore = {.sa_handler = SIG_IGN};

	must(sigaction(SIGUSR1, &sa, nullptr) == 0 && sigaction(SIGTERM, &sa, nullptr) == 0);
	must(sigaction(SIGPIPE, &ignore, nullptr) == 0);
	for (enum then then = ENDS; then <= RAISES; then++)
		child_then(then);
}

int main(void)
{
	return promise_run(round_);
}

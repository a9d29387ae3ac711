/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: what a process has said to do at each signal it is told again, flags and mask too, however often it asks,
 * also by children, and after the kernel has changed it.
 * Proves: rt_sigaction fork rt_sigprocmask rt_sigpending kill
 */
#include <signal.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "promise.h"

#define RESTORER 0x04000000UL

struct action { /* as the kernel has it */
	unsigned long handler, flags, restorer, mask;
};

static void on_signal(int sig)
{
	(void)sig;
}

static unsigned long ask(int sig)
{
	struct action old;

	must(syscall(SYS_rt_sigaction, sig, nullptr, &old, 8) == 0);
	return (old.handler > 1 ? 2 : old.handler) + old.flags % 91 + old.mask % 97 + (old.restorer ? 7 : 0);
}

static unsigned long ask_all(void)
{
	unsigned long sum = 0;

	for (int sig = 1; sig <= 64; sig++)
		sum = sum * 31 + ask(sig);
	return sum;
}

/* Ignoring a signal again discards those that wait, also when nothing else changes. */
static void discard(void)
{
	struct sigaction dfl = {.sa_handler = SIG_DFL};
	sigset_t set, waiting;

	must(sigemptyset(&set) == 0 && sigaddset(&set, SIGWINCH) == 0 && sigprocmask(SIG_BLOCK, &set, nullptr) == 0);
	must(sigaction(SIGWINCH, &dfl, nullptr) == 0);
	for (int i = 0; i < 3; i++) {
		must(kill(getpid(), SIGWINCH) == 0 && sigpending(&waiting) == 0 &&
		     sigismember(&waiting, SIGWINCH) == 1);
		must(sigaction(SIGWINCH, &dfl, nullptr) == 0);
		must(sigpending(&waiting) == 0 && sigismember(&waiting, SIGWINCH) == 0);
	}
	must(sigprocmask(SIG_UNBLOCK, &set, nullptr) == 0);
}

static void round_(void)
{
	struct sigaction sa = {.sa_handler = on_signal, .sa_flags = SA_RESTART}, old;
	struct action raw = {.handler = 1, .flags = 0x40UL | RESTORER, .restorer = 4096, .mask = ~0UL};
	unsigned long before;
	pid_t pid;
	int status;

	discard();
	must(sigfillset(&sa.sa_mask) == 0 && sigaction(SIGUSR1, &sa, nullptr) == 0);
	sa.sa_flags = (int)SA_RESETHAND;
	must(sigaction(SIGUSR2, &sa, nullptr) == 0 && syscall(SYS_rt_sigaction, SIGPIPE, &raw, nullptr, 8) == 0);
	before = ask_all();
	must(before == ask_all());
	say("all of them: %lx", before);
	must(raise(SIGUSR2) == 0 && sigaction(SIGUSR2, nullptr, &old) == 0 && old.sa_handler == SIG_DFL);
	say("afterwards: %lx, flags %x", ask_all(), (unsigned)old.sa_flags);
	pid = fork();
	if (pid == 0) {
		must(ask_all() != before && signal(SIGUSR1, SIG_IGN) == on_signal &&
		     signal(SIGUSR1, SIG_DFL) == SIG_IGN);
		_exit(ask(SIGUSR1) == ask(SIGUSR1) ? 3 : 4);
	}
	must(waitpid(pid, &status, 0) == pid && WEXITSTATUS(status) == 3);
	must(sigaction(SIGUSR1, nullptr, &old) == 0 && old.sa_handler == on_signal);
	must(syscall(SYS_rt_sigaction, SIGKILL, &raw, nullptr, 8) == -1 &&
	     syscall(SYS_rt_sigaction, SIGUSR1, 1, nullptr, 8) == -1);
	must(syscall(SYS_rt_sigaction, SIGUSR1, nullptr, 1, 8) == -1 &&
	     syscall(SYS_rt_sigaction, 65, nullptr, nullptr, 8) == -1);
	must(signal(SIGPIPE, SIG_DFL) == SIG_IGN);
}

int main(void)
{
	return promise_run(round_);
}

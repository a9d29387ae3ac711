/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: With SA_RESETHAND the handler runs once and the default is back; flags and mask stay, and so does a
 * second signal that waits.
 * Proves: rt_sigaction
 */
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "promise.h"

static volatile sig_atomic_t runs;

static void on_usr1(int sig)
{
	(void)sig;
	runs++;
}

static void second_waits(const struct sigaction *sa)
{
	sigset_t set, none, waiting;

	must(sigemptyset(&none) == 0 && sigemptyset(&set) == 0 && sigaddset(&set, SIGWINCH) == 0);
	must(sigaction(SIGWINCH, sa, nullptr) == 0 && sigprocmask(SIG_BLOCK, &set, nullptr) == 0);
	must(raise(SIGWINCH) == 0 && kill(getpid(), SIGWINCH) == 0 && sigsuspend(&none) < 0);
	must(sigpending(&waiting) == 0 && sigprocmask(SIG_UNBLOCK, &set, nullptr) == 0);
	say("the second waits %d", sigismember(&waiting, SIGWINCH));
}

static void round_(void)
{
	struct sigaction sa = {.sa_handler = on_usr1, .sa_flags = (int)SA_RESETHAND}, now;
	int status;
	pid_t pid;

	runs = 0;
	must(sigemptyset(&sa.sa_mask) == 0 && sigaddset(&sa.sa_mask, SIGUSR2) == 0);
	must(sigaction(SIGUSR1, &sa, nullptr) == 0 && raise(SIGUSR1) == 0 && sigaction(SIGUSR1, nullptr, &now) == 0);
	say("runs %d, default %d", runs, now.sa_handler == SIG_DFL);
	say("flag %d, mask %d", (now.sa_flags & (int)SA_RESETHAND) != 0, sigismember(&now.sa_mask, SIGUSR2));
	pid = promise_fork();
	if (pid == 0) {
		must(sigaction(SIGUSR1, &sa, nullptr) == 0);
		must(raise(SIGUSR1) == 0 && raise(SIGUSR1) == 0);
		_exit(0);
	}
	must(waitpid(pid, &status, 0) == pid);
	say("the second ends it %d", WIFSIGNALED(status) && WTERMSIG(status) == SIGUSR1);
	second_waits(&sa);
}

int main(void)
{
	return promise_run(round_);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: A child that has only just been made gets its signals before it exits or changes their state. It can be
 * killed in the midst of its calls, and has signal actions of its own.
 * Proves: kill wait4 rt_sigaction
 */
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#define BOUNDARIES_BY_HAND /* a child that waits at one is young no more */
#include "promise.h"

#define COMPUTES_MS 10

static int end_of(pid_t pid)
{
	int status;

	must(pid > 0 && waitpid(pid, &status, 0) == pid);
	return status;
}

/* More than 5 ms of processor time, also on a busy machine. To ask for that time would end a child's youth. */
static void work(void)
{
	for (volatile unsigned i = 0, x = 1; i < 10000000; i++)
		x = x * x + i;
}

static void signal_before_exit(int sig, int status, void (*then)(void))
{
	uint64_t begun = now_ns();
	pid_t pid = fork();
	bool in_time;

	if (pid == 0) {
		burn_ms(COMPUTES_MS);
		if (then) {
			work();
			then();
		}
		_exit(0);
	}
	must(pid > 0 && kill(pid, sig) == 0);
	in_time = now_ns() - begun < COMPUTES_MS * 1000000ULL;
	must(end_of(pid) == status || !in_time);
}

static void block_all(void)
{
	sigset_t all;

	must(sigfillset(&all) == 0 && sigprocmask(SIG_BLOCK, &all, nullptr) == 0);
}

static void drop_handler(void)
{
	must(signal(SIGUSR1, SIG_DFL) != SIG_ERR);
}

static void killed_in_calls(void)
{
	pid_t pid = fork();

	while (pid == 0)
		(void)close(999);
	burn_ms(2);
	must(pid > 0 && kill(pid, SIGKILL) == 0 && end_of(pid) == SIGKILL);
}

static void on_signal(int sig)
{
	(void)sig;
}

static void own_actions(void)
{
	struct sigaction now;
	pid_t pid = fork();

	if (pid == 0) {
		burn_ms(3);
		_exit(signal(SIGUSR1, SIG_IGN) != SIG_DFL);
	}
	must(signal(SIGUSR1, on_signal) == SIG_DFL && end_of(pid) == 0);
	must(sigaction(SIGUSR1, nullptr, &now) == 0 && now.sa_handler == on_signal);
	must(signal(SIGUSR1, SIG_DFL) == on_signal);
}

static void round_(void)
{
	boundary();
	signal_before_exit(SIGTERM, SIGTERM, nullptr);
	signal_before_exit(SIGWINCH, 0, nullptr);
	signal_before_exit(SIGTERM, SIGTERM, block_all);
	must(signal(SIGUSR1, on_signal) == SIG_DFL);
	signal_before_exit(SIGUSR1, 0, drop_handler);
	drop_handler();
	for (int i = 0; i < 10; i++)
		killed_in_calls();
	own_actions();
	say("all have ended");
}

int main(void)
{
	return promise_run(round_);
}

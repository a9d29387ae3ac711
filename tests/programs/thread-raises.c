/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: a signal that a thread raises or unblocks is handled before that call returns, whatever the other threads
 * are doing. tests/cluster/signal/stops-moves.py stops and continues the process meanwhile.
 * Proves: tgkill rt_sigprocmask rt_sigreturn
 */
#include <pthread.h>
#include <signal.h>

#include "promise.h"

#define THREADS 3
#define EACH 20

static _Thread_local volatile sig_atomic_t handled;

static void on_signal(int sig)
{
	(void)sig;
	handled = handled + 1;
}

static void *raise_some(void *arg)
{
	sigset_t set;

	must(sigemptyset(&set) == 0 && sigaddset(&set, SIGUSR1) == 0);
	for (int i = 0; i < EACH; i++) {
		handled = 0;
		must(raise(SIGUSR1) == 0 && handled == 1);
		must(pthread_sigmask(SIG_BLOCK, &set, nullptr) == 0 && raise(SIGUSR1) == 0 && handled == 1);
		must(pthread_sigmask(SIG_UNBLOCK, &set, nullptr) == 0 && handled == 2);
	}
	return arg;
}

static void round_(void)
{
	pthread_t t[THREADS];

	must(signal(SIGUSR1, on_signal) != SIG_ERR);
	for (int i = 0; i < THREADS; i++)
		must(pthread_create(&t[i], nullptr, raise_some, nullptr) == 0);
	(void)raise_some(nullptr);
	for (int i = 0; i < THREADS; i++)
		must(pthread_join(t[i], nullptr) == 0);
	say("handled %d", (int)handled);
}

int main(void)
{
	return promise_run(round_);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: A signal that was ignored when it came never reaches a handler that another thread sets afterwards.
 * A freeze may make an exception (differences.md), so only a run with an argument insists on it; the others show that
 * the wait ends with a result of its own.
 * Proves: rt_sigaction kill tgkill epoll_wait
 */
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/epoll.h>
#include <unistd.h>

#define BOUNDARIES_BY_HAND
#include "promise.h"

static atomic_int handled, created; /* pthread_create() blocks all signals for a moment */
static int ends[2];
static bool insists;

static void on_signal(int sig)
{
	(void)sig;
	handled++;
}

/* As system(3) does, in a thread that leaves signals to the first. */
static void *changes(void *for_thread)
{
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGUSR1);
	must(pthread_sigmask(SIG_BLOCK, &set, nullptr) == 0);
	while (!created)
		(void)sched_yield();
	burn_ms(2);
	must((for_thread ? tgkill(getpid(), getpid(), SIGUSR1) : kill(getpid(), SIGUSR1)) == 0);
	must(signal(SIGUSR1, on_signal) != SIG_ERR && write(ends[1], "", 1) == 1);
	return nullptr;
}

static void round_(void)
{
	for (int i = 0; i < (insists ? 100 : 4); i++) {
		struct epoll_event ev = {.events = EPOLLIN};
		int ep = epoll_create1(0), n;
		pthread_t other;

		handled = created = 0;
		must(signal(SIGUSR1, SIG_IGN) != SIG_ERR && pipe(ends) == 0);
		must(epoll_ctl(ep, EPOLL_CTL_ADD, ends[0], &ev) == 0);
		must(pthread_create(&other, nullptr, changes, i & 1 ? &ev : nullptr) == 0);
		created = 1;
		n = epoll_wait(ep, &ev, 1, -1);
		must(pthread_join(other, nullptr) == 0 && close(ep) == 0 && close(ends[0]) == 0 && close(ends[1]) == 0);
		if (insists ? n != 1 || handled : n != 1 && (n >= 0 || !handled))
			say("wait %d gives %d, with %d handled", i, n, handled);
	}
	say("each wait has ended");
}

int main(int argc, char **argv)
{
	(void)argv;
	insists = argc > 1;
	boundary();
	return promise_run(round_);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: A signal for the whole process runs its handler in the first thread, though others would take it, too; the
 * siginfo is that of who has sent it. Proves: kill getppid
 */
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "promise.h"

#define SIGNALS 50

static atomic_int got, in_first, told, sent, back; /* back: the first thread has left that handler */
static int ends[2];

static void on_signal(int sig, siginfo_t *si, void *context)
{
	(void)context;
	in_first += gettid() == getpid();
	told += si->si_signo == sig && si->si_code == SI_USER && si->si_pid == getpid() && si->si_uid == getuid();
	got++;
}

/* Would take it, if it was asked. */
static void *waits(void *arg)
{
	char c;

	while (read(ends[0], &c, 1) < 0)
		;
	return arg;
}

static void *sends(void *arg)
{
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGUSR1);
	must(pthread_sigmask(SIG_BLOCK, &set, nullptr) == 0);
	for (int i = 0; i < SIGNALS; i++) {
		must(kill(getpid(), SIGUSR1) == 0);
		while (back <= i)
			(void)sched_yield();
	}
	sent = 1;
	return arg;
}

static void round_(void)
{
	struct sigaction sa = {.sa_sigaction = on_signal, .sa_flags = SA_SIGINFO | SA_RESTART};
	pthread_t waiter, sender;

	got = in_first = told = sent = back = 0;
	must(pipe(ends) == 0 && sigaction(SIGUSR1, &sa, nullptr) == 0);
	must(pthread_create(&waiter, nullptr, waits, nullptr) == 0 &&
	     pthread_create(&sender, nullptr, sends, nullptr) == 0);
	while (!sent) {
		(void)syscall(SYS_getppid);
		back = got;
	}
	must(pthread_join(sender, nullptr) == 0 && write(ends[1], "", 1) == 1 && pthread_join(waiter, nullptr) == 0);
	must(close(ends[0]) == 0 && close(ends[1]) == 0);
	/* Now and then the kernel prefers another one, also of a process that nobody touches. */
	say("%d signals with the sender's siginfo, %s in the first thread", told,
	    in_first >= SIGNALS * 9 / 10 ? "the most" : "some");
}

int main(void)
{
	return promise_run(round_);
}

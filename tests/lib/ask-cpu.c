/* SPDX-License-Identifier: GPL-2.0-or-later */
/* At each SIGUSR1 it says whether cpuid shows popcnt: to itself, an old and a new thread, a handler and a child. */
#include <cpuid.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

static pthread_barrier_t turn;
static volatile int of_old, of_new, of_handler;

static int sees(void)
{
	unsigned a = 0, b = 0, c = 0, d = 0;

	(void)__get_cpuid(1, &a, &b, &c, &d);
	return !!(c & bit_POPCNT);
}

static void *old_thread(void *arg)
{
	for (;;) {
		(void)pthread_barrier_wait(&turn);
		of_old = sees();
		(void)pthread_barrier_wait(&turn);
	}
	return arg;
}

static void *new_thread(void *arg)
{
	of_new = sees();
	return arg;
}

static void on_signal(int sig)
{
	if (sig == SIGSEGV)
		_exit(3);
	of_handler = sees();
}

int main(void)
{
	pthread_t t;
	sigset_t set;
	int sig, status = 0;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGUSR1);
	(void)sigprocmask(SIG_BLOCK, &set, nullptr);
	(void)signal(SIGUSR2, on_signal);
	(void)signal(SIGSEGV, on_signal);
	(void)pthread_barrier_init(&turn, nullptr, 2);
	(void)pthread_create(&t, nullptr, old_thread, nullptr);
	(void)dprintf(1, "ready\n");
	for (int round = 1; sigwait(&set, &sig) == 0; round++) {
		(void)pthread_barrier_wait(&turn);
		(void)pthread_barrier_wait(&turn);
		(void)pthread_create(&t, nullptr, new_thread, nullptr);
		(void)pthread_join(t, nullptr);
		(void)raise(SIGUSR2);
		if (fork() == 0)
			_exit(sees());
		(void)wait(&status);
		(void)dprintf(1, "%d: %d %d %d %d %d\n", round, sees(), of_old, of_new, of_handler,
			      WIFEXITED(status) ? WEXITSTATUS(status) : -1);
	}
	return 1;
}

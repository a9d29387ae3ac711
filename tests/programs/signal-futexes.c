/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: No signal ends the wait for a mutex that inherits priority, although its handler lacks SA_RESTART. glibc
 * would take that for having the mutex.
 * Proves: futex setitimer
 */
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/time.h>

#define BOUNDARIES_BY_HAND
#include "promise.h"

#define THREADS 3

static pthread_mutex_t mutex;
static atomic_int ticks, inside, shared;
static int ticks_wanted = 5;

static void on_tick(int sig)
{
	(void)sig;
	ticks++;
}

static void *locks(void *alarm)
{
	must(pthread_sigmask(SIG_UNBLOCK, alarm, nullptr) == 0);
	while (ticks < ticks_wanted) {
		must(pthread_mutex_lock(&mutex) == 0);
		shared += inside++ > 0;
		(void)sched_yield();
		inside--;
		shared += pthread_mutex_unlock(&mutex) != 0;
	}
	return nullptr;
}

static void round_(void)
{
	pthread_t threads[THREADS];
	sigset_t alarm;

	ticks = 0;
	(void)sigemptyset(&alarm);
	(void)sigaddset(&alarm, SIGALRM);
	must(pthread_sigmask(SIG_BLOCK, &alarm, nullptr) == 0);
	must(setitimer(ITIMER_REAL, &(struct itimerval){{0, 20000}, {0, 20000}}, nullptr) == 0);
	for (int i = 0; i < THREADS; i++)
		must(pthread_create(&threads[i], nullptr, locks, &alarm) == 0);
	for (int i = 0; i < THREADS; i++)
		must(pthread_join(threads[i], nullptr) == 0);
	must(setitimer(ITIMER_REAL, &(struct itimerval){{0, 0}, {0, 0}}, nullptr) == 0);
	say("%d times two had the mutex", shared);
}

int main(int argc, char **argv)
{
	pthread_mutexattr_t attributes;

	if (argc > 1)
		ticks_wanted = atoi(argv[1]);
	must(pthread_mutexattr_init(&attributes) == 0);
	must(pthread_mutexattr_setprotocol(&attributes, PTHREAD_PRIO_INHERIT) == 0);
	must(pthread_mutex_init(&mutex, &attributes) == 0);
	must(sigaction(SIGALRM, &(struct sigaction){.sa_handler = on_tick}, nullptr) == 0);
	boundary();
	return promise_run(round_);
}

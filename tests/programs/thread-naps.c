/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: threads that sleep for some microseconds again and again sleep that long each time. A signal makes such a
 * sleep fail only if its handler has run.
 * Proves: nanosleep clock_nanosleep
 */
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "promise.h"

#define NAPS 150
#define NAP_NS 90000

static __thread volatile sig_atomic_t handled;

static void on_signal(int sig)
{
	handled++;
}

static void *nap(void *raw)
{
	for (int i = 0; i < NAPS; i++) {
		const uint64_t ns = i % 16 ? NAP_NS : 3 * NAP_NS; /* home makes the longer ones */
		struct timespec t = {.tv_nsec = (long)ns}, *left = i & 1 ? &t : nullptr;
		sig_atomic_t before = handled;
		uint64_t start = now_ns();
		long r = raw ? syscall(SYS_nanosleep, &t, left) : nanosleep(&t, left);

		must(r == 0 ? now_ns() - start >= ns : errno == EINTR && handled != before);
	}
	return nullptr;
}

static void round_(void)
{
	pthread_t t[2];

	must(sigaction(SIGUSR1, &(struct sigaction){.sa_handler = on_signal}, nullptr) == 0);
	for (int i = 0; i < 2; i++)
		must(pthread_create(&t[i], nullptr, nap, i ? t : nullptr) == 0);
	for (int i = 0; i < 10; i++) {
		(void)pthread_kill(t[i & 1], SIGUSR1); /* it may have ended */
		burn_ms(1);
	}
	for (int i = 0; i < 2; i++)
		must(pthread_join(t[i], nullptr) == 0);
	say("all have slept");
}

int main(void)
{
	return promise_run(round_);
}

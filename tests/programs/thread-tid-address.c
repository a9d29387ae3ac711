/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: The word that a thread names is cleared when it ends, also the main thread's, and who waits for it is woken.
 * Proves: set_tid_address exit futex
 */
#include <linux/futex.h>
#include <pthread.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "promise.h"

static volatile int word;

static void *waits(void *arg)
{
	while (word)
		(void)syscall(SYS_futex, &word, FUTEX_WAIT, 1, nullptr, nullptr, 0);
	_exit(7);
}

static void round_(void)
{
	pthread_t t;
	int status;

	if (promise_fork() == 0) {
		word = 1;
		must(syscall(SYS_set_tid_address, &word) == syscall(SYS_gettid));
		must(pthread_create(&t, nullptr, waits, nullptr) == 0);
		(void)syscall(SYS_exit, 0); /* this thread alone */
	}
	must(wait(&status) > 0);
	say("the other has ended with %d", WEXITSTATUS(status));
}

int main(void)
{
	return promise_run(round_);
}

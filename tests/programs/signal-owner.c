/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: SIGIO runs its handler in the thread that owns the file.
 * Proves: fcntl
 */
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

#include "promise.h"

static atomic_int handled_by;

static void on_signal(int sig)
{
	(void)sig;
	handled_by = gettid();
}

static void *owns(void *arg)
{
	struct f_owner_ex owner = {F_OWNER_TID, gettid()};
	int ends[2];

	handled_by = 0;
	must(pipe(ends) == 0 && fcntl(ends[0], F_SETOWN_EX, &owner) == 0 && fcntl(ends[0], F_SETFL, O_ASYNC) == 0);
	must(write(ends[1], "", 1) == 1);
	while (!handled_by)
		(void)sched_yield();
	say("handled by %s", handled_by == gettid() ? "the owner" : "another thread");
	must(close(ends[0]) == 0 && close(ends[1]) == 0);
	return arg;
}

static void round_(void)
{
	pthread_t owner;

	must(signal(SIGIO, on_signal) != SIG_ERR);
	must(pthread_create(&owner, nullptr, owns, nullptr) == 0 && pthread_join(owner, nullptr) == 0);
}

int main(void)
{
	return promise_run(round_);
}

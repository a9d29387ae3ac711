/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: a program goes on whose signals come faster than they get to another machine and back.
 * Proves: rt_sigreturn getppid setitimer
 */
#include <signal.h>
#include <sys/time.h>
#include <unistd.h>

#include "promise.h"

static volatile sig_atomic_t seen;

static void on_tick(int sig)
{
	(void)sig;
	seen += getppid() > 0;
}

static void round_(void)
{
	struct sigaction sa = {.sa_handler = on_tick, .sa_flags = SA_RESTART};
	struct itimerval every = {.it_value = {.tv_usec = 100}, .it_interval = {.tv_usec = 100}}, off = {0};
	pid_t parent = getppid();

	must(sigaction(SIGALRM, &sa, nullptr) == 0 && setitimer(ITIMER_REAL, &every, nullptr) == 0);
	for (int i = 0; i < 40 || !seen; i++)
		must(getppid() == parent);
	must(setitimer(ITIMER_REAL, &off, nullptr) == 0);
	say("it has gone on");
}

int main(void)
{
	return promise_run(round_);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: signals that a program ignores neither hold it up nor end its calls, however fast they come.
 * Proves: timer_create timer_settime getppid
 */
#include <signal.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#include "promise.h"

static void ask_parent(int epoll)
{
	(void)epoll;
	for (int i = 0; i < 40; i++)
		must(getppid() > 0);
}

static void wait_unmasked(int epoll)
{
	sigset_t none;

	must(sigemptyset(&none) == 0 && epoll_pwait(epoll, &(struct epoll_event){0}, 1, 20, &none) == 0);
}

/* The flood begins after some calls, as home makes the first ones in another way. */
static void under_flood(void (*work)(int epoll))
{
	const struct itimerspec often = {.it_value = {.tv_nsec = 1000000}, .it_interval = {.tv_nsec = 5000}};
	int epoll = epoll_create1(0);
	timer_t timer;

	must(epoll >= 0 && signal(SIGALRM, SIG_IGN) != SIG_ERR && timer_create(CLOCK_MONOTONIC, nullptr, &timer) == 0);
	ask_parent(epoll);
	must(timer_settime(timer, 0, &often, nullptr) == 0);
	work(epoll);
	work(epoll);
	must(timer_delete(timer) == 0 && close(epoll) == 0);
}

static void round_(void)
{
	static unsigned rounds;

	under_flood(rounds++ % 2 ? ask_parent : wait_unmasked);
	say("it has gone on");
}

int main(void)
{
	return promise_run(round_);
}

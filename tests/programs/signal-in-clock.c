/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: A thread that was interrupted while it read the clock goes on with that when the handler returns, wherever
 * the handler has been meanwhile.
 * Proves: rt_sigreturn
 */
#include <signal.h>
#include <sys/time.h>

#include "promise.h"

#define TICKS 5

static volatile sig_atomic_t ticks;

static void on_alarm(int sig)
{
	(void)sig;
	burn_ms(10); /* most of the time, so that a move finds it here */
	ticks++;
}

static void round_(void)
{
	const struct itimerval soon = {.it_value = {.tv_usec = 100}};
	uint64_t last = 0, back = 0;

	must(signal(SIGALRM, on_alarm) != SIG_ERR);
	ticks = 0;
	for (int i = 1; i <= TICKS; i++) {
		must(setitimer(ITIMER_REAL, &soon, nullptr) == 0);
		while (ticks < i) {
			uint64_t now = now_ns();

			back += now < last;
			last = now;
		}
	}
	must(signal(SIGALRM, SIG_DFL) != SIG_ERR);
	say("%d ticks, %d steps back", (int)ticks, (int)back);
}

int main(void)
{
	return promise_run(round_);
}

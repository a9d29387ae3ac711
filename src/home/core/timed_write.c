/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A timer interrupts the write, as RWF_NOWAIT works neither on terminals nor on all pipes.
 * Promise: the write returns in time. Must not: leave the timer running.
 */
#include "timed_write.h"

#include <errno.h>
#include <signal.h>
#include <sys/time.h>
#include <unistd.h>

#include "base/clock.h"

static void on_alarm(int signo)
{
	(void)signo; /* The signal only has to interrupt the write. */
}

ssize_t timed_write(int fd, const void *p, size_t n, uint64_t ns)
{
	const struct timeval every = {(time_t)(ns / NSEC_PER_SEC), (suseconds_t)(ns % NSEC_PER_SEC / NSEC_PER_USEC)};
	ssize_t wrote;

	(void)sigaction(SIGALRM, &(struct sigaction){.sa_handler = on_alarm}, nullptr);
	/* The timer repeats, as its first signal may come before the write. */
	(void)setitimer(ITIMER_REAL, &(struct itimerval){every, every}, nullptr);
	wrote = write(fd, p, n);
	wrote = wrote < 0 ? -errno : wrote;
	(void)setitimer(ITIMER_REAL, &(struct itimerval){0}, nullptr);
	return wrote;
}

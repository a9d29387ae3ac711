/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: a program that another one begins reads the clock as that did, wherever its vdso lies, also when the process
 * is just about to move. Each stands in the vdso nearly all the time, and lasts for less than a move takes.
 * Proves: execve
 */
#include <time.h>
#include <unistd.h>

#include "promise.h"

int main(int argc, char **argv)
{
	struct timespec t = {0};
	unsigned n = argc > 1 ? (unsigned)atoi(argv[1]) : 0;
	long end, now;
	char number[24];

	promise_start();
	(void)clock_gettime(CLOCK_MONOTONIC, &t);
	end = t.tv_sec * 1000000000 + t.tv_nsec + 2000000;
	do {
		(void)clock_gettime(CLOCK_MONOTONIC, &t);
		now = t.tv_sec * 1000000000 + t.tv_nsec;
	} while (now < end);
	if (n >= 10 && promise_done()) {
		say("the clock was read by ten programs");
		return 0;
	}
	(void)snprintf(number, sizeof(number), "%u", n + 1);
	(void)execl("/proc/self/exe", argv[0], number, (char *)nullptr);
	must(!"execl");
}

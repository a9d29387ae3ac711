/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: What the system counts for a process is told, by each of the calls, also the most memory that it has had,
 * and to its parent when it has ended. (That CPU time goes on, cputime has.)
 * Proves: getrusage times sysinfo clock_gettime wait4
 */
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <sys/times.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "promise.h"

#define SIZE (16L << 20)
/* docs/differences.md allows 2 MB less, and the kernel's own count lags by some pages for each processor. */
#define LEAST_KB ((SIZE >> 10) - 3072)

static void fill(void)
{
	char *p = mmap(nullptr, SIZE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	must(p != MAP_FAILED);
	memset(p, 1, SIZE);
	/* What is freed before it has followed a move is not counted. */
	for (long at = 0; at < SIZE; at += 4096)
		must(((volatile char *)p)[at] == 1);
	must(munmap(p, SIZE) == 0);
}

static void child(void)
{
	struct rusage r;
	pid_t pid = promise_fork();
	int status;

	if (pid == 0) {
		fill();
		_exit(0);
	}
	must(pid > 0 && wait4(pid, &status, 0, &r) == pid && status == 0);
	say("a child has had that much %d", r.ru_maxrss >= LEAST_KB);
	must(getrusage(RUSAGE_CHILDREN, &r) == 0);
	say("of all children one has %d", r.ru_maxrss >= LEAST_KB);
}

static void round_(void)
{
	struct rusage a, b;
	struct tms tms;
	struct sysinfo si;
	struct timespec cpu[2];

	must(getrusage(RUSAGE_SELF, &a) == 0 && syscall(SYS_clock_gettime, CLOCK_PROCESS_CPUTIME_ID, &cpu[0]) == 0);
	burn_ms(3);
	must(getrusage(RUSAGE_SELF, &b) == 0 && syscall(SYS_clock_gettime, CLOCK_PROCESS_CPUTIME_ID, &cpu[1]) == 0);
	must(a.ru_utime.tv_usec < 1000000 && b.ru_utime.tv_usec < 1000000);
	must(cpu[0].tv_nsec < 1000000000 && cpu[1].tv_nsec < 1000000000);
	must(getrusage(RUSAGE_CHILDREN, &b) == 0 && getrusage(RUSAGE_THREAD, &b) == 0);
	child();
	fill();
	must(getrusage(RUSAGE_SELF, &a) == 0);
	say("has had that much %d", a.ru_maxrss >= LEAST_KB);
	must(times(&tms) != (clock_t)-1 && sysinfo(&si) == 0);
	say("up %d, memory %d, processes %d", si.uptime > 0, si.totalram > 1 << 20, si.procs > 0);
	say_result("of nobody", getrusage(77, &b));
}

int main(void)
{
	return promise_run(round_);
}

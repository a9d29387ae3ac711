/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: A call changes only x0, wherever it is made and however long it waits. Only the timeout of epoll_pwait()
 * may shrink. The kernel hides x7 and the first
 * argument from a tracer.
 * Proves: getppid nanosleep ppoll epoll_pwait futex
 */
#include <errno.h>
#include <linux/futex.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "../promise.h"

#define REGISTERS 18
#define EACH(instruction) \
	".irp n, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17\n" instruction "\n.endr\n"

static long call(long nr, uintptr_t a0, uintptr_t a1, uintptr_t a2, uintptr_t a3)
{
	uint64_t before[REGISTERS] = {a0, a1, a2, a3}, after[REGISTERS];

	for (unsigned k = 6; k < REGISTERS; k++)
		before[k] = k * 0x0123456789abcdefULL;
	before[8] = (uint64_t)nr;
	__asm__ volatile(EACH("ldr x\\n, [%0, 8 * \\n]") "svc 0\n" EACH("str x\\n, [%1, 8 * \\n]")
			 :
			 : "r"(before), "r"(after)
			 : "x0", "x1", "x2", "x3", "x4", "x5", "x6", "x7", "x8", "x9", "x10", "x11", "x12", "x13",
			   "x14", "x15", "x16", "x17", "memory");
	if (after[8] == SYS_restart_syscall) /* as after any stop: arch/arm64/kernel/signal.c */
		after[8] = before[8];
	if (nr == SYS_epoll_pwait && after[3] < before[3]) /* the remaining time: docs/differences.md */
		after[3] = before[3];
	must(memcmp(before + 1, after + 1, sizeof(before) - sizeof(*before)) == 0);
	return (long)after[0];
}

static void round_(void)
{
	const struct timespec moment = {0, 10000000};
	int epoll = epoll_create1(0), word = 0;
	struct epoll_event event;

	must(epoll >= 0);
	for (int i = 0; i < 3; i++) {
		struct timespec left = moment;

		must(call(SYS_getppid, 1, 2, 3, 4) == getppid());
		must(call(SYS_nanosleep, (uintptr_t)&moment, 0, 0, 0) == 0);
		must(call(SYS_ppoll, 0, 0, (uintptr_t)&left, 0) == 0);
		must(call(SYS_epoll_pwait, (uintptr_t)epoll, (uintptr_t)&event, 1, 10) == 0);
		must(call(SYS_futex, (uintptr_t)&word, FUTEX_WAIT_PRIVATE, 0, (uintptr_t)&moment) == -ETIMEDOUT);
	}
	must(close(epoll) == 0);
	say("kept");
}

int main(void)
{
	return promise_run(round_);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * For tests/cluster/security/wall.py: a thread for each call number, which makes its call when the test says so, by
 * writing to this memory. Round 1 only touches all that round 2 needs, which is made while nobody serves page faults.
 *
 *   every-call 64|x32|i386 zeros|ones|real
 */
#include <linux/futex.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define CALLS 560 /* beyond the highest number, and the x32 calls from 512 on */
#define X32 0x40000000

static struct {
	volatile int64_t round, begun[CALLS], ended[CALLS], result[CALLS];
	int released;
} shown;
static long args[6], offset;
static int is_i386;

static long call(int old, long nr, long a, long b, long c, long d, long e, long f)
{
	register long r10 __asm__("r10") = d, r8 __asm__("r8") = e, r9 __asm__("r9") = f;

	if (old)
		__asm__ volatile("int $0x80" : "+a"(nr) : "b"(a), "c"(b), "d"(c) : "memory");
	else
		__asm__ volatile("syscall"
				 : "+a"(nr)
				 : "D"(a), "S"(b), "d"(c), "r"(r10), "r"(r8), "r"(r9)
				 : "rcx", "r11", "memory");
	return nr;
}

static void *make(void *arg)
{
	long nr = (long)arg;

	for (int round = 1; round <= 2; round++) {
		while (__atomic_load_n(&shown.released, __ATOMIC_ACQUIRE) < round)
			call(0, SYS_futex, (long)&shown.released, FUTEX_WAIT_PRIVATE, round - 1, 0, 0, 0);
		shown.begun[nr] = round;
		shown.result[nr] = round == 1 ? 0
					      : call(is_i386, nr + offset, args[0], args[1], args[2], args[3], args[4],
						     args[5]);
		shown.ended[nr] = round;
	}
	for (;;)
		call(0, SYS_futex, (long)&shown.released, FUTEX_WAIT_PRIVATE, 2, 0, 0, 0);
	return nullptr;
}

int main(int argc, char **argv)
{
	static char path[64] = "/etc/passwd";
	static int never;
	pthread_attr_t small;
	pthread_t thread;

	if (argc != 3)
		return 2;
	is_i386 = !strcmp(argv[1], "i386");
	offset = strcmp(argv[1], "x32") ? 0 : X32;
	for (int i = 0; i < 6; i++)
		args[i] = !strcmp(argv[2], "ones") ? -1 : strcmp(argv[2], "real") ? 0 : i < 2 ? (long)path : 1;
	pthread_attr_init(&small);
	pthread_attr_setstacksize(&small, 64 << 10);
	for (long nr = 0; nr < CALLS; nr++)
		if (pthread_create(&thread, &small, make, (void *)nr))
			return 1;
	printf("%lu %d\n", (unsigned long)&shown, CALLS);
	fflush(stdout);
	for (;;) {
		call(0, SYS_futex, (long)&never, FUTEX_WAIT_PRIVATE, 0, (long)&(struct timespec){0, 5000000}, 0, 0);
		if (shown.released == shown.round)
			continue;
		__atomic_store_n(&shown.released, (int)shown.round, __ATOMIC_RELEASE);
		call(0, SYS_futex, (long)&shown.released, FUTEX_WAKE_PRIVATE, CALLS, 0, 0, 0);
	}
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * To be preloaded into one program: its CLOCK_REALTIME is wrong by as many ns as the file GODWIT_LIE says, at each
 * moment; or the clocks whose numbers are the digits of GODWIT_LIE_CLOCK, as CLOCK_BOOTTIME when a machine has slept.
 * No namespace has the one, or changes the others, and a test must not set the machine's. Must not: change any other
 * clock.
 */
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static int64_t read_lie(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	int64_t by = 0;

	if (fd < 0 || read(fd, &by, sizeof(by)) != sizeof(by))
		by = 0;
	if (fd >= 0)
		(void)close(fd);
	return by;
}

int clock_gettime(clockid_t id, struct timespec *ts)
{
	const char *path = getenv("GODWIT_LIE"), *which = getenv("GODWIT_LIE_CLOCK");
	int64_t by, ns;

	if (!path || id < 0 || id > 9 || !strchr(which ? which : "0", '0' + id))
		return (int)syscall(SYS_clock_gettime, id, ts);
	do { /* the lie may change while the program is stopped here */
		by = read_lie(path);
		if (syscall(SYS_clock_gettime, id, ts) < 0)
			return -1;
	} while (by != read_lie(path));
	ns = (int64_t)ts->tv_sec * 1000000000 + ts->tv_nsec + by;
	ts->tv_sec = ns / 1000000000;
	ts->tv_nsec = ns % 1000000000;
	return 0;
}

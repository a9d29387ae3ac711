/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See cpu_numbers.h.
 * Promise: an answer also without sysfs, and with the 8192 CPUs that Linux allows. Must not: keep one.
 */
#include "cpu_numbers.h"

#include <ctype.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

#include "file.h"

#define CPUS_MAX 8192
#define AT_RSEQ_FEATURE_SIZE_ 27
#define RSEQ_CID_END 28 /* bytes of struct rseq, linux/rseq.h */

uint16_t cpu_numbers_possible(void)
{
	char list[256];
	ssize_t n = file_read_small("/sys/devices/system/cpu/possible", list, sizeof(list));

	while (n > 0 && !isdigit((unsigned char)list[n - 1]))
		n--;
	if (n <= 0)
		return (uint16_t)sysconf(_SC_NPROCESSORS_CONF);
	while (n > 0 && isdigit((unsigned char)list[n - 1]))
		n--;
	return (uint16_t)(strtoul(list + n, nullptr, 10) + 1);
}

uint16_t cpu_numbers_allowed(void)
{
	cpu_set_t set[CPUS_MAX / CPU_SETSIZE];
	uint16_t end = CPUS_MAX;

	if (sched_getaffinity(0, sizeof(set), set) < 0)
		return cpu_numbers_possible();
	while (end && !CPU_ISSET_S(end - 1U, sizeof(set), set))
		end--;
	return end;
}

void cpu_numbers_leave(void)
{
	cpu_set_t allowed[CPUS_MAX / CPU_SETSIZE], set[CPUS_MAX / CPU_SETSIZE];
	int here = sched_getcpu();

	if (here < 0 || sched_getaffinity(0, sizeof(allowed), allowed) < 0)
		return;
	memcpy(set, allowed, sizeof(set));
	CPU_CLR_S((size_t)here, sizeof(set), set);
	if (sched_setaffinity(0, sizeof(set), set) < 0)
		return;
	/* The kernel remembers what we ask for (Linux 6.2). If only our cpuset has limited us, that may still grow. */
	memset(set, 0xff, sizeof(set));
	if (sched_setaffinity(0, sizeof(set), set) < 0 || sched_getaffinity(0, sizeof(set), set) < 0 ||
	    !CPU_EQUAL_S(sizeof(set), set, allowed))
		(void)sched_setaffinity(0, sizeof(allowed), allowed);
}

bool cpu_numbers_have_cid(void)
{
	return getauxval(AT_RSEQ_FEATURE_SIZE_) >= RSEQ_CID_END;
}

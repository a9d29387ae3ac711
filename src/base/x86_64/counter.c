/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See counter.h. The leaf of CPUID: AMD APM volume 3, Intel SDM volume 2. */
#include "../counter.h"

#include <cpuid.h>
#include <stdint.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
#include <x86intrin.h>

#include "../file.h"

#define CLOCKSOURCES "/sys/devices/system/clocksource/clocksource0/available_clocksource"
#define POWER_LEAF 0x80000007U
#define INVARIANT_COUNTER (1U << 8)

/* Do programs compute the time from the counter here? The kernel lets them only where all processors agree on it, also
 * by a clock source with another name, as kvm-clock; then it takes a fraction of the call. */
static bool vdso_counts(void)
{
	uint64_t by_vdso = UINT64_MAX, by_call = UINT64_MAX;
	struct timespec t;

	for (int i = 0; i < 16; i++) { /* the quickest of each was not interrupted */
		uint64_t before = __rdtsc(), between, after;

		(void)clock_gettime(CLOCK_MONOTONIC, &t);
		between = __rdtsc();
		(void)syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &t);
		after = __rdtsc();
		by_vdso = between - before < by_vdso ? between - before : by_vdso;
		by_call = after - between < by_call ? after - between : by_call;
	}
	return by_vdso < by_call / 2;
}

const char *cpu_counter_bad(void)
{
	unsigned a, b, c, d;
	char names[200];
	const char *tsc;

	if (file_read_small(CLOCKSOURCES, names, sizeof(names)) <= 0)
		return "the kernel does not say what clocks it has";
	/* It takes this one off the list when it finds that it cannot be relied upon. In a virtual machine another one
	 * may be preferred although this is good. */
	tsc = strstr(names, "tsc");
	if ((!tsc || (tsc != names && tsc[-1] != ' ') || (tsc[3] != ' ' && tsc[3] != '\n')) && !vdso_counts())
		return "the kernel does not trust the processor's counter";
	if (!__get_cpuid(POWER_LEAF, &a, &b, &c, &d) || !(d & INVARIANT_COUNTER))
		return "the processor's counter changes its speed";
	return nullptr;
}

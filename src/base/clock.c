/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Clocks of this machine; see clock.h. */
#include "clock.h"

#include <limits.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

static uint64_t read_ns(clockid_t id)
{
	struct timespec ts;

	(void)clock_gettime(id, &ts);
	return (uint64_t)ts.tv_sec * NSEC_PER_SEC + (uint64_t)ts.tv_nsec;
}

uint64_t clock_mono_ns(void)
{
	return read_ns(CLOCK_MONOTONIC);
}

uint64_t clock_real_ns(void)
{
	return read_ns(CLOCK_REALTIME);
}

uint64_t clock_boot_ns(void)
{
	return read_ns(CLOCK_BOOTTIME);
}

/* In this order a delay between the readings makes it smaller, so it never looks like a sleep. */
uint64_t clock_slept_ns(void)
{
	uint64_t boot = clock_boot_ns(), mono = clock_mono_ns();

	return boot > mono ? boot - mono : 0;
}

uint64_t clock_cpu_ns(void)
{
	return read_ns(CLOCK_THREAD_CPUTIME_ID);
}

int clock_ms_until(uint64_t deadline_ns)
{
	uint64_t now = clock_mono_ns(), ms;

	if (deadline_ns <= now)
		return 0;
	ms = (deadline_ns - now + NSEC_PER_MSEC - 1) / NSEC_PER_MSEC;
	return ms > INT_MAX ? INT_MAX : (int)ms;
}

const char *clock_words(char buf[static CLOCK_WORDS_MAX], uint64_t ns)
{
	static const struct {
		const char *name;
		unsigned seconds;
	} units[] = {{"day", 86400}, {"hour", 3600}, {"minute", 60}, {"second", 1}};
	uint64_t seconds = ns / NSEC_PER_SEC;
	size_t i = 0;

	while (units[i].seconds > 1 && (!seconds || seconds % units[i].seconds))
		i++;
	seconds /= units[i].seconds;
	(void)snprintf(buf, CLOCK_WORDS_MAX, "%llu %s%s", (unsigned long long)seconds, units[i].name,
		       seconds == 1 ? "" : "s");
	return buf;
}

uint64_t clock_tick_ns(void)
{
	return NSEC_PER_SEC / (uint64_t)sysconf(_SC_CLK_TCK);
}

uint64_t clock_ticks(uint64_t ns)
{
	uint64_t tick = clock_tick_ns();

	return (ns + tick / 2) / tick;
}

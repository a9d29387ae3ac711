/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Measures how fast one CPU of this node is, in the planner's unit: 10000 is the standard machine.
 * Promise: the best run that this machine has ever made counts, and is rounded so that nodes of one model agree. Must
 * not: take longer than a tenth of a second at first, or a few ms later.
 *
 * A run can only seem too slow: a busy neighbour shares the core, the clock rate is low, or the core is a small one. So
 * the daemon measures again, ever more rarely. It uses the wall clock, since a virtual machine may take stolen time off
 * the CPU time of the wrong run. Runs are short enough for most to end before another program gets the CPU.
 *
 * The work is what ordinary programs do most: dependent integer arithmetic, branches that are predicted well and badly,
 * and loads that hit the first level of the cache.
 */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include "base/clock.h"
#include "base/file.h"
#include "node.h"
#include "speed.h"

#define PAUSE_MOST_S 3600
#define ITERATIONS 100000U /* A run takes about 0.4 ms. */
/* The standard machine, a server of 2023, does so many iterations in a second. */
#define STANDARD_PER_SECOND 256000000ULL
#define ROUND_TO 250
#define SPEED_LEAST 250
#define SPEED_GREATEST 1000000
#define TABLE 1024 /* The table has 8 KiB. */

/* The result depends on every step, so that no compiler leaves one out. */
static uint64_t run_workload(uint64_t *table, uint64_t x, uint32_t iterations)
{
	uint64_t sum = 0;
	uint32_t i;

	for (i = 0; i < iterations; i++) {
		x ^= x << 13;
		x ^= x >> 7;
		x ^= x << 17;
		sum += table[x % TABLE];
		if (x & 64)
			table[sum % TABLE] += x;
		else
			sum = sum * 31 + i;
	}
	return sum;
}

uint32_t speed_of(uint64_t iterations, uint64_t ns)
{
	unsigned __int128 v = (unsigned __int128)iterations * NSEC_PER_SEC * POLICY_SPEED_STANDARD /
			      STANDARD_PER_SECOND;

	v = (v / MAX(ns, 1) + ROUND_TO / 2) / ROUND_TO * ROUND_TO;
	return (uint32_t)MIN(MAX(v, SPEED_LEAST), SPEED_GREATEST);
}

uint32_t speed_measure(unsigned runs)
{
	uint64_t table[TABLE], best = UINT64_MAX, begin, took;
	volatile uint64_t sink = 0;
	unsigned i;

	for (i = 0; i < TABLE; i++)
		table[i] = i * 2654435761U;
	for (i = 0; i < runs; i++) {
		begin = clock_mono_ns();
		/* A new seed gives branches that no processor has learnt. */
		sink += run_workload(table, begin | 1, ITERATIONS);
		took = clock_mono_ns() - begin;
		if (took < best)
			best = took;
	}
	(void)sink; /* Writing the sum keeps the compiler from dropping the work. */
	return speed_of(ITERATIONS, best);
}

bool speed_is_due(uint64_t before_ns, uint64_t now_ns)
{
	uint64_t before = before_ns / NSEC_PER_SEC, now = now_ns / NSEC_PER_SEC, next = 1;

	while (next <= before)
		next *= 2;
	return now >= MIN(next, (before / PAUSE_MOST_S + 1) * PAUSE_MOST_S);
}

void speed_cpu_model(char *buf, size_t cap)
{
	static const char key[] = "model name";
	char text[4096], *line;

	buf[0] = '\0';
	if (file_read_small("/proc/cpuinfo", text, sizeof(text)) < 0)
		return;
	line = strstr(text, key);
	if (line)
		line = strchr(line, ':');
	if (!line)
		return;
	line += 1 + strspn(line + 1, " \t");
	line[strcspn(line, "\n")] = '\0';
	(void)snprintf(buf, cap, "%s", line);
}

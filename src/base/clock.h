/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The clocks of this machine, in nanoseconds, and deadlines on the monotonic one.
 * Promise: monotonic values never go back. Must not: be used by src/policy, into which time comes.
 */
#ifndef GODWIT_BASE_CLOCK_H
#define GODWIT_BASE_CLOCK_H

#include <stdint.h>

#define NSEC_PER_SEC 1000000000ULL
#define NSEC_PER_MSEC 1000000ULL
#define NSEC_PER_USEC 1000ULL

uint64_t clock_mono_ns(void); /* CLOCK_MONOTONIC */
uint64_t clock_real_ns(void); /* CLOCK_REALTIME */
uint64_t clock_boot_ns(void); /* CLOCK_BOOTTIME */
uint64_t clock_slept_ns(void); /* how long the machine has been suspended since its start, within a moment */
uint64_t clock_cpu_ns(void); /* CLOCK_THREAD_CPUTIME_ID */

/* Milliseconds from now to the deadline (CLOCK_MONOTONIC ns), rounded up, 0 when past; fits poll(). */
int clock_ms_until(uint64_t deadline_ns);

#define CLOCK_WORDS_MAX 32
/* "5 minutes"; gives buf. */
const char *clock_words(char buf[static CLOCK_WORDS_MAX], uint64_t ns);

uint64_t clock_tick_ns(void); /* how long a clock tick of times(2) and proc(5) is */

/* Clock ticks that are nearest to ns: what several machines have counted is added up, and parts
 * that were all rounded down would make a sum that is several ticks too small. */
uint64_t clock_ticks(uint64_t ns);

#endif

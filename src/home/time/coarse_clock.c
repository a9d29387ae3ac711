/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * CLOCK_MONOTONIC_COARSE is the monotonic clock as of the kernel's last tick. jemalloc, .NET and JavaScriptCore read it
 * all the time. Once a guest has asked for it, its host computes it: the monotonic clock less two ticks, but no less
 * than what home had at its last reply (COARSE_CLOCK).
 * Promise: it does not go back, also across moves. Must not: cost a guest anything that never reads it.
 *
 * The kernel advances it by whole ticks, at each tick. So it lags by less than two, unless a tick is late:
 * timekeeping_advance() in kernel/time/timekeeping.c.
 */
#include "coarse_clock.h"

#include <poll.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>

#include "base/clock.h"

#define LAG_TICKS 2
#define STALL_NS NSEC_PER_SEC

struct coarse {
	uint64_t told_ns; /* 0: neither the guest nor its maker has read the clock */
};

struct coarse *coarse_clock_new(void)
{
	return calloc(1, sizeof(struct coarse));
}

static uint64_t ask_clock(int (*ask)(clockid_t, struct timespec *))
{
	struct timespec ts = {0};

	(void)ask(CLOCK_MONOTONIC_COARSE, &ts);
	return (uint64_t)ts.tv_sec * NSEC_PER_SEC + (uint64_t)ts.tv_nsec;
}

int coarse_clock_tell(struct shepherd *s, const struct wire_call *call)
{
	bool asks = call_is(call) == SYSC_IS_CLOCK && (clockid_t)call->args[0] == CLOCK_MONOTONIC_COARSE;
	struct wire_coarse_clock m;

	if (!asks && !s->coarse->told_ns)
		return 0;
	m.ns = ask_clock(clock_gettime);
	if (m.ns == s->coarse->told_ns && !asks) /* who asks may be on another host by now */
		return 0;
	s->coarse->told_ns = m.ns;
	m.lag_ns = LAG_TICKS * ask_clock(clock_getres);
	return wire_coarse_clock_encode(&m, link_out(s->link));
}

/* A tick comes late if its processor is a virtual one that has to wait. */
void coarse_clock_catch_up(const struct shepherd *s)
{
	uint64_t now = clock_mono_ns(), lag = LAG_TICKS * ask_clock(clock_getres);

	while (s->coarse->told_ns && ask_clock(clock_gettime) + lag < now && clock_mono_ns() < now + STALL_NS)
		(void)poll(nullptr, 0, 1);
}

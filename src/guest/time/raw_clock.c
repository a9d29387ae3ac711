/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * CLOCK_MONOTONIC_RAW counts at the rate of home's oscillator, which nobody corrects. For a short while after home has
 * read it, the host's own raw clock stands in for it, slowed down by more than two oscillators differ.
 * Promise: it is never ahead of home's, and never goes back. Must not: answer after any message from home, which may
 * carry a later reading of another process.
 */
#include "raw_clock.h"
#include "clock.h"
#include "guest/core/memory.h"
#include "guest/core/threads.h"

#include <errno.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <time.h>

#include "base/clock.h"

#define SLOWER 1024
#define HOLDS_NS (100 * NSEC_PER_MSEC) /* so it lags by 0.1 ms more at most */

static struct {
	pid_t pid; /* whose readings these are; a child's agent inherits them */
	uint64_t news; /* a->news, as long as only the answer to a reading has come */
	uint64_t home_ns, here_ns; /* home's last reading, and ours when it came; 0: there is none to go on from */
	uint64_t given_ns;
} raw;

static bool reads_raw(const struct agent *a, unsigned nr, const uint64_t args[6])
{
	return !a->maker && nr == SYS_clock_gettime && (clockid_t)args[0] == CLOCK_MONOTONIC_RAW;
}

static int give_reading(struct agent *a, uint64_t at, uint64_t ns)
{
	uint64_t pair[2];

	raw.given_ns = MAX(raw.given_ns, ns);
	pair[0] = raw.given_ns / NSEC_PER_SEC;
	pair[1] = raw.given_ns % NSEC_PER_SEC;
	return agent_mem_write(a, at, pair, sizeof(pair));
}

bool raw_clock_repeat(struct guest_thread *g, unsigned nr, const uint64_t args[6])
{
	struct agent *a = g->a;
	uint64_t passed;

	if (!reads_raw(a, nr, args))
		return false;
	passed = clock_raw_ns() - raw.here_ns;
	if (raw.pid == a->home_pid && raw.here_ns && raw.news == a->news && passed < HOLDS_NS) {
		agent_clock_note_read(a);
		return give_reading(a, args[1], raw.home_ns + passed - passed / SLOWER) == 0;
	}
	raw.pid = a->home_pid;
	raw.news = a->news;
	raw.here_ns = 0;
	return false;
}

int raw_clock_replied(struct guest_thread *g)
{
	struct agent *a = g->a;
	uint64_t pair[2], ns;

	if (!reads_raw(a, g->call.nr, g->call.args))
		return 0;
	if (agent_mem_read(a, g->call.args[1], pair, sizeof(pair)) < 0)
		return -EFAULT;
	ns = pair[0] * NSEC_PER_SEC + pair[1];
	/* Nothing else has come since this call, the last one, was sent. */
	if (g->call.seq == a->seq && raw.news + 1 == a->news) {
		raw.home_ns = ns;
		raw.here_ns = clock_raw_ns();
		raw.news = a->news;
	}
	return give_reading(a, g->call.args[1], ns);
}

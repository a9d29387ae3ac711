/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See awake.h. A timer that is always due has the loop look at its descriptors without waiting, and each turn offers
 * the processor to others. One that takes it for a whole time slice delays the next request, as only a sleeper may
 * interrupt it: on a busy machine the loop therefore sleeps.
 */
#include "awake.h"

#include <sched.h>
#include <sys/resource.h>
#include "../base/clock.h"

#define SOON_NS (500 * NSEC_PER_USEC)
#define TAKEN_NS NSEC_PER_MSEC /* longer than a program needs between two calls */
#define SLEEP_FACTOR 50 /* so many times as long as others have had the processor */
#define CREDIT_NS (500 * NSEC_PER_MSEC) /* of that sleep is forgiven: every machine has work at times */
#define SLEEP_MOST_NS (2 * NSEC_PER_SEC)

static long switches(void)
{
	struct rusage u;

	return getrusage(RUSAGE_THREAD, &u) < 0 ? 0 : u.ru_nivcsw;
}

static void turn(void *arg)
{
	struct awake *a = arg;
	uint64_t before = clock_mono_ns(), now, sleep_ns;
	long n = switches();

	(void)sched_yield();
	now = clock_mono_ns();
	if (now - before > TAKEN_NS && switches() != n) { /* else a hypervisor has taken it */
		sleep_ns = SLEEP_FACTOR * (now - before);
		a->owed_ns = (a->owed_ns > now ? a->owed_ns : now) +
			     (sleep_ns < SLEEP_MOST_NS ? sleep_ns : SLEEP_MOST_NS);
	}
	a->turn = now < a->until_ns && a->owed_ns < now + CREDIT_NS ? loop_add_timer(a->loop, 0, turn, a) : NULL;
}

void awake_stay(struct awake *a)
{
	uint64_t now = clock_mono_ns();

	if (!a->turn && now < a->until_ns + SOON_NS && a->owed_ns < now + CREDIT_NS)
		a->turn = loop_add_timer(a->loop, 0, turn, a);
	a->until_ns = now + SOON_NS;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The host answers some calls from what was true at home a moment ago. It is as if the guest had made them then, and
 * had lost its processor afterwards. Only news from home or a clock could tell it otherwise.
 * Promise: what is older than a trip goes only to a guest that has read no clock since. Must not: know what was said,
 * or what the guest has done meanwhile that others could notice.
 */
#include "epoch.h"
#include "guest/time/clock.h"

/* Other threads may learn the time from waits that we do not hear of. */
static bool has_one_thread(const struct agent *a)
{
	return a->threads_n == 1;
}

struct moment epoch_begin(struct agent *a, bool reply)
{
	if (has_one_thread(a))
		agent_clock_watch(a);
	return (struct moment){.news = a->news + reply, .seq = a->seq, .ns = clock_mono_ns()};
}

bool epoch_is_last(const struct agent *a, const struct moment *m)
{
	return m->news == a->news && m->seq == a->seq;
}

bool epoch_is_recent(const struct agent *a, int64_t age_ns, int64_t seen_ns)
{
	return age_ns <= seen_ns || (age_ns <= MOMENT_UNSEEN_NS && has_one_thread(a) && a->clock->unread);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* For how long what home has said of a file or a name holds without a lease. */
#ifndef GODWIT_GUEST_MOMENT_H
#define GODWIT_GUEST_MOMENT_H

#include "guest/core/agent.h"

#include "base/clock.h"

#define MOMENT_NS (300 * NSEC_PER_USEC) /* a question would take as long */
/* The end also for a guest that asks again and again until something changes, or counts time without a clock. */
#define MOMENT_UNSEEN_NS (10 * (int64_t)NSEC_PER_MSEC)

/* When home said something, by the agent's own numbers. With `news` 0 it holds no more. */
struct moment {
	uint64_t news, seq, ns;
};

/* Home has just said it, while a thread waits for it in a call. reply: that comes next, and is no news. */
struct moment epoch_begin(struct agent *a, bool reply);
bool epoch_is_last(const struct agent *a, const struct moment *m); /* has neither side said anything since? */
/* May the guest have what is so old? A clock of its own may show it to be `seen_ns` old at most. */
bool epoch_is_recent(const struct agent *a, int64_t age_ns, int64_t seen_ns);

#endif

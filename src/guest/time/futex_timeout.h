/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Waits until a point in time that this host's kernel makes. */
#ifndef GODWIT_GUEST_FUTEX_TIMEOUT_H
#define GODWIT_GUEST_FUTEX_TIMEOUT_H

#include "guest/core/agent.h"

/* The guest's time namespace: its CLOCK_MONOTONIC is the host's and an offset, so that home's points in time are right
 * for the calls that this host's kernel makes. */
struct agent_waits {
	bool usable;
	int64_t ahead_ns; /* what the namespace's clock is ahead of the host's */
};

[[nodiscard]] int futex_timeout_prepare(struct agent *a); /* before the guest is made: children go there, we do not */
[[nodiscard]] int futex_timeout_leave(const struct agent *a); /* afterwards: further children stay with us */
/* Is the call a wait until a point in time that this host's kernel may make as it is? */
bool futex_timeout_native(struct guest_thread *g, unsigned nr, const uint64_t args[6]);
bool futex_timeout_sleeps(const struct guest_thread *g); /* in any wait for a futex, with a time or without */
int64_t futex_timeout_now(const struct agent *a); /* CLOCK_MONOTONIC of the guest's namespace */
void futex_timeout_look(struct agent *a); /* at each LINK_PING: is what was said still true? */

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Waits until a point in time that this kernel cannot take as it is. */
#ifndef GODWIT_GUEST_FUTEX_REALTIME_H
#define GODWIT_GUEST_FUTEX_REALTIME_H

#include "guest/core/agent.h"

clockid_t futex_realtime_clock(unsigned nr, const uint64_t args[6]); /* of a wait until a point in time; -1: is none */
/* Is it a wait by CLOCK_MONOTONIC that would probably time out, and take more than twice as long in the namespace? */
bool futex_realtime_pays(struct guest_thread *g, unsigned nr, const uint64_t args[6]);
/* Has this host's kernel make the wait, with a point in time of ours. 1: it does; 0: it is home's to do. */
[[nodiscard]] int futex_realtime_begin(struct guest_thread *g, const struct seccomp_notif *req);
[[nodiscard]] int
futex_realtime_stopped(struct guest_thread *g); /* to be called first, whenever a thread has stopped */
bool futex_realtime_astray(const struct guest_thread *g); /* does it wait by a clock that has been set since? */

#endif

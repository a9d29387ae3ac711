/* SPDX-License-Identifier: GPL-2.0-or-later */
/* CLOCK_MONOTONIC_RAW between two trips. */
#ifndef GODWIT_GUEST_RAW_CLOCK_H
#define GODWIT_GUEST_RAW_CLOCK_H

#include "guest/core/agent.h"

/* True: the call reads that clock, and has its result. False: it goes home. */
bool raw_clock_repeat(struct guest_thread *g, unsigned nr, const uint64_t args[6]);
int raw_clock_replied(struct guest_thread *g) _must_check_; /* home's result of its call is in its memory; -EFAULT */

#endif

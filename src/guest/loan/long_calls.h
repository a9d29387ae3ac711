/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads and writes that are too long for one message. */
#ifndef GODWIT_GUEST_LONG_CALLS_H
#define GODWIT_GUEST_LONG_CALLS_H

#include <linux/seccomp.h>

#include "guest/core/threads.h"

int64_t long_call_replied(struct guest_thread *g, int64_t ret); /* at each REPLY; returns the call's result */

[[nodiscard]] int long_refused(struct agent *a, const uint8_t *body, size_t n); /* LONG_REFUSED */
[[nodiscard]] int long_asked(struct agent *a, const uint8_t *body, size_t n); /* LONG_ASK */
[[nodiscard]] int long_part(struct agent *a, const uint8_t *body, size_t n); /* LONG_PART */
int long_call_written(const struct agent *a); /* the descriptor of the long write that is under way, or -1 */
/* 1: the call waits for a long one, as it would disturb that or leave a hole if the process ended. */
[[nodiscard]] int long_call_holds(struct guest_thread *g, const struct seccomp_notif *req);

#endif

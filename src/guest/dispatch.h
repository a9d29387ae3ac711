/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The pipeline of a call, from the filter's notification to home's reply. */
#ifndef GODWIT_GUEST_DISPATCH_H
#define GODWIT_GUEST_DISPATCH_H

#include "guest/core/threads.h"

/* Starts to take calls from the filter's listener. Returns 0 or -ENOMEM. */
[[nodiscard]] int dispatch_listen(struct agent *a);
/* Starts to take the calls that other agents of the family pass on. Returns 0 or -ENOMEM. */
[[nodiscard]] int dispatch_listen_to_family(struct agent *a);
/* Dispatches the calls again that are held for a loan, for its content or for their turn. */
void dispatch_waiting(struct agent *a);
/* Dispatches the calls again that task/fork_lock.c has deferred. */
void dispatch_deferred(struct agent *a);
/* Handles REPLY. */
[[nodiscard]] int agent_reply(struct agent *a, const uint8_t *body, size_t n);

#endif

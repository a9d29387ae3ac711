/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Errors that home would give again, as long as a descriptor stays what it is. */
#ifndef GODWIT_GUEST_REFUSALS_H
#define GODWIT_GUEST_REFUSALS_H

#include "guest/core/agent.h"

void refusals_note_call(struct agent *a, unsigned nr, const uint64_t args[6]); /* each, whoever answers it */
int refusals_call(struct guest_thread *g, const struct seccomp_notif *req) _must_check_; /* 1: it is answered */
void refusals_replied(struct guest_thread *g, int64_t ret); /* home has answered the call that the thread is in */

#endif

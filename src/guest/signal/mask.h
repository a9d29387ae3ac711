/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The signal mask of a thread, as far as it is known here. */
#ifndef GODWIT_GUEST_MASK_H
#define GODWIT_GUEST_MASK_H

#include "guest/core/agent.h"

/* 1: rt_sigprocmask(2) that changes nothing, or only lent signals, is answered; 0: it is home's. */
[[nodiscard]] int mask_call(struct guest_thread *g, const struct seccomp_notif *req);
/* Home has answered the call that the thread is in, and the guest has all of it but the result. */
void mask_replied(struct guest_thread *g, int64_t ret);
void mask_forget(struct guest_thread *g); /* a handler is to begin, which has its own */

#endif

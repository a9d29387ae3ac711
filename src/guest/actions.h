/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the guest has said to do at a signal, as far as home has confirmed it. */
#ifndef GODWIT_GUEST_ACTIONS_H
#define GODWIT_GUEST_ACTIONS_H

#include "agent.h"

/* A copy of `of`; of NULL: nothing is known. NULL: out of memory. Released by free(). */
struct actions *actions_new(const struct actions *of);
const struct sigframe_action *action_of(const struct agent *a, unsigned sig); /* as it was set last */
/* rt_sigaction(2). 1: is answered, or on its way to home; 0: another call. */
int action_call(struct guest_thread *g, const struct seccomp_notif *req) _must_check_;
/* The same for a young process, if it makes no difference to home yet. 1: is answered, and home will have to know. */
int action_change(struct guest_thread *g, const struct seccomp_notif *req) _must_check_;
/* Home's answer to it. */
void action_replied(struct guest_thread *g, int64_t ret, const struct buf *answer);
void action_forget(struct agent *a, uint64_t sig); /* home's kernel has changed it */
/* A process knows what the other has learned, if neither has changed it since one has made the other. */
void action_teach(struct agent *to, const struct agent *from, uint64_t sig);
void actions_forget(struct agent *a);

#endif

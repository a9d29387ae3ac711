/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Memory barriers in all threads of the guest: membarrier(2). */
#ifndef GODWIT_GUEST_BARRIERS_H
#define GODWIT_GUEST_BARRIERS_H

#include "guest/core/agent.h"

void barriers_register(void); /* in the task that will be the guest */
void barriers_begin(void); /* finds out whether this kernel can make one */
[[nodiscard]] int barriers_call(struct guest_thread *g,
				const struct seccomp_notif *req); /* any that the table forwards */
/* Answers the thread's call, to which home has said `ret`. */
[[nodiscard]] int barriers_replied(struct guest_thread *g, int64_t ret);

#endif

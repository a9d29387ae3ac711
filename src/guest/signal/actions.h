/* SPDX-License-Identifier: GPL-2.0-or-later */
/* rt_sigaction(2) on the host. Both functions return as described in answer/answer.h. */
#ifndef GODWIT_GUEST_ACTIONS_H
#define GODWIT_GUEST_ACTIONS_H

#include "guest/core/threads.h"

/* Answers the call from the known actions, or sends it home. */
[[nodiscard]] int action_call(struct guest_thread *g, const struct seccomp_notif *req);
/* Answers a young process's change of an action, if that makes no difference to home yet. Home must learn of the change
 * later, unless the signal's action cannot change. */
[[nodiscard]] int action_change(struct guest_thread *g, const struct seccomp_notif *req);

#endif

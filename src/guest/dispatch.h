/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Who serves a call of the guest. */
#ifndef GODWIT_GUEST_DISPATCH_H
#define GODWIT_GUEST_DISPATCH_H

#include "guest/core/agent.h"

void agent_on_notify(void *arg, int fd, uint32_t events);
void agent_take_call(struct agent *a, const struct seccomp_notif *req); /* of a thread of ours */
void agent_take_held(struct guest_thread *g); /* the same of the one that it holds */
void agent_take_waiting(struct agent *a); /* and of all that wait for content or for their turn */
int agent_replied(struct guest_thread *g, const struct wire_reply *m) _must_check_; /* to the call that it waits in */
int agent_reply(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* REPLY */

#endif

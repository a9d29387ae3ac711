/* SPDX-License-Identifier: GPL-2.0-or-later */
/* On which processor the agent works: the guest's for its calls, and another for a fast stream of data. */
#ifndef GODWIT_GUEST_AFFINITY_H
#define GODWIT_GUEST_AFFINITY_H

#include "agent.h"

void affinity_begin(struct agent *a); /* the loop has begun to watch the listener */
void affinity_note_speed(struct agent *a, uint64_t bytes, uint64_t ns); /* the guest has just read or written so fast */
void affinity_note_call(struct agent *a, pid_t thread);
int affinity_answer(const struct agent *a, struct seccomp_notif_resp *resp) _must_check_; /* -errno */

#endif

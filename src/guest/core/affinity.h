/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The agent runs on the guest's processor for its calls, and on another during a fast stream of data. */
#ifndef GODWIT_GUEST_AFFINITY_H
#define GODWIT_GUEST_AFFINITY_H

#include "agent.h"

/* Enables wake-ups in place, once the event loop watches the listener. */
void affinity_start(struct agent *a);
/* Notes that the guest has just read or written so many bytes in so much time. */
void affinity_note_speed(struct agent *a, uint64_t bytes, uint64_t ns);
void affinity_note_call(struct agent *a, pid_t thread);
/* Sends the response to the kernel. Returns 0 or -errno. */
[[nodiscard]] int affinity_answer(const struct agent *a, struct seccomp_notif_resp *resp);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How much memory the guest has and has had, without its windows. */
#ifndef GODWIT_GUEST_FOOTPRINT_H
#define GODWIT_GUEST_FOOTPRINT_H

#include "guest/core/agent.h"

uint64_t footprint_look(struct agent *a); /* returns the most that it has had here, in bytes */
void footprint_mend(const struct agent *a, char *status); /* the text of its /proc/PID/status, just read */
/* Returns the peak of a young child of fork() in bytes, or 0. Such a child has no windows. */
uint64_t footprint_of_young(pid_t pid);
void footprint_forget(void); /* in the agent of a child */

#endif

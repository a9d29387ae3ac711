/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sleeps that are shorter than a trip. */
#ifndef GODWIT_GUEST_SLEEPS_H
#define GODWIT_GUEST_SLEEPS_H

#include "guest/core/agent.h"

[[nodiscard]] int sleep_call(struct guest_thread *g,
			     const struct seccomp_notif *req); /* 1: it is answered; 0: not ours */
[[nodiscard]] int sleep_stopped(struct guest_thread *g); /* at each stop of the thread */

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sleeps that are shorter than a trip. */
#ifndef GODWIT_GUEST_SLEEPS_H
#define GODWIT_GUEST_SLEEPS_H

#include "guest/core/agent.h"

int sleep_call(struct guest_thread *g,
	       const struct seccomp_notif *req) _must_check_; /* 1: it is answered; 0: not ours */
int sleep_stopped(struct guest_thread *g) _must_check_; /* at each stop of the thread */

#endif

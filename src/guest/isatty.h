/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Standard descriptors of which home has said that they are no terminals. */
#ifndef GODWIT_GUEST_ISATTY_H
#define GODWIT_GUEST_ISATTY_H

#include "agent.h"

void isatty_note_call(struct agent *a, unsigned nr, const uint64_t args[6]); /* each, whoever answers it */
int isatty_call(struct guest_thread *g, const struct seccomp_notif *req) _must_check_; /* 1: it is answered */
void isatty_replied(struct guest_thread *g, int64_t ret); /* home has answered the call that the thread is in */

#endif

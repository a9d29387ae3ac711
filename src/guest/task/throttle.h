/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Slows down a guest that dirties pages faster than pre-copy sends them. */
#ifndef GODWIT_GUEST_THROTTLE_H
#define GODWIT_GUEST_THROTTLE_H

#include "guest/core/threads.h"

/* Starts to count the pages that the guest writes. */
void throttle_start(struct agent *a);
/* Credits the guest for pages that pre-copy has sent, and holds or releases it accordingly. */
void throttle_note_sent(struct agent *a, uint64_t pages);
/* Returns true if the stopped thread must not resume yet. agent_try_resume() is then called again later. */
bool throttle_holds(struct guest_thread *g);
/* Interrupts a thread whose call is about to be answered during a hold. A hold skips threads whose call is at home. */
void throttle_replied(struct guest_thread *g);

#endif

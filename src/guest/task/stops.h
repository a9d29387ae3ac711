/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Threads of the guest stop, and go on. */
#ifndef GODWIT_GUEST_STOPS_H
#define GODWIT_GUEST_STOPS_H

#include "guest/core/agent.h"

void agent_on_stop(struct agent *a); /* a thread of the guest changed state */
void agent_stands(struct guest_thread *g); /* what a thread does that stands and has nothing to begin */
/* For handlers: the thread stands or has ended, as its tracee says. It is looked at when they have returned. */
void agent_note_stop(struct guest_thread *g);
void agent_take_stops(struct agent *a); /* does that */
int agent_resume(struct agent *a) _must_check_; /* RESUME */
/* Asks each thread to stop, but for those that are about to end. */
void agent_interrupt_all(struct agent *a);
/* If the guest's filter has trapped a call, sets the stopped thread back to that instruction. 1, 0 or -errno. */
int agent_rewind_trapped(struct guest_thread *g) _must_check_;

#endif

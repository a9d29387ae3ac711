/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Threads of the guest stop, and go on. */
#ifndef GODWIT_GUEST_STOPS_H
#define GODWIT_GUEST_STOPS_H

#include "agent.h"

void agent_on_stop(struct agent *a); /* a thread of the guest changed state */
void agent_stands(struct guest_thread *g); /* what a thread does that stands and has nothing to begin */
void agent_thread_stopped(struct guest_thread *g); /* this one did, as its tracee says; g may be gone afterwards */
int agent_resume(struct agent *a) _must_check_; /* RESUME */

#endif

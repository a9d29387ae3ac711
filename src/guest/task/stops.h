/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The ptrace stops of the guest's threads. */
#ifndef GODWIT_GUEST_STOPS_H
#define GODWIT_GUEST_STOPS_H

#include "guest/core/agent.h"

/* Handles all threads that have changed their state. */
void agent_on_stop(struct agent *a);
/* Resumes a stopped thread that has no handler to start, unless something holds it or it has faulted. */
void agent_try_resume(struct guest_thread *g);
/* Handles one of the stops that agent_note_stop() has noted. */
void agent_take_stops(struct agent *a);
/* Handles SIGNAL. */
[[nodiscard]] int agent_take_signal(struct agent *a, const uint8_t *body, size_t n);
/* Resumes a guest whose freeze home has given up before the image was sent. */
[[nodiscard]] int agent_cancel_freeze(struct agent *a);
/* If the guest's filter has trapped a call, rewinds the stopped thread to that instruction. Returns 1, 0 or -errno. */
[[nodiscard]] int agent_rewind_trapped(struct guest_thread *g);

#endif

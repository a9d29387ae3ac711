/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls that go home. */
#ifndef GODWIT_GUEST_FORWARD_H
#define GODWIT_GUEST_FORWARD_H

#include "guest/core/threads.h"

/* Sends the call home as CALL, with the buffers in g->proc->segments. Returns 0 or -errno. */
[[nodiscard]] int agent_forward(struct guest_thread *g, const struct seccomp_notif *req);
/* Sends a read or write home that is too long for a CALL. Returns as described in answer/answer.h. */
[[nodiscard]] int agent_forward_long(struct guest_thread *g, const struct seccomp_notif *req);
/* Notes that the thread is about to send a request that home will answer. */
void agent_note_question(struct guest_thread *g);
/* Brings the process home, where it makes the call. Returns CALL_WAITS or -errno. */
[[nodiscard]] int agent_leave_to_home(struct guest_thread *g, const struct seccomp_notif *req, unsigned reason);
/* Returns true if home had started the call before a move. A call that the move only caught on its way is new, and
 * must not continue a wait that a handler has ended. */
bool agent_was_begun(const struct guest_thread *g, unsigned nr);

#endif

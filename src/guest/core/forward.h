/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls that go home. */
#ifndef GODWIT_GUEST_FORWARD_H
#define GODWIT_GUEST_FORWARD_H

#include "agent.h"

int agent_forward(struct guest_thread *g, const struct seccomp_notif *req) _must_check_; /* with a->segments */
/* The first half of that, for who sends another message than CALL: g->call is at home. */
int agent_note_forwarded(struct guest_thread *g, const struct seccomp_notif *req) _must_check_;
void agent_note_question(struct guest_thread *g); /* anything that home will answer is about to leave */
/* g: the thread that cannot go on here, NULL: none in particular. */
int agent_bring_home(struct agent *a, struct guest_thread *g, unsigned reason, unsigned nr,
		     const char *sentence) _must_check_;
/* The process goes home, and makes the call there. CALL_WAITS. */
int agent_leave_to_home(struct guest_thread *g, const struct seccomp_notif *req, unsigned reason) _must_check_;
/* Did home begin the call before a move? One that has only met the move on its way is new, and must not take up a wait
 * that a handler has ended. */
bool agent_was_begun(const struct guest_thread *g, unsigned nr);
/* A call by `int 0x80`: its number and its arguments are not those of our table. */
bool agent_is_compat(const struct seccomp_notif *req);
void agent_note_lease(struct agent *a); /* a file goes back, on which home has had one */
/* The stack pointer of a thread that waits in a call; 0: not known. */
uint64_t agent_stack_pointer(const struct guest_thread *g);

#endif

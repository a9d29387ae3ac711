/* SPDX-License-Identifier: GPL-2.0-or-later */
/* System calls of the guest. */
#ifndef GODWIT_GUEST_CALLS_H
#define GODWIT_GUEST_CALLS_H

#include "agent.h"

void agent_on_notify(void *arg, int fd, uint32_t events);
void agent_take_call(struct agent *a, const struct seccomp_notif *req); /* of a thread of ours */
void agent_take_held(struct guest_thread *g); /* the same of the one that it holds */
/* Out of the call that the notification is about, to a stop. */
int agent_take_out(struct guest_thread *g, uint64_t id) _must_check_;
/* The restart code of a wait that the kernel here was about to begin; 0: another call, which is simply made again. */
int64_t agent_code_of_wait(const struct seccomp_notif *req);
/* A call by `int 0x80`: its number and its arguments are not those of our table. */
bool agent_is_compat(const struct seccomp_notif *req);
void agent_note_lease(struct agent *a); /* a file goes back, on which home has had one */
int agent_replied(struct guest_thread *g, const struct wire_reply *m) _must_check_; /* to the call that it waits in */
int agent_reply(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* REPLY */
/* g: the thread that cannot go on here, NULL: none in particular. */
int agent_bring_home(struct agent *a, struct guest_thread *g, unsigned reason, unsigned nr,
		     const char *sentence) _must_check_;
int agent_answer(struct agent *a, uint64_t id, int64_t ret, uint32_t flags) _must_check_;
/* The thread has stopped: it gets the answer that an older kernel may have lost. -errno */
int agent_answer_again(struct guest_thread *g) _must_check_;
int agent_forward(struct guest_thread *g, const struct seccomp_notif *req) _must_check_;
/* The first half of that, for who sends another message than CALL: g->call is at home. */
int agent_note_forwarded(struct guest_thread *g, const struct seccomp_notif *req) _must_check_;
/* The stack pointer of a thread that waits in a call; 0: not known. */
uint64_t agent_stack_pointer(const struct guest_thread *g);
int agent_take_back(struct guest_thread *g, uint64_t id) _must_check_; /* the call is made again elsewhere */

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files that the guest reads and writes by the host's kernel. */
#ifndef GODWIT_GUEST_DIRECT_H
#define GODWIT_GUEST_DIRECT_H

#include "guest/core/threads.h"

/* Sees every call first. 1: it is answered, or held; 0: others are to deal with it, and home has what it needs. */
int direct_call(struct guest_thread *g, const struct seccomp_notif *req) _must_check_;
/* A process that home may have given up must not go on writing. Needs neither the link nor the loop. */
void direct_mind_term(struct agent *a);
bool direct_is_seen(const struct agent *a); /* may the guest learn or tell something by another way than the link? */
void direct_stopped(struct agent *a); /* a thread stands, and has left the stub */
/* A thread stands behind a call of the stub that has returned `done`. True: it is to make that call again. */
bool direct_take_back_short(struct agent *a, unsigned nr, const uint64_t args[6], uint64_t done);
void direct_memory_arrived(struct agent *a); /* post-copy is over */
int direct_go_on(struct agent *a) _must_check_; /* before the calls that were held are taken up */
int direct_give_back(struct agent *a) _must_check_; /* all; every thread stands */
/* Then, once their registers are saved: a file that the guest left behind open would stay busy for its process. */
int direct_close_stale(struct agent *a) _must_check_;
void direct_end(struct agent *a); /* the process has ended at home, which waits until nothing is written any more */
void direct_forget(struct agent *a); /* in the agent of a child, which has its own page of the clocks by now */

int direct_offered(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* DIRECT_OFFER */
int direct_content(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* DIRECT_CONTENT */
int direct_recalled(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* DIRECT_RECALL */

#endif

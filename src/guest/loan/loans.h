/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Loans: state of home that this host owns until it returns it. wire/loans.def has the kinds, and docs/loans.md their
 * theory. The rest of the agent knows only this header. It works with a host that returns each loan at once.
 */
#ifndef GODWIT_GUEST_LOAN_LOANS_H
#define GODWIT_GUEST_LOAN_LOANS_H

#include "guest/core/threads.h"

enum loans_event {
	LOANS_CALL, /* a thread has made a call, or used a semaphore */
	LOANS_SPEAK, /* home is about to hear something that is no call */
	LOANS_HEARD, /* a message has come, and is handled next */
	LOANS_PING, /* LINK_PONG is about to leave */
	LOANS_SIGNAL, /* one has come; or other news, such as the reply to an earlier call than the last */
	LOANS_FAULT, /* home is about to hear that an instruction has failed */
	LOANS_STOP, /* a thread stands, and has left the stubs */
	LOANS_FORK, /* this is the agent of a child, which has its own page of the clocks by now */
	LOANS_FREEZE, /* home wants the image */
	LOANS_MOVE, /* all threads stand for that */
	LOANS_SAVED, /* and their registers are saved */
};

struct loans *loans_new(void); /* nullptr: out of memory */
struct loans *loans_after_fork(struct loans *of_maker); /* the same for the agent of a child; closes its copies */

/* These two return as in answer/answer.h. The first sees each call; the second those that no CALL can carry. */
[[nodiscard]] int loans_serve(struct guest_thread *g, const struct seccomp_notif *req);
[[nodiscard]] int loans_accept_long(struct guest_thread *g, const struct seccomp_notif *req, bool *ret_accepted);
/* Sends LONG_CALL for a call that the previous function has accepted, once it is in CALL_AT_HOME. */
[[nodiscard]] int loans_send_long(struct guest_thread *g, const struct seccomp_notif *req);
/* This call is next for home, which then has all as the guest sees it. nullptr: a question that is no call. */
[[nodiscard]] int loans_before_trip(struct agent *a, const struct seccomp_notif *req);
int64_t loans_replied(struct guest_thread *g, const struct wire_reply *m); /* returns the call's result */
/* Home has answered an epoll_wait(), perhaps only for the descriptors that are not lent. As in answer/answer.h. */
[[nodiscard]] int loans_finish_wait(struct guest_thread *g, int64_t ret);
int64_t loans_interrupt(struct guest_thread *g); /* the call in CALL_AWAITS ends early. Its restart code, or 0 */
[[nodiscard]] int loans_event(struct agent *a, enum loans_event event);
[[nodiscard]] int loans_message(struct agent *a, const struct wire_header *h, const uint8_t *body);
[[nodiscard]] int loans_go_on(struct agent *a); /* a->loans_due, before the calls that were held are taken up */
void loans_end(struct agent *a); /* the process has ended at home, which waits until nothing is written any more */

/* The term: for how long loans outlast home's silence. */
void loans_note_home(struct agent *a, uint64_t home_mono_ns); /* it said then that it is there */
void loans_mind_term(struct agent *a); /* needs neither the link nor the loop */
void loans_log_term(struct agent *a); /* once, when it is over */

/* For signal/mask.c. */
uint64_t loans_signals(const struct agent *a); /* those that are lent, as in a mask */
/* The mask is known, and such a call is about to be answered. The guest may make the next ones by a window. */
void loans_show_signals(struct guest_thread *g, const struct seccomp_notif *req, bool changed);

/* Files that the guest or the agent uses by this host's kernel. */
bool loans_have_direct(const struct agent *a); /* or has had */
uint64_t loans_direct_bytes(struct agent *a); /* that the agent has read since this was asked last */
void loans_bar_direct(struct agent *a); /* they go back at the guest's next call, and no others are taken */
void loans_memory_arrived(struct agent *a); /* post-copy is over */
/* A thread stands behind a call of the stub that has returned `done`. True: it is to make that call again. */
bool loans_take_back_short(struct agent *a, unsigned nr, const uint64_t args[6], uint64_t done);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls of the guest, which its deputy makes. */
#ifndef GODWIT_HOME_CALLS_H
#define GODWIT_HOME_CALLS_H

#include "deputy.h"

/* The deputy enters the call, and its end is looked at, or comes later. */
int call_start(struct deputy *d) _must_check_;
/* 0: the deputy stands; 1: a signal was there before the call, which is to be made after it. */
int call_stand(struct deputy *d) _must_check_;
int call_conclude(struct deputy *d, int r) _must_check_; /* r: what became of its beginning */
int call_refuse(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* to be made again elsewhere */
int call_give_back(struct deputy *d) _must_check_; /* answers a call that was not begun */
/* Sends REPLY. After a posted call the deputy runs: who needs it for a call of ours has it stand by deputy_stop(). */
int call_finish(struct deputy *d, int64_t ret) _must_check_;
/* What the kernel has answered to the call that a signal came into. */
int call_note_result(struct deputy *d) _must_check_;
int call_answer(struct deputy *d, int64_t ret) _must_check_; /* a REPLY without memory */
int call_send_answer(struct shepherd *s) _must_check_; /* that is encoded; the next question may follow at once */
int call_reply(struct shepherd *s, const struct wire_call *call, int64_t ret, struct wire_bytes segments) _must_check_;
bool call_makes_thread(const struct wire_call *m); /* of one that clones */
void call_count(struct shepherd *s, const struct wire_call *m); /* as a trip */
int call_interrupted(struct deputy *d) _must_check_; /* the guest has the signal that the deputy stood before in it */
/* It was asked aside, and the call has left the kernel with a code: deputy_is_free(), then it is made again. */
int call_step_aside(struct deputy *d, int64_t ret) _must_check_;
int call_rerun(struct deputy *d) _must_check_; /* begins it anew, with what is left of its time */
int call_entered(struct deputy *d) _must_check_; /* the deputy stands at the entry of the call: on with it */
/* The call is given back to the guest once it is on its way home. 0. */
int call_take_home(struct deputy *d, unsigned reason);

static inline bool call_waits(const struct deputy *d)
{
	return d->call.phase == CALL_WAITS || d->call.phase == CALL_ASKS || d->call.phase == CALL_ASKS_MAPS;
}

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the guest has said to do at a signal, as far as home has confirmed it. */
#ifndef GODWIT_GUEST_ACTIONS_H
#define GODWIT_GUEST_ACTIONS_H

#include "guest/core/agent.h"

/* What every kernel keeps as it is given; newer ones clear unknown flags: kernel/signal.c, do_sigaction(). */
#define ACTION_FLAGS_KEPT                                                                                             \
	((uint64_t)(SA_NOCLDSTOP | SA_NOCLDWAIT | SA_SIGINFO | SA_ONSTACK | SA_RESTART | SA_NODEFER | SA_RESETHAND) | \
	 0x04000000U /* SA_RESTORER */)

/* A copy of `of`; of NULL: nothing is known. NULL: out of memory. Released by free(). */
struct actions *actions_new(const struct actions *of);
const struct sigframe_action *action_of(const struct agent *a, unsigned sig); /* as it was set last */
bool action_is_known(const struct agent *a, unsigned sig);
bool action_may_change(uint64_t sig);
bool action_discards(const struct agent *a, unsigned sig); /* to set it drops such a signal that waits */
/* Does this action make no difference to a deputy that blocks the signal? */
bool action_can_wait(const struct agent *a, unsigned sig, const struct sigframe_action *x);
bool action_may_reset(const struct agent *a, unsigned sig); /* does SIG_DFL make none? */
bool action_may_be_lent(const struct agent *a, unsigned sig); /* and does that not ignore the signal either? */
/* The process has this action from now on, if it can wait. */
bool action_note(struct agent *a, unsigned sig, const struct sigframe_action *action);
/* rt_sigaction(2). 1: is answered, or on its way to home; 0: another call. */
int action_call(struct guest_thread *g, const struct seccomp_notif *req) _must_check_;
/* The same for a young process, if it makes no difference to home yet. Home will have to know of one that is answered,
 * unless the signal's action cannot change. */
int action_change(struct guest_thread *g, const struct seccomp_notif *req) _must_check_;
/* Home's answer to it. */
void action_replied(struct guest_thread *g, int64_t ret, const struct buf *answer);
int actions_told(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* ACTIONS */
void action_forget(struct agent *a, uint64_t sig); /* home's kernel has changed it */
uint64_t action_last_change(const struct agent *a, unsigned sig); /* a child begins with its maker's number */
/* Home has told a child of the process what its action was. That holds for both, if `change` is the last of both. */
void action_learn(struct agent *a, uint64_t sig, uint64_t change, struct wire_bytes answer);
void actions_forget(struct agent *a);
/* A child's deputy may lack what another thread has changed between the call for its birth and the birth here. */
uint64_t actions_mark(void);
void actions_forget_since(struct agent *a, uint64_t mark);

#endif

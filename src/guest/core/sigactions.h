/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest's signal actions, as far as home has confirmed them. */
#ifndef GODWIT_GUEST_SIGACTIONS_H
#define GODWIT_GUEST_SIGACTIONS_H

#include "agent.h"

/* Every kernel keeps these flags as they are given. Newer kernels clear unknown flags: kernel/signal.c,
 * do_sigaction(). */
#define ACTION_FLAGS_KEPT                                                                                             \
	((uint64_t)(SA_NOCLDSTOP | SA_NOCLDWAIT | SA_SIGINFO | SA_ONSTACK | SA_RESTART | SA_NODEFER | SA_RESETHAND) | \
	 0x04000000U /* SA_RESTORER */)

/* Returns a copy of `of`, or an empty table if that is null. The caller frees it. Returns null if memory is short. */
struct actions *actions_new(const struct actions *of);
/* Returns the action that was set last. */
const struct sigframe_action *action_of(const struct guest_process *proc, unsigned sig);
bool action_is_known(const struct guest_process *proc, unsigned sig);
bool action_may_change(uint64_t sig);
/* Returns true if setting the signal's present action discards a pending signal. */
bool action_discards(const struct guest_process *proc, unsigned sig);
/* Returns true if this action makes no difference to a deputy that blocks the signal. */
bool action_can_wait(const struct guest_process *proc, unsigned sig, const struct sigframe_action *x);
/* Returns true if SIG_DFL makes no such difference. */
bool action_may_reset(const struct guest_process *proc, unsigned sig);
/* Returns true if, in addition, SIG_DFL does not ignore the signal. */
bool action_may_be_lent(const struct guest_process *proc, unsigned sig);
/* Records the action and returns true, if action_can_wait() allows it. */
bool action_note(struct guest_process *proc, unsigned sig, const struct sigframe_action *action);
/* Returns true if installing this action would have no effect at all. The present action must be known. */
bool action_is_unchanged(const struct guest_process *proc, unsigned sig, const struct sigframe_action *x);
/* Notes that the thread's rt_sigaction(2) goes home. If `sets` is true, the call installs the action `x`. */
void action_note_call(struct guest_thread *g, unsigned sig, const struct sigframe_action *x, bool sets);
/* Learns from home's reply to that call. */
void action_replied(struct guest_thread *g, int64_t ret, const struct buf *answer);
/* Handles ACTIONS. */
[[nodiscard]] int actions_told(struct agent *a, const uint8_t *body, size_t n);
/* Forgets an action that home's kernel has changed. */
void action_forget(struct guest_process *proc, uint64_t sig);
/* Returns the number of the action's last change. A child starts with its maker's number. */
uint64_t action_last_change(const struct guest_process *proc, unsigned sig);
/* Learns an action that home has reported to a child of the process. It holds for both if `change` is the last change
 * in both. */
void action_learn(struct guest_process *proc, uint64_t sig, uint64_t change, struct wire_bytes answer);
void actions_forget(struct guest_process *proc);
/* A child's deputy may lack the changes that another thread has made between the fork at home and the fork here. These
 * functions mark the first moment, and forget the later changes. */
uint64_t actions_mark(void);
void actions_forget_since(struct guest_process *proc, uint64_t mark);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Signals that run a handler. */
#ifndef GODWIT_HOME_SIGNALS_H
#define GODWIT_HOME_SIGNALS_H

#include "home/core/shepherd.h"

/* What the process has said to do at a signal, as far as we have asked. */
struct shepherd_action {
	bool known;
	struct sigframe_action action;
};

enum arrival {
	ARRIVAL_PASSED, /* the deputy runs on */
	ARRIVAL_GIVEN, /* the guest has it; the deputy stands */
	ARRIVAL_HELD, /* the process must come home for it */
};

/* Both return nullptr if memory is short, and their results are released by free(). `before_event` runs before each
 * SIGNAL and HALT. The loans need it, as the guest must not learn of an event while it still answers from older state.
 * They cannot be called directly: they stop deputies, and so lie above this layer. */
struct signals *signals_new(int (*before_event)(struct shepherd *s));
struct deputy_signals *signals_new_thread(void);
[[nodiscard]] int signals_before_event(struct shepherd *s); /* Calls that function. */

/* Handles the deputy's signal-delivery stop. Returns an enum arrival, or an error with a pending fate. */
[[nodiscard]] int signals_arrived(struct deputy *d);
/* The signal that the thread has taken and that is about to end the process, or to stop it. Else 0. */
int signals_default_under_way(const struct deputy *d);
/* A signal for the whole process is the first thread's, if that does not block it; but the kernel passes over a thread
 * that stands before its tracer, as the first one does whenever we have it do something (kernel/signal.c,
 * complete_signal()). d stands before one that has a handler. true: the first thread gets it, and d is to go on. */
bool signals_pass_on(struct deputy *d);
/* d stands before a signal: if it was passed on, its siginfo is that of the first sender again. */
void signals_name_sender(struct deputy *d);
bool signals_is_ours(const siginfo_t *info); /* sent by this shepherd, to pass one on */
bool signals_may_hand_over(const struct deputy *d); /* the guest runs, and is to go on doing so */
/* The deputy stands before a signal that has a handler, and facts tell its masks: 0 handed over, it stands with the
 * handler's mask; 1: home's to do. */
[[nodiscard]] int signals_hand_over(struct deputy *d);
/* For both, the deputy stands with all signals blocked. The second is for one that is held, and is to come anew. */
[[nodiscard]] int signals_queue_anew(struct deputy *d, const siginfo_t *info, bool without_handler);
[[nodiscard]] int signals_put_back(struct deputy *d);
/* The same, but home is on its way or wanted: notes how the handler begins there. 1: by a frame of ours.
 */
[[nodiscard]] int signals_hold(struct deputy *d);
/* The thread is whole at home, and masked: the handler of the held signal begins in *regs. 1: not by a frame of ours.
 */
[[nodiscard]] int signals_begin_at_home(struct deputy *d, struct regs *regs);
/* The deputy stands: takes the signals that wait for it, all that can be handed over. Then it stands again. */
[[nodiscard]] int signals_let_in(struct deputy *d);
/* Its call gets this answer. A call that signals keep from being made brings the process home. */
void signals_note_answer(struct deputy *d, int64_t ret);
bool signals_await_retry(const struct deputy *d); /* its next call should be the one that was refused */
bool signals_take_retry(struct deputy *d); /* its call has just come. Is it that one? */
bool signals_meet_call(const struct deputy *d); /* it sets the action of a signal that another thread is taking */
void signals_note_fault(struct deputy *d, const siginfo_t *info, bool refused); /* as signals_note_answer() */
/* Restores the mask for the deputy's CALL of rt_sigreturn(). The caller then finishes that call with result 0. */
[[nodiscard]] int signals_return(struct deputy *d);
[[nodiscard]] int signals_failed(struct shepherd *s, const uint8_t *body, size_t n); /* SIGNAL_FAILED */
[[nodiscard]] int signals_set_action(struct deputy *d, int sig, struct sigframe_action action); /* it stands, masked */
/* It stands. Sets the action again that the signal has: the kernel then drops those that wait, if it is ignored. */
[[nodiscard]] int signals_repeat_action(struct deputy *d, int sig);
void signals_forget_stack(struct deputy *d); /* it calls sigaltstack(2) */
void signals_forget_action(struct shepherd *s, uint64_t sig);
void signals_forget_actions(struct shepherd *s);
/* Of a signal on its way from another thread to the first one. si_signo is 0 when there is none. */
siginfo_t *signals_passed_on(struct shepherd *s, int sig);
void signals_do_not_count(struct deputy *d); /* the handler that runs now is no part of a flood of signals */

#endif

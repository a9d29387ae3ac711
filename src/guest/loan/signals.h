/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Signals that home has lent, so that the guest changes their mask and actions here. */
#ifndef GODWIT_GUEST_SIGNAL_LOAN_H
#define GODWIT_GUEST_SIGNAL_LOAN_H

#include "guest/core/agent.h"

int signal_loan_begin(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* SIGNALS_LENT */
/* Before action_call() and mask_call() look at the call. 1: it is answered, or is made again. */
int signal_loan_call(struct guest_thread *g, const struct seccomp_notif *req) _must_check_;
/* The mask is known, and such a call is about to be answered. The guest may make the next ones by a window. */
void signal_loan_show(struct guest_thread *g, const struct seccomp_notif *req);
/* Closes that window. What has changed goes home with what is sent next. */
int signal_loan_end(struct agent *a) _must_check_;
int signal_loan_end_now(struct agent *a) _must_check_; /* if there is one; sends at once */

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the deputy has to do for signals whose mask and action the guest changes on its host. */
#ifndef GODWIT_HOME_LOAN_SIGNALS_H
#define GODWIT_HOME_LOAN_SIGNALS_H

#include "home/core/shepherd.h"

void signal_loan_plan(struct deputy *d); /* its call is about to be posted: fills d->call.loan */
void signal_loan_blocked(struct deputy *d); /* it has made that call, and the REPLY may come with a loan */
int signal_loan_offer(struct deputy *d, int64_t ret) _must_check_; /* its call has this result, and the REPLY is next */
bool signal_loan_is_out(const struct shepherd *s);
void signal_loan_has_delayed(struct shepherd *s); /* a signal has waited for its end */

/* Does the deputy block signals that are not lent? Then no handler of the loop may return before signal_loan_settle(),
 * unless it has posted a call. */
bool signal_loan_lingers(const struct shepherd *s);
int signal_loan_settle(struct shepherd *s) _must_check_;
int signal_loan_unblock(struct deputy *d) _must_check_; /* the same, by who has just stopped it */

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the deputy has to do for signals whose mask and action the guest changes on its host. */
#ifndef GODWIT_HOME_LOAN_SIGNALS_H
#define GODWIT_HOME_LOAN_SIGNALS_H

#include "home/core/shepherd.h"

void signal_loan_plan(struct deputy *d); /* its call is about to be posted: fills d->call.loan */
void signal_loan_blocked(struct deputy *d); /* it has made that call, and the REPLY may come with a loan */
[[nodiscard]] int signal_loan_offer(struct deputy *d,
				    int64_t ret); /* its call has this result, and the REPLY is next */

[[nodiscard]] int signal_loan_settle(struct shepherd *s);

#endif

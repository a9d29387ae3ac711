/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Signals whose mask and action the guest changes on its host. */
#ifndef GODWIT_HOME_SIGNAL_LOAN_H
#define GODWIT_HOME_SIGNAL_LOAN_H

#include "shepherd.h"

struct signal_loan *signal_loan_new(void); /* NULL: out of memory */
void signal_loan_forget(struct shepherd *s); /* in the shepherd of a child */
bool signal_loan_is_due(const struct deputy *d); /* with the answer to its call, which is to be injected for that */
int signal_loan_offer(struct deputy *d, int64_t ret) _must_check_; /* its call has this result, and the REPLY is next */
bool signal_loan_is_out(const struct shepherd *s);
int signal_loan_given_back(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* SIGNALS_BACK */

#endif

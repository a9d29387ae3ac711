/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The deputy's signal mask during and after a loan of signals. */
#ifndef GODWIT_HOME_LENT_MASK_H
#define GODWIT_HOME_LENT_MASK_H

#include "home/core/shepherd.h"
#include "wire/loan_table.h"

/* Credit is counted in other trips, each of which costs one unit. A loan costs about a quarter of a trip. */
#define CHANGE_WORTH 4U
#define ENOUGH_LEAST (16 * CHANGE_WORTH) /* A program makes fewer changes when it starts. */
#define ENOUGH_MOST (256 * CHANGE_WORTH)

struct signal_loan {
	struct loan loan; /* This is in the table of loans while the loan is out. */
	enum { LOAN_NONE, LOAN_READY, LOAN_OUT, LOAN_BACK } state;
	uint64_t mask; /* This is the guest's own mask, as far as home knows. In LOAN_NONE, the deputy has it. */
	uint64_t lent; /* In LOAN_OUT and LOAN_BACK, this has a bit for each lent signal. */
	uint64_t named; /* The latest run of changes has named these signals. */
	uint64_t caught; /* These signals had handlers at the last check. */
	uint64_t answered_ns; /* The guest's last call was answered at this time. */
	unsigned credit, enough; /* The guest has `credit`, and needs `enough` for a loan. */
	bool paid; /* The last loan has saved trips, and delayed no signal. */
};

struct signal_loan *signal_loan_new(void); /* Returns nullptr if memory is short. */
void signal_loan_forget(struct shepherd *s);
bool signal_loan_is_out(const struct shepherd *s);
/* Returns true if the deputy blocks signals that are not lent. A handler of the loop must then call
 * signal_loan_settle() before it returns, unless it has posted a call. */
bool signal_loan_lingers(const struct shepherd *s);
/* Unblocks those signals in a deputy that has just been stopped. */
[[nodiscard]] int signal_loan_unblock(struct deputy *d);
/* Doubles the credit that the next loan needs, because this one has delayed a signal or was not safe. */
void signal_loan_back_off(struct signal_loan *l);

#endif

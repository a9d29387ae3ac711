/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The part of a loan of signals that each stop of the deputy depends on: giving the deputy its own mask again.
 * loan/signals.c grants the loan and takes it back, and has the theory.
 */
#include "lent_mask.h"
#include "home/core/deputy.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

struct signal_loan *signal_loan_new(void)
{
	struct signal_loan *l = calloc(1, sizeof(*l));

	if (l)
		l->enough = ENOUGH_LEAST;
	return l;
}

void signal_loan_forget(struct shepherd *s)
{
	*s->signal_loan = (struct signal_loan){.enough = ENOUGH_LEAST};
}

bool signal_loan_is_out(const struct shepherd *s)
{
	return s->signal_loan->state == LOAN_OUT;
}

bool signal_loan_lingers(const struct shepherd *s)
{
	return s->signal_loan->state == LOAN_READY || s->signal_loan->state == LOAN_BACK;
}

void signal_loan_back_off(struct signal_loan *l)
{
	l->enough = MIN(2 * l->enough, ENOUGH_MOST);
	l->credit = 0;
	l->paid = false;
}

int signal_loan_unblock(struct deputy *d)
{
	struct signal_loan *l = d->s->signal_loan;
	struct inspect now;

	if (!signal_loan_lingers(d->s))
		return 0;
	if (l->state == LOAN_BACK && (inspect_signals(d->t.pid, &now) < 0 || (now.sig_waiting & l->lent)))
		signal_loan_back_off(l);
	l->state = LOAN_NONE;
	if (!d->t.masked)
		return tracee_set_mask(&d->t, l->mask);
	d->t.saved_mask = l->mask;
	return 0;
}

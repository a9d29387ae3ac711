/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * zsh blocks SIGCHLD around each command, gnuplot sets a handler around each expression, and sort blocks its signals
 * while it makes or removes a file. So home lends the signals of a guest that makes many such changes. The deputy
 * blocks them, and the host answers the changes (guest/loan/signals.c). The host ends the loan soon, and before the
 * guest's next call here. Promise: a signal that comes meanwhile waits in the kernel, and acts as if it had been sent
 * when the loan ended. Must not: lend a signal that waits already, or while the guest could tell without a call that
 * one was sent: by another thread, a direct file or a timer of its own.
 *
 * A stop of the deputy would cost what a loan saves. So it changes its mask by itself, around a posted call.
 *
 *         it blocks them behind a call          LOAN_GRANT          LOAN_RETURN
 *   NONE -----------------------------> READY --------------> OUT --------------> BACK
 *    ^------------------------------------'----------------------------------------'
 *         it unblocks them before the next call, or we stop it and do so
 */
#include "signals.h"
#include "direct.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/deputy.h"
#include "home/core/mailbox.h"
#include "home/signal/actions.h"
#include "home/signal/lent_mask.h"
#include "home/signal/signals.h"
#include "home/signal/stop.h"
#include "lent.h"
#include "loans.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <sys/time.h>

#include "base/clock.h"
#include "base/file.h"

#define SPARE 64U /* so much more is saved up */
#define ALARM_SECONDS 2 /* so far off an alarm must be; no loan should last that long */

/* ---- whether it pays -------------------------------------------------------------------------------------------- */

static bool is_change(const struct wire_call *m)
{
	return (call_is(m) == SYSC_IS_SIGMASK || call_is(m) == SYSC_IS_SIGACTION) && m->args[1];
}

static uint64_t bit_of(uint64_t sig)
{
	return sig - 1 < 64 ? 1ULL << (sig - 1) : 0;
}

static uint64_t named_by(const struct deputy *d)
{
	uint64_t at = d->call.args[1] - d->call.base, set = 0;

	if (call_is(&d->call.m) == SYSC_IS_SIGACTION)
		return bit_of(d->call.m.args[0]);
	if (at < d->image_size && d->image_size - at >= sizeof(set))
		memcpy(&set, d->local + at, sizeof(set));
	return set;
}

static void earn_credit(struct signal_loan *l, uint64_t changes)
{
	l->credit = (unsigned)MIN(l->credit + changes * CHANGE_WORTH, l->enough + SPARE);
}

/* A change that comes late would have missed the loan. */
static void note_call(struct deputy *d, int64_t ret)
{
	struct signal_loan *l = d->s->signal_loan;
	bool changed = is_change(&d->call.m) && ret == 0;

	l->named = changed ? l->named | named_by(d) : 0;
	if (changed && d->call.started_ns < l->answered_ns + SIGNALS_TERM_NS)
		earn_credit(l, 1);
	else
		l->credit -= l->credit > 0;
	l->answered_ns = clock_mono_ns();
}

/* ---- lending ---------------------------------------------------------------------------------------------------- */

static bool may_lend(struct shepherd *s)
{
	return s->threads_n == 1 && !s->children && !shepherd_moves(s) && loans_are_allowed(s) &&
	       !direct_forbids_ahead(s);
}

/* Not a read: it may bring the copy of a pipe, to which home adds what has come later. */
static bool may_bring_loan(const struct deputy *d)
{
	unsigned nr = d->call.m.nr;

	return (call_is(&d->call.m) == SYSC_IS_CLOSE || sysc_has_path(nr) || !sysc_may_block(nr)) &&
	       !actions_are_wanted(d);
}

void signal_loan_plan(struct deputy *d)
{
	struct signal_loan *l = d->s->signal_loan;

	d->call.loan = (struct loan_steps){.resets = signal_loan_lingers(d->s), .mask = l->mask};
	if (d->call.loan.resets)
		l->state = LOAN_NONE;
	d->call.loan.lends = l->credit >= l->enough && may_lend(d->s) && may_bring_loan(d);
	if (d->call.loan.lends)
		d->call.loan.signals = l->caught | l->named | (is_change(&d->call.m) ? named_by(d) : 0);
}

void signal_loan_blocked(struct deputy *d)
{
	struct signal_loan *l = d->s->signal_loan;

	if (!d->call.loan.lends)
		return;
	l->state = LOAN_READY;
	l->mask = mailbox_own_mask(d);
}

/* True also if that cannot be found out. */
static bool has_timer(const struct deputy *d)
{
	const struct itimerval alarm = mailbox_alarm(d);
	char text[8];

	/* One that has expired reads as none, and is set again only when its signal is taken: kernel/time/itimer.c. */
	if (timerisset(&alarm.it_value) ? alarm.it_value.tv_sec < ALARM_SECONDS : timerisset(&alarm.it_interval))
		return true;
	return file_read_small(proc_path(d->s->pid, "timers"), text, sizeof(text)) != 0;
}

/* 0: the loan would not be safe. Signals that are not lent have no handler, and end or stop the process at once.
 * What comes with the REPLY may tell that a signal was sent. So we look for those that wait only now. */
static uint64_t choose_signals(const struct deputy *d)
{
	struct signal_loan *l = d->s->signal_loan;
	uint64_t all = (d->call.loan.signals | l->mask) & ~NEVER_BLOCKED;
	struct inspect now;

	if (has_timer(d) || inspect_signals(d->t.pid, &now) < 0 || (now.sig_waiting & ~l->mask)) {
		signal_loan_back_off(l);
		return 0;
	}
	l->caught = now.sig_caught;
	return now.sig_caught & ~all ? 0 : all & ~now.sig_waiting;
}

int signal_loan_offer(struct deputy *d, int64_t ret)
{
	struct signal_loan *l = d->s->signal_loan;
	struct loan_tags tags = {0};
	uint64_t signals = 0;

	note_call(d, ret);
	if (l->state == LOAN_READY && may_lend(d->s) && mailbox_attended(d))
		signals = choose_signals(d);
	if (!signals)
		return 0;
	l->loan = loan_of(LOAN_SIGNALS, 0, -1);
	if (!loan_enter(d->s, &l->loan))
		return 0;
	if (l->paid)
		l->enough = ENOUGH_LEAST;
	l->state = LOAN_OUT;
	l->lent = signals;
	loan_set(&tags, LOAN_TAG_SIGNALS, signals);
	loan_set(&tags, LOAN_TAG_MASK, l->mask);
	return loan_grant(d, &l->loan, &tags);
}

/* ---- taking back ------------------------------------------------------------------------------------------------ */

static int stop_deputy(struct deputy *d)
{
	int r = deputy_stop(d);

	if (r == 0) /* if it stood already */
		r = signal_loan_unblock(d);
	return r < 0 ? r : tracee_mask_all(&d->t);
}

int signal_loan_settle(struct shepherd *s)
{
	int r;

	if (!signal_loan_lingers(s))
		return 0;
	r = stop_deputy(s->threads[0]);
	return r < 0 || shepherd_moves(s) ? r : deputy_give_back(s->threads[0]);
}

static int take_actions(struct deputy *d, struct wire_bytes actions, uint64_t lent)
{
	struct loan_action x;
	int r = stop_deputy(d);

	if (r < 0)
		return r;
	undo_note_effect(d->s, EFFECT_CALL, sysc_name(SYS_rt_sigaction));
	for (size_t at = 0; r == 0 && at < actions.len; at += sizeof(x)) {
		memcpy(&x, actions.data + at, sizeof(x));
		r = bit_of(x.signo) & lent
			? signals_set_action(d, (int)x.signo,
					     (struct sigframe_action){x.handler, x.flags, x.restorer, x.mask})
			: -EPROTO;
	}
	return r < 0 || shepherd_moves(d->s) ? r : deputy_give_back(d);
}

int signal_loan_returned(struct shepherd *s, struct loan *loan, enum loan_how how, const struct loan_tags *t)
{
	struct signal_loan *l = s->signal_loan;
	struct wire_bytes actions = t->data[LOAN_TAG_ACTIONS];
	uint64_t mask = how == LOAN_USED ? t->value[LOAN_TAG_MASK] : l->mask;
	uint32_t changes = (uint32_t)t->value[LOAN_TAG_CHANGES];

	if (((mask ^ l->mask) & ~l->lent) || actions.len % sizeof(struct loan_action))
		return -EPROTO;
	loan_remove(&s->loans->table, loan);
	l->state = LOAN_BACK;
	l->mask = mask;
	l->paid = changes > 0;
	earn_credit(l, changes);
	if (actions.len)
		return take_actions(s->threads[0], actions, l->lent);
	return mailbox_attended(s->threads[0]) ? 0 : signal_loan_settle(s);
}

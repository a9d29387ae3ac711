/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * zsh blocks SIGCHLD around each command, and gnuplot sets a handler around each expression. So home lends the signals
 * of a guest that makes such changes and no other call. The deputy blocks them, and the host answers the changes
 * (guest/signal_loan.c). The host ends the loan soon, and before the guest's next call here.
 * Promise: a signal that comes meanwhile waits in the kernel, and acts as if it had been sent when the loan ended. Must
 * not: lend a signal that waits already, or while the guest could tell without a call that one was sent: by another
 * thread, a direct file or a timer of its own.
 */
#include "signal_loan.h"
#include "buffers.h"
#include "deputy.h"
#include "direct.h"
#include "files.h"
#include "link.h"
#include "signals.h"
#include "threads.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <sys/time.h>

#include "../base/file.h"

#define ROW_LEAST 16U /* changes in a row before a first loan; a program's start has fewer */
#define ROW_MOST 256U
#define PAID_CHANGES 4 /* a loan costs as much as two trips */
#define ALARM_SECONDS 2 /* so far off an alarm must be; no loan should last that long */

struct signal_loan {
	uint64_t lent; /* a bit for each signal; 0: there is no loan */
	uint64_t named; /* by the changes that have led to it */
	unsigned row, enough; /* changes with no other call between them; so many precede the next loan */
};

void signal_loan_forget(struct shepherd *s)
{
	*s->signal_loan = (struct signal_loan){.enough = ROW_LEAST};
}

struct signal_loan *signal_loan_new(void)
{
	struct signal_loan *l = calloc(1, sizeof(*l));

	if (l)
		l->enough = ROW_LEAST;
	return l;
}

bool signal_loan_is_out(const struct shepherd *s)
{
	return s->signal_loan->lent;
}

static bool is_change(const struct wire_call *m)
{
	return (m->nr == SYS_rt_sigprocmask || m->nr == SYS_rt_sigaction) && m->args[1];
}

bool signal_loan_is_due(const struct deputy *d)
{
	struct shepherd *s = d->s;

	return is_change(&d->call.m) && s->signal_loan->row >= s->signal_loan->enough &&
	       s->host_knows >= HOST_KNOWS_SIGNALS && s->threads_n == 1 && !s->children && !shepherd_moves(s) &&
	       files_are_lent(s) && !direct_forbids_ahead(s);
}

static uint64_t bit_of(uint64_t sig)
{
	return sig - 1 < 64 ? 1ULL << (sig - 1) : 0;
}

static uint64_t named_by(const struct deputy *d)
{
	uint64_t at = d->call.args[1] - d->call.base, set = 0;

	if (d->call.m.nr == SYS_rt_sigaction)
		return bit_of(d->call.m.args[0]);
	if (at < d->image_size && d->image_size - at >= sizeof(set))
		memcpy(&set, d->local + at, sizeof(set));
	return set;
}

static void wait_longer(struct signal_loan *l)
{
	*l = (struct signal_loan){.enough = MIN(MAX(2 * l->enough, ROW_LEAST), ROW_MOST)};
}

/* True also if that cannot be found out. */
static bool has_posix_timer(pid_t pid)
{
	char path[40], text[8];

	(void)snprintf(path, sizeof(path), "/proc/%d/timers", pid);
	return file_read_small(path, text, sizeof(text)) != 0;
}

/* 0: the loan would not be safe. Signals that are not lent have no handler, and end or stop the process at once. */
static int choose_signals(struct deputy *d, uint64_t *ret)
{
	struct itimerval alarm;
	struct inspect now;
	int r = signals_ask_deputy(d, SYS_getitimer, ITIMER_REAL, &alarm, sizeof(alarm));

	*ret = 0;
	if (r < 0)
		return r == -ENOMEM ? 0 : r;
	/* One that has expired reads as none, and is set again only when its signal is taken: kernel/time/itimer.c. */
	if ((timerisset(&alarm.it_value) ? alarm.it_value.tv_sec < ALARM_SECONDS : timerisset(&alarm.it_interval)) ||
	    has_posix_timer(d->s->pid) || inspect_signals(d->t.pid, &now) < 0 || (now.sig_waiting & ~d->t.saved_mask))
		return 0;
	*ret = (d->s->signal_loan->named | now.sig_caught | d->t.saved_mask) & ~now.sig_waiting & ~NEVER_BLOCKED;
	return 0;
}

static bool is_undisturbed(const struct deputy *d)
{
	return d->t.stop != TRACEE_RUNNING && !d->t.group_stop && !d->stood && !deputy_is_held(d) &&
	       d->signals_given == d->call.m.signals;
}

int signal_loan_offer(struct deputy *d, int64_t ret)
{
	struct signal_loan *l = d->s->signal_loan;
	struct wire_signals_lent m = {.seq = d->call.m.seq};
	bool due = signal_loan_is_due(d);
	int r;

	if (!is_change(&d->call.m) || ret != 0) {
		l->row = 0;
		l->named = l->enough ? 0 : l->named;
		return 0;
	}
	l->row += l->row < ROW_MOST;
	l->named |= named_by(d);
	r = due && is_undisturbed(d) ? choose_signals(d, &m.signals) : 0;
	if (due && !m.signals)
		wait_longer(l);
	if (r < 0 || !m.signals)
		return r;
	m.mask = d->t.saved_mask;
	d->t.saved_mask |= l->lent = m.signals;
	return wire_signals_lent_encode(&m, link_out(d->s->link));
}

static int take_changes(struct deputy *d, struct wire_signals_back *m, uint64_t lent)
{
	struct wire_signal_action x;
	int r = 0;

	if ((m->mask ^ d->t.saved_mask) & ~lent)
		return -EPROTO;
	d->t.saved_mask = m->mask;
	while (r == 0 && wire_signal_action_next(&m->actions, &x)) {
		const struct sigframe_action action = {x.handler, x.flags, x.restorer, x.mask};

		r = bit_of(x.signo) & lent ? signals_set_action(d, (int)x.signo, action) : -EPROTO;
	}
	return r;
}

int signal_loan_given_back(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct signal_loan *l = s->signal_loan;
	struct deputy *d = s->threads[0];
	struct wire_signals_back m;
	uint64_t lent = l->lent;
	struct inspect now;
	int r;

	if (wire_signals_back_decode(&m, body, n) < 0 || !lent)
		return -EPROTO;
	l->lent = 0;
	r = deputy_stop(d);
	if (r == 0)
		r = tracee_mask_all(&d->t);
	if (r == 0)
		r = take_changes(d, &m, lent);
	if (r < 0)
		return r;
	if (m.changes < PAID_CHANGES || inspect_signals(d->t.pid, &now) < 0 || (now.sig_waiting & lent))
		wait_longer(l);
	else
		l->enough = 0;
	return shepherd_moves(s) ? 0 : deputy_give_back(d);
}

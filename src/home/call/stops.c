/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles the ptrace stops of a deputy: the entry and exit of a call, signals, job control, and its end.
 * Promise: a call that is interrupted for the shepherd's sake, or by an ignored signal, restarts unnoticed. Must not:
 * be called from inside another handler. step.c calls it, and so does a move that waits outside the event loop.
 */
#include "stops.h"
#include "calls.h"
#include "dispatch.h"
#include "finish.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/loan/signals.h"
#include "home/signal/actions.h"
#include "home/signal/jobctl.h"
#include "home/signal/lent_mask.h"
#include "home/signal/signals.h"
#include "home/signal/stop.h"
#include "partial_io.h"
#include "post.h"

#include <errno.h>
#include <signal.h>
#include <sys/param.h>

#include "base/clock.h"
#include "wire/reasons.h"

#define SETTLE_NS (2 * NSEC_PER_SEC)

/* The guest has been given the signal. The deputy's call, if it was in one, has been interrupted or has returned. */
static int signal_given(struct deputy *d)
{
	struct shepherd *s = d->s;
	int r;

	if (d->state == DEPUTY_BUSY) {
		r = call_interrupted(d);
	} else {
		r = signals_let_in(d);
		if (r == 0 && !d->signal)
			r = deputy_idle(d);
	}
	if (r < 0 && r != -ESRCH)
		return deputy_lost(s, "the deputy cannot be resumed");
	return 0;
}

/* The call has left the kernel, with a result or with a restart code. */
static int call_left(struct deputy *d, int64_t ret)
{
	struct shepherd *s = d->s;
	const struct sysc_row *row = sysc_row(d->call.m.nr);
	bool never_restarts = row && row->restart == SYSC_RESTART_NEVER;

	d->call.has_run = true;
	if (partial_add(d, &ret) ? partial_next(d) : partial_after(d, ret)) {
		if (call_rerun(d) < 0)
			return deputy_lost(s, "the rest of the call cannot be made");
		return 0;
	}
	if ((d->call.met & CALL_MET_ASIDE) && (image_is_restart(ret) || ret == -EINTR)) {
		if (call_step_aside(d, ret) < 0)
			return deputy_lost(s, "the call cannot be made again");
		return 0;
	}
	if (image_is_restart(ret) && !d->call.cut) {
		/* A signal is pending. It shows at the next stop, or the kernel restarts the call by itself. */
		(void)!tracee_resume(&d->t, TRACEE_TO_SYSCALL, 0);
		return 0;
	}
	if (ret == -EINTR && !d->call.cut && (d->call.met & CALL_MET_IGNORED) && never_restarts) {
		if (call_rerun(d) < 0)
			return deputy_lost(s, "the call cannot be made again");
		return 0;
	}
	if (call_finish(d, ret) < 0)
		return deputy_lost(s, "the result cannot be sent");
	return 0;
}

static int at_exit(struct deputy *d)
{
	struct regs regs;

	if (tracee_get_regs(&d->t, &regs) == 0) /* This fails if the deputy was killed, and its end follows. */
		return call_left(d, (int64_t)REG_RESULT(&regs));
	return 0;
}

/* SIGCONT has ended a group stop. The deputy starts the call that has waited for that, or becomes idle. */
static int continue_after_stop(struct deputy *d)
{
	int r = jobctl_ended(d);

	if (r < 0)
		return r;
	if (d->signal) /* The process comes home next. */
		return 0;
	return call_waits(d) ? call_dispatch_again(d) : deputy_idle(d);
}

/* Job control has stopped or continued the deputy, or a PTRACE_INTERRUPT has taken effect late. */
static int at_event(struct deputy *d)
{
	bool stopped = d->t.stop == TRACEE_GROUP;
	int r;

	if (d->state == DEPUTY_BUSY) {
		r = jobctl_tell(d->s);
		if (r == 0)
			r = tracee_resume(&d->t, stopped ? TRACEE_LISTEN : TRACEE_TO_SYSCALL, 0);
	} else {
		r = stopped ? deputy_idle(d) : continue_after_stop(d);
	}
	if (r < 0 && r != -ESRCH)
		return deputy_lost(d->s, "the deputy cannot be resumed");
	return 0;
}

/* The deputy has stopped before its posted call started. That stop is handled first, as for any idle deputy. */
static int post_again(struct deputy *d)
{
	int r = deputy_take_stop(d);

	if (r == 0 && (d->call.met & CALL_MET_ASIDE))
		r = deputy_is_free(d->s);
	return r < 0 ? r : call_dispatch_again(d);
}

/* A signal or job control has stopped the deputy after its posted call. That acts before the call returns. */
static int finish_posted(struct deputy *d)
{
	uint64_t given = d->signals_given, ignored = d->signals_ignored;
	int r = deputy_take_stop(d);
	bool only_ignored;

	if (fate_is_pending(d->s))
		return -ECANCELED;
	d->state = DEPUTY_BUSY;
	if (r < 0)
		return r;
	only_ignored = ignored != d->signals_ignored && given == d->signals_given && !d->signal && !d->t.group_stop;
	if (d->call.result != -EINTR || !only_ignored)
		return call_finish(d, d->call.result);
	d->call.undisturbed = true; /* An untraced process would not have been woken. */
	return call_rerun(d);
}

/* Handles a stop during a posted call. Returns 1 if it is to be treated like a stop in an injected call. */
static int at_mailbox(struct deputy *d)
{
	int where, r;

	if (mailbox_ignores(d))
		return 0;
	r = where = mailbox_withdraw(d);
	if (where == MAILBOX_WITHIN && d->t.stop != TRACEE_EVENT)
		return 1;
	if (where == MAILBOX_BEFORE) {
		if (d->call.loan.resets && d->t.stop == TRACEE_SIGNAL)
			signal_loan_back_off(d->s->signal_loan);
		r = post_again(d);
	} else if (where == MAILBOX_BEHIND && d->t.stop != TRACEE_EVENT) {
		r = finish_posted(d);
	} else if (where >= 0) { /* An interrupt stops an injected call at its exit. */
		d->state = DEPUTY_BUSY;
		d->call.phase = CALL_MADE;
		r = jobctl_tell(d->s);
		if (r == 0 && where == MAILBOX_WITHIN)
			r = at_exit(d);
		else if (r == 0)
			r = call_left(d, d->call.result);
	}
	if (r < 0 && r != -ESRCH)
		return deputy_lost(d->s, "the deputy cannot go on with its call");
	return 0;
}

int deputy_read_mail(struct shepherd *s)
{
	struct deputy *d = mailbox_take(s);
	int r = d ? actions_tell(d) : 0;

	if (d && r == 0) {
		signal_loan_blocked(d);
		r = call_finish(d, d->call.result);
	}
	if (r == 0)
		r = signal_loan_settle(s);
	if (fate_is_pending(s))
		return -ECANCELED;
	s->mail = d && s->threads_n > 1;
	if (r < 0 && r != -ESRCH)
		return deputy_lost(s, "the result cannot be sent");
	return 0;
}

int deputy_handle_stop(struct deputy *d)
{
	bool in_posted_call = d->call.phase == CALL_POSTED && d->t.stop != TRACEE_RUNNING && d->t.stop != TRACEE_ENDED;
	int r = in_posted_call ? at_mailbox(d) : 1;

	if (r <= 0)
		return r;
	switch (d->t.stop) {
	case TRACEE_ENDED:
		return process_ended(d->s);
	case TRACEE_ENTER:
		(void)!call_entered(d);
		return 0;
	case TRACEE_EXIT:
		return at_exit(d);
	case TRACEE_SIGNAL:
	case TRACEE_STEP:
		r = signals_arrived(d);
		return r == ARRIVAL_GIVEN ? signal_given(d) : MIN(r, 0);
	case TRACEE_EVENT:
	case TRACEE_GROUP:
		return at_event(d);
	default:
		return 0;
	}
}

/* The deputy has stopped during a posted call. Afterwards the call is done, is to be repeated, or counts as
 * injected. */
static int settle_posted(struct deputy *d)
{
	int where = mailbox_withdraw(d), r = where;

	if (where == MAILBOX_WITHIN)
		return d->t.stop == TRACEE_EVENT ? call_note_result(d) : 0;
	if (where >= 0)
		r = deputy_take_stop(d);
	if (r < 0)
		return r;
	d->state = DEPUTY_BUSY;
	d->call.phase = CALL_DONE;
	d->s->lets_signal_in |= where == MAILBOX_BEHIND && d->signal;
	d->call.not_entered = where == MAILBOX_BEFORE;
	if (d->call.not_entered)
		d->call.result = -ERESTARTNOINTR_;
	return 0;
}

static bool has_left_call(const struct deputy *d)
{
	if (d->call.phase == CALL_POSTED)
		return false;
	return d->call.phase == CALL_DONE || d->t.stop == TRACEE_EXIT || d->t.stop == TRACEE_GROUP;
}

int deputy_settle(struct deputy *d, int64_t *ret, struct err *e)
{
	struct shepherd *s = d->s;
	uint64_t deadline = clock_mono_ns() + SETTLE_NS;
	int r = 0;

	/* At a held signal the result is known, and in a group stop the call is known to restart. The signal for which
	 * the call has left the kernel may show only now. */
	while (!has_left_call(d)) {
		if (d->call.phase == CALL_POSTED && d->t.stop != TRACEE_RUNNING) {
			r = settle_posted(d);
		} else if (d->t.stop == TRACEE_SIGNAL) {
			r = signals_arrived(d);
		} else if (d->t.stop == TRACEE_RUNNING) {
			r = tracee_interrupt(&d->t);
			if (r == 0)
				r = tracee_wait(&d->t, deadline);
		} else if (d->t.stop == TRACEE_EVENT) {
			/* The deputy is about to restart the call, after a signal that it did not take. */
			r = call_note_result(d);
		} else {
			r = tracee_resume(&d->t, TRACEE_TO_SYSCALL, 0);
		}
		if (fate_is_pending(s))
			return -ECANCELED;
		if (r < 0)
			return err_reason(e, REASON_UNINTERRUPTIBLE, r, "call %s of process %d cannot be interrupted",
					  sysc_name(d->call.m.nr), s->pid);
		if (d->t.stop == TRACEE_ENDED)
			return process_ended(s);
	}
	r = d->call.phase == CALL_DONE ? 0 : call_note_result(d);
	if (r < 0)
		return err_set(e, r, "the deputy's registers cannot be read");
	*ret = d->call.result;
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Takes a call from the kernel's result to the REPLY. finish_hooks lists all that happens on the way.
 * Promise: signals that arrived during the call act before it returns, and loans travel ahead of the REPLY. Must not:
 * wait for the host's next message.
 */
#include "finish.h"
#include "calls.h"
#include "home/cache/cache.h"
#include "home/checkpoint/undo/effects.h"
#include "home/core/buffers.h"
#include "home/core/daemon.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/core/home_request.h"
#include "home/loan/late_errors.h"
#include "home/loan/loans.h"
#include "home/loan/reply.h"
#include "home/loan/signals.h"
#include "home/memory/leases.h"
#include "home/memory/postcopy.h"
#include "home/memory/precopy.h"
#include "home/memory/unmapped.h"
#include "home/signal/ignored_signals.h"
#include "home/signal/jobctl.h"
#include "home/signal/signals.h"
#include "home/signal/stop.h"
#include "home/task/exec.h"
#include "home/task/maxrss.h"
#include "procfs.h"
#include "restart.h"

#include <errno.h>
#include <signal.h>

#include "base/clock.h"
#include "base/fault.h"
#include "wire/reasons.h"

#define PARK_NS (2 * NSEC_PER_MSEC)
/* This covers a round trip, unless the signal handler has jumped elsewhere. */
#define PARK_FOR_RETRY_NS (100 * NSEC_PER_MSEC)

int deputy_is_free(struct shepherd *s)
{
	int r = precopy_make_room(s);

	if (r == 0)
		r = postcopy_drop(s);
	if (r == 0)
		r = unmapped_drop_soon(s);
	return r < 0 ? r : maxrss_count_soon(s);
}

static void on_park_end(void *arg)
{
	struct deputy *d = arg;

	d->signal_timer = nullptr;
	if (d->state == DEPUTY_PARKED && deputy_idle(d) < 0)
		d->s->stop_pending = true; /* The deputy has been killed meanwhile. */
}

/* A signal that arrives before a call returns is handled first: signal(7). Returns true if one is pending, or if the
 * call may have unblocked or raised one that is not queued yet. */
static bool may_let_signal_in(const struct deputy *d, int64_t ret)
{
	/* Any signal would have stopped the deputy before it reported the posted call as done. */
	if (d->t.stop == TRACEE_RUNNING)
		return false;
	if (d->signal || tracee_signal_waits(&d->t))
		return true;
	switch (call_is(&d->call.m)) {
	case SYSC_IS_SIGMASK:
	case SYSC_IS_SIGRETURN:
	case SYSC_IS_SEND_SIGNAL:
		return true;
	default:
		return ret == -EPIPE || ret == -EFBIG || ret == -EINTR || image_is_restart(ret);
	}
}

/* Keeps the deputy at the exit stop of its call, because the next call may follow at once. Signals wait meanwhile. */
static int park(struct deputy *d)
{
	uint64_t ns = signals_await_retry(d) ? PARK_FOR_RETRY_NS : PARK_NS;
	int r;

	d->state = DEPUTY_PARKED;
	if (shepherd_moves(d->s))
		return 0;
	if (!d->signal_timer)
		d->signal_timer = loop_add_timer(d->s->loop, clock_mono_ns() + ns, on_park_end, d);
	r = d->signal_timer ? 0 : deputy_idle(d);
	return r < 0 ? r : deputy_is_free(d->s);
}

/* A call on its way from the kernel's result to the REPLY. */
struct finish {
	struct deputy *d;
	int64_t ret; /* The result. A hook may replace it. */
	bool postponed; /* A hook has decided that the call is not answered now, so no further hook runs. */
	unsigned home_reason; /* Why the call has to be repeated at home, or 0. */
	uint64_t given, ignored; /* The deputy's counts of signals before the first hook. */
	struct wire_bytes out; /* What the call has written into its buffers. */
	struct described file; /* The file that the loans have just examined, which saves the cache a stat(). */
};

static int record_effects(struct finish *f)
{
	effects_after_call(f->d, f->ret);
	return 0;
}

/* The action may have been read for another thread's signal while this call was changing it. */
static int forget_signal_action(struct finish *f)
{
	const struct wire_call *m = &f->d->call.m;

	if (call_is(m) == SYSC_IS_SIGACTION)
		signals_forget_action(f->d->s, m->args[0]);
	return 0;
}

static int check_exec(struct finish *f)
{
	int r = exec_returned(f->d, f->ret);

	if (r > 0)
		f->home_reason = REASON_EXEC;
	return r;
}

static int check_procfs_open(struct finish *f)
{
	int r = procfs_opened(f->d, f->ret);

	if (r > 0)
		f->home_reason = REASON_CALL_HOME;
	return r;
}

/* An open() fails with EAGAIN if it has met the shepherd's own lease. */
static int check_leases(struct finish *f)
{
	if (f->ret == -EAGAIN && sysc_has_path(f->d->call.m.nr) && leases_any_broken(f->d->s))
		f->home_reason = REASON_SHARED_MEMORY;
	return 0;
}

static int check_reserves(struct finish *f)
{
	if (reserves_may_have_failed(f->d, f->ret))
		f->home_reason = REASON_CALL_HOME;
	return 0;
}

/* During a move, the guest is told to repeat the call instead. */
static int repeat_at_home(struct finish *f)
{
	if (!f->home_reason)
		return 0;
	if (shepherd_moves(f->d->s)) {
		f->ret = -ERESTARTNOINTR_;
		return 0;
	}
	f->postponed = true;
	return call_take_home(f->d, f->home_reason);
}

static int update_ignored_signals(struct finish *f)
{
	bool has_succeeded = call_is(&f->d->call.m) == SYSC_IS_SIGACTION && f->ret == 0;

	return has_succeeded ? ignored_changed(f->d) : 0;
}

/* Returns true if only ignored signals have interrupted a timed wait. An untraced process would not have woken up. */
static bool was_woken_in_vain(const struct finish *f)
{
	const struct deputy *d = f->d;
	bool only_ignored = f->given == d->signals_given && f->ignored != d->signals_ignored;

	return f->ret == -EINTR && restart_is_timed(d->call.m.nr) && only_ignored;
}

static int deliver_signals(struct finish *f)
{
	struct deputy *d = f->d;
	struct shepherd *s = d->s;
	int r;

	if (d->t.group_stop || !may_let_signal_in(d, f->ret))
		return 0;
	d->call.phase = CALL_DONE;
	d->call.result = f->ret;
	if (shepherd_moves(s)) {
		s->lets_signal_in |= ignored_waiting(d) < 0;
		return 0;
	}
	r = signals_let_in(d);
	if (r < 0)
		return r;
	if (d->signal) {
		/* The call is answered once the guest is being frozen: deputy_settle(). */
		d->state = DEPUTY_BUSY;
		d->call.result -= (int64_t)d->call.sum; /* partial_cut() adds the sum again. */
		shepherd_want_home_now(s, REASON_SIGNAL);
		f->postponed = true;
		return 0;
	}
	f->postponed = was_woken_in_vain(f);
	return f->postponed ? call_rerun(d) : 0;
}

/* A group stop may have started just now. Signals then wait for SIGCONT, so HALT goes before the REPLY. */
static int report_group_stop(struct finish *f)
{
	return f->d->t.group_stop ? jobctl_tell(f->d->s) : 0;
}

/* An interrupted call has output, too: select() leaves its remaining time there. */
static int collect_output(struct finish *f)
{
	struct deputy *d = f->d;
	int r = 0;

	buf_clear(&d->answer);
	if (d->call.has_run || !d->call.not_entered)
		r = buffers_collect(d, f->ret);
	if (r < 0)
		return r;
	if (fault_point(FAULT_SHEP_REPLY) < 0)
		return deputy_lost(d->s, "fault point shep-reply");
	f->out = (struct wire_bytes){d->answer.len ? buf_head(&d->answer) : nullptr, d->answer.len};
	d->s->bytes_out += f->out.len;
	return 0;
}

static int record_restart(struct finish *f)
{
	restart_note_answer(f->d, f->ret);
	return 0;
}

/* A transfer that a move has cut short is repeated, and a call reports the error of an earlier lent write. */
static int replace_result(struct finish *f)
{
	struct deputy *d = f->d;

	if (shepherd_moves(d->s) && d->part.bytes)
		f->ret = -ERESTARTNOINTR_;
	f->ret = loans_result(d, late_errors_result(d, f->ret));
	return 0;
}

static int trace_call(struct finish *f)
{
	struct deputy *d = f->d;

	if (d->s->trace)
		shepherd_say_call(d->s, &d->call.m, d->call.started_ns, f->ret, f->out);
	return 0;
}

static int count_refusals(struct finish *f)
{
	signals_note_answer(f->d, f->ret);
	return 0;
}

static int offer_loans(struct finish *f)
{
	return loans_offer(f->d, f->ret, &f->file);
}

static int fill_cache(struct finish *f)
{
	return cache_tell(f->d, f->ret, &f->file);
}

static int offer_signal_loan(struct finish *f)
{
	return signal_loan_offer(f->d, f->ret);
}

static int send_reply(struct finish *f)
{
	return call_reply(f->d->s, &f->d->call.m, f->ret, f->out);
}

/* Everything that happens between the kernel's result and the REPLY, in order. A negative return value ends it. */
static const struct finish_hook {
	int (*run)(struct finish *f);
} finish_hooks[] = {
    /* These record what the call has done, whether or not the guest gets its result. */
    {record_effects},
    {forget_signal_action},
    /* These find out whether the call must be repeated at home. A later reason replaces an earlier one. */
    {check_exec}, /* This hook fails if a new program has started. */
    {check_procfs_open},
    {check_leases},
    {check_reserves},
    {repeat_at_home},
    /* Signals and stops that have arrived during the call act before it returns: signal(7). */
    {update_ignored_signals},
    {deliver_signals},
    {report_group_stop},
    /* From here on, the call is answered. The first two hooks need the result before it is replaced. */
    {collect_output},
    {record_restart},
    {replace_result},
    {trace_call},
    {count_refusals},
    /* Loans and cached answers travel ahead of the REPLY. */
    {offer_loans},
    {fill_cache}, /* This hook uses the `file` of the previous one. */
    {offer_signal_loan}, /* This offer is last, because the earlier ones may reveal that a signal was sent. */
    {send_reply},
};

int call_finish(struct deputy *d, int64_t ret)
{
	struct finish f = {.d = d, .ret = ret, .given = d->signals_given, .ignored = d->signals_ignored};

	/* Every forwarded call passes here. Unrolled, the loop calls or inlines each hook directly. */
#pragma GCC unroll 32
	for (size_t i = 0; i < ARRAY_SIZE(finish_hooks); i++) {
		int r = finish_hooks[i].run(&f);

		if (r < 0 || f.postponed)
			return r;
	}
	d->call.phase = CALL_NONE;
	if (d->call.by_mail && d->t.stop == TRACEE_RUNNING)
		return deputy_is_free(d->s);
	return park(d);
}

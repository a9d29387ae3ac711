/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Calls of the guest, run by the deputy.
 * Promise: each is run once and answered once; a call that a move interrupts is either finished or told to be made
 * again, with the code that the kernel gave. Must not: decide which calls are permitted; dispatch.c does.
 *
 *             entered         the kernel answers         REPLY
 *   NONE ----------------> MADE ----------------> DONE ----------------> NONE
 *    | ^                     ^--------------------'
 *    v |                          made again
 *   WAITS  the process is stopped, or has to make the call at home
 *   ASKS   a file of /proc tells of the process: task/procfs.c
 *   ASKS_MAPS  it concerns a file that the guest may have unmapped: memory/unmapped.c
 *
 * Most calls of a busy guest are POSTED instead of MADE, and need no stop: mailbox.c.
 *
 * From WAITS it is begun at SIGCONT. When the process moves, what waits is told to be made again, and what is made is
 * interrupted, and answered with its result or its restart code: restart.c.
 */
#include "calls.h"
#include "buffers.h"
#include "effects.h"
#include "home/cache/cache.h"
#include "home/loan/loans.h"
#include "home/time/coarse_clock.h"
#include "deputy.h"
#include "home/task/exec.h"
#include "home/loan/late_errors.h"
#include "home/loan/deferred.h"
#include "home/task/fork.h"
#include "home/memory/leases.h"
#include "link.h"
#include "mailbox.h"
#include "home/memory/map.h"
#include "home/orders.h"
#include "home/task/maxrss.h"
#include "partial_io.h"
#include "restart.h"
#include "home/memory/shared_objects.h"
#include "home/loan/signals.h"
#include "home/signal/signals.h"
#include "home/step.h"
#include "home/signal/jobctl.h"
#include "home/task/threads.h"
#include "home/signal/ignored_signals.h"
#include "home/task/procfs.h"
#include "home/task/preexec.h"
#include "heartbeat.h"
#include "home/memory/unmapped.h"

#include <errno.h>
#include <string.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/fault.h"
#include "wire/reasons.h"

#define PARK_NS (2 * NSEC_PER_MSEC)
#define PARK_FOR_RETRY_NS (100 * NSEC_PER_MSEC) /* a round trip, unless the handler has sent the thread elsewhere */
#define QUICK_NS (200 * NSEC_PER_USEC)
/* Waiting awake counts as load. So it is short, and mostly serves bursts. */
#define NEXT_CALL_NS (200 * NSEC_PER_USEC)

int call_send_answer(struct shepherd *s)
{
	if (!s->children) /* their deputies want the processor */
		loop_expect(s->loop, NEXT_CALL_NS);
	return shepherd_send(s);
}

int call_reply(struct shepherd *s, const struct wire_call *call, int64_t ret, struct wire_bytes segments)
{
	struct wire_reply m = {
	    .seq = call->seq, .tid = call->tid, .ret = ret, .home_mono_ns = clock_mono_ns(), .segments = segments};
	int r = coarse_clock_tell(s, call);

	if (r == 0)
		r = shared_objects_tell(s, call->tid);
	if (r == 0)
		r = loans_before_reply(s);
	if (r == 0)
		r = wire_reply_encode(&m, link_out(s->link));
	return r < 0 ? r : call_send_answer(s);
}

int call_answer(struct deputy *d, int64_t ret)
{
	d->call.phase = CALL_NONE;
	signals_note_answer(d, ret);
	return call_reply(d->s, &d->call.m, ret, (struct wire_bytes){0});
}

void call_count(struct shepherd *s, const struct wire_call *m)
{
	s->calls++;
	s->bytes_in += m->segments.len;
	if (m->nr < ARRAY_SIZE(s->counts))
		s->counts[m->nr].forwarded++;
	s->status_due = true;
	heartbeat_soon(s);
}

bool call_makes_thread(const struct wire_call *m)
{
	return (m->args[0] & IMAGE_THREAD_FLAGS) == IMAGE_THREAD_FLAGS;
}

int call_entered(struct deputy *d)
{
	int r = d->call.precedes ? tracee_unmask(&d->t) : d->call.cut ? tracee_interrupt(&d->t) : ignored_enter(d);

	return r < 0 ? r : tracee_resume(&d->t, TRACEE_TO_SYSCALL, 0);
}

static int inject_call(struct deputy *d)
{
	struct regs regs = d->idle_regs;
	uint64_t deadline = deputy_deadline(d);
	int r;

	regs_set_call(&regs, d->t.syscall_ip, d->call.resumed ? SYS_restart_syscall : d->call.nr, d->call.args);
	if (d->call.m.sp)
		REG_SP(&regs) = d->call.m.sp;
	r = tracee_set_regs(&d->t, &regs);
	if (r == 0)
		r = d->call.precedes ? tracee_mask_all(&d->t) : tracee_unmask(&d->t);
	/* An ignored signal that came on the way to the entry would end the call, although it is blocked there. */
	if (r == 0 && !d->call.cut)
		r = ignored_enter(d);
	if (r == 0)
		r = tracee_resume(&d->t, TRACEE_TO_SYSCALL, 0);
	if (r < 0)
		return r;
	d->state = DEPUTY_BUSY;
	d->call.phase = CALL_MADE;
	d->call.met = 0;
	/* Most calls end at once: it is cheaper to wait for them here than to go round the loop. */
	for (int stops = 0; stops < 2; stops++) {
		r = tracee_wait(&d->t, stops ? clock_mono_ns() + QUICK_NS : deadline);
		if (r == -ETIMEDOUT && stops)
			return 0;
		if (r < 0)
			return r;
		if (d->t.stop != TRACEE_ENTER)
			break;
		r = call_entered(d);
		if (r < 0)
			return r;
	}
	return 1;
}

int call_take_home(struct deputy *d, unsigned reason)
{
	int r = deputy_stop(d);

	d->call.phase = CALL_WAITS;
	d->state = DEPUTY_HELD;
	shepherd_want_home(d->s, reason, d->call.m.nr);
	return r;
}

int call_start(struct deputy *d)
{
	struct regs regs;
	int r = buffers_place(d);

	if (r == -ENOMEM) /* at home the call needs no memory besides the process's own */
		return call_take_home(d, REASON_CALL_HOME);
	if (r < 0)
		return r;
	r = map_is_cut(d);
	if (r < 0)
		return r;
	if (r > 0 || map_outlives_close(d))
		return unmapped_ask_for_call(d);
	if (!partial_take_up(d))
		return call_finish(d, (int64_t)d->call.sum);
	late_errors_before(d);
	d->call.begun_ns = clock_mono_ns();
	r = restart_begin(d);
	if (r == 0)
		r = d->call.by_mail ? mailbox_post(d) : inject_call(d);
	if (r <= 0)
		return r;
	/* It stopped: the result, or a signal, or the end of the process. */
	if (d->t.stop == TRACEE_EXIT && !d->call.sum && tracee_get_regs(&d->t, &regs) == 0 &&
	    (d->call.cut || (!image_is_restart((int64_t)REG_RESULT(&regs)) && (int64_t)REG_RESULT(&regs) != -EINTR)))
		return call_finish(d, (int64_t)REG_RESULT(&regs));
	return 1; /* the loop must look at this stop */
}

int call_rerun(struct deputy *d)
{
	int r = restart_shorten(d);

	if (r == 0)
		r = inject_call(d);
	if (r > 0)
		d->s->stopped = d;
	return r < 0 ? r : 0;
}

int call_step_aside(struct deputy *d, int64_t ret)
{
	/* A mask of the call's own must not be taken for the thread's when it begins anew. */
	int r = tracee_mask_all(&d->t);

	d->state = DEPUTY_ASIDE;
	if (r == 0)
		r = deputy_is_free(d->s);
	d->call.resumed = ret == -ERESTART_RESTARTBLOCK_;
	return r < 0 ? r : call_rerun(d);
}

int call_interrupted(struct deputy *d)
{
	/* It was there before the deputy had entered the call, and after the guest had: see call_stand(). */
	if (!d->call.not_entered || d->call.result != -ERESTARTNOINTR_ ||
	    !sysc_may_precede_handler(d->call.m.nr, d->call.m.args))
		return call_finish(d, d->call.result);
	d->call.cut = true;
	d->call.not_entered = false;
	return call_rerun(d);
}

/* A deputy forks with all signals blocked. One that has come for its process group would miss the child. */
static bool signal_precedes_fork(const struct deputy *d)
{
	return call_is(&d->call.m) == SYSC_IS_CLONE && !call_makes_thread(&d->call.m) && tracee_signal_waits(&d->t);
}

int call_stand(struct deputy *d)
{
	int r = deputy_stop(d);

	if (r == 0 && (d->signals_given != d->call.m.signals || signal_precedes_fork(d)))
		r = signals_let_in(d); /* and with it the others that wait */
	if (r == 0 && !d->signal)
		r = jobctl_wait(d);
	if (r > 0)
		d->call.phase = CALL_WAITS; /* until SIGCONT */
	if (r != 0 || (!d->signal && d->signals_given == d->call.m.signals))
		return r;
	if (d->signal) { /* it comes home first */
		d->call.phase = CALL_WAITS;
		d->state = DEPUTY_HELD;
		return 1;
	}
	/* The guest had made this call before it had the signal. At home there is next to no time between the two; here
	 * there is what it takes to bring megabytes over, and whoever has set an alarm for a call that sleeps is
	 * interrupted in it. So it is begun, and does what it can without sleeping. Nor would a thread ever get past a
	 * call while it gets a signal behind each handler, as Go sends them until the thread has gone on. */
	d->call.cut = sysc_may_precede_handler(d->call.m.nr, d->call.m.args);
	if (d->call.cut)
		return 0;
	r = call_answer(d, -ERESTARTNOINTR_);
	return r < 0 ? r : deputy_idle(d) < 0 ? -EIO : 1;
}

int call_conclude(struct deputy *d, int r)
{
	/* If it waits, where its deputy stands is no news. */
	if (r > 0 && !call_waits(d))
		d->s->stopped = d;
	return r < 0 ? r : 0;
}

int call_give_back(struct deputy *d)
{
	return call_waits(d) ? call_answer(d, -ERESTARTNOINTR_) : 0;
}

int call_refuse(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_call m;
	int r = wire_call_decode(&m, body, n);

	/* A reissued call is still the one that the kernel's code belongs to. A call of no thread is that of a young
	 * child that has ended, whose answer the agent would not expect. */
	if (r == 0 && threads_find(s, (pid_t)m.tid))
		r = call_reply(s, &m, -ERESTARTNOINTR_, (struct wire_bytes){0});
	return r;
}

static void on_park_end(void *arg)
{
	struct deputy *d = arg;

	d->signal_timer = NULL;
	if (d->state == DEPUTY_PARKED && deputy_idle(d) < 0)
		d->s->news = true; /* killed meanwhile */
}

/* What has come before the call returns is handled before: signal(7). May the call itself have let a signal in, or
 * raised one, which is not queued yet? */
static bool may_let_signal_in(const struct deputy *d, int64_t ret)
{
	if (d->t.stop == TRACEE_RUNNING) /* any would have stopped it before it said that the call was made */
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

/* The deputy stays at the end of its call, because the next may follow at once. Signals wait meanwhile. */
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

int call_finish(struct deputy *d, int64_t ret)
{
	struct shepherd *s = d->s;
	struct described file;
	struct wire_bytes out;
	uint64_t given = d->signals_given, ignored = d->signals_ignored;
	unsigned reason = 0;
	int r;

	effects_after_call(d, ret);
	if (call_is(&d->call.m) ==
	    SYSC_IS_SIGACTION) /* for another thread's signal we may have asked while it was under way */
		signals_forget_action(s, d->call.m.args[0]);
	if (exec_returned(d, ret))
		reason = REASON_EXEC;
	r = procfs_opened(d, ret);
	if (r < 0)
		return r;
	if (r > 0)
		reason = REASON_CALL_HOME;
	if (ret == -EAGAIN && sysc_has_path(d->call.m.nr) && leases_any_broken(s)) /* its open() has met our own */
		reason = REASON_SHARED_MEMORY;
	if (reserves_may_have_failed(d, ret))
		reason = REASON_CALL_HOME;
	if (reason && !shepherd_moves(s))
		return call_take_home(d, reason);
	if (reason)
		ret = -ERESTARTNOINTR_;
	if (call_is(&d->call.m) == SYSC_IS_SIGACTION && ret == 0) {
		r = ignored_changed(d);
		if (r < 0)
			return r;
	}
	if (!d->t.group_stop && may_let_signal_in(d, ret)) {
		d->call.phase = CALL_DONE;
		d->call.result = ret;
		if (shepherd_moves(s))
			s->lets_signal_in |= ignored_waiting(d) < 0;
		else
			r = signals_let_in(d);
		if (r < 0)
			return r;
		if (!shepherd_moves(s) && d->signal) {
			/* It is answered when the guest is on its way to a stop: deputy_settle(). */
			d->state = DEPUTY_BUSY;
			d->call.result -= (int64_t)d->call.sum; /* partial_cut() adds that */
			shepherd_want_home_now(s, REASON_SIGNAL);
			return 0;
		}
		if (ret == -EINTR && restart_is_timed(d->call.m.nr) && !shepherd_moves(s) &&
		    given == d->signals_given && ignored != d->signals_ignored)
			return call_rerun(d);
	}
	/* A stop may have come just now. Signals then wait for SIGCONT, so HALT goes before the reply. */
	r = d->t.group_stop ? jobctl_tell(s) : 0;
	buf_clear(&d->answer);
	/* Also of an interrupted call: select() leaves there what is left of its time. */
	if (r == 0 && (d->call.has_run || !d->call.not_entered))
		r = buffers_collect(d, ret);
	if (r == 0 && fault_point(FAULT_SHEP_REPLY) < 0)
		deputy_lost(s, "fault point shep-reply");
	if (r < 0)
		return r;
	out = (struct wire_bytes){d->answer.len ? buf_head(&d->answer) : NULL, d->answer.len};
	s->bytes_out += out.len;
	restart_note_answer(d, ret);
	if (shepherd_moves(s) && d->part.bytes)
		ret = -ERESTARTNOINTR_;
	ret = loans_result(d, late_errors_result(d, ret));
	if (s->trace)
		shepherd_say_call(s, &d->call.m, d->call.begun_ns, ret, out);
	signals_note_answer(d, ret);
	r = loans_offer(d, ret, &file);
	if (r == 0)
		r = cache_tell(d, ret, &file);
	if (r == 0)
		r = signal_loan_offer(d, ret);
	if (r == 0)
		r = call_reply(d->s, &d->call.m, ret, out);
	if (r < 0)
		return r;
	d->call.phase = CALL_NONE;
	return d->call.by_mail && d->t.stop == TRACEE_RUNNING ? deputy_is_free(s) : park(d);
}

int call_note_result(struct deputy *d)
{
	struct regs regs;
	int r = tracee_get_regs(&d->t, &regs);

	if (r < 0)
		return r;
	d->call.result = (int64_t)REG_RESULT(&regs);
	/* The signal was there before the call was entered, or entered anew: it has no result. */
	d->call.not_entered = REG_IP(&regs) == d->t.syscall_ip;
	if (d->call.not_entered)
		d->call.result = REG_NEXT(&regs) == SYS_restart_syscall ? -ERESTART_RESTARTBLOCK_ : -ERESTARTNOINTR_;
	d->call.phase = CALL_DONE;
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts the calls of the guest in its deputy. finish.c answers them, and stops.c handles what interrupts them.
 * Promise: each call runs once and is answered once. A call that a move interrupts is either finished, or the guest is
 * told to repeat it, with the restart code that the kernel gave. Must not: decide which calls are permitted; dispatch.c
 * does that.
 *
 *              entered         the kernel answers         REPLY
 *    NONE ----------------> MADE ----------------> DONE ----------------> NONE
 *     | ^                     ^--------------------'
 *     v |                          restarted
 *    WAITS      the process is stopped, or has to make the call at home
 *    ASKS       a file of /proc describes the process: procfs.c
 *    ASKS_MAPS  the call concerns a file that the guest may have unmapped: memory/unmapped.c
 *
 * Most calls of a busy guest are POSTED instead of MADE, and need no ptrace stop: post.c.
 *
 * A call in WAITS starts at SIGCONT. When the process moves, the guest is told to repeat a waiting call. A running call
 * is interrupted, and answered with its result or its restart code: restart.c.
 */
#include "calls.h"
#include "finish.h"
#include "home/core/buffers.h"
#include "home/loan/late_errors.h"
#include "home/loan/reply.h"
#include "home/memory/map.h"
#include "home/memory/unmapped.h"
#include "home/signal/ignored_signals.h"
#include "home/signal/jobctl.h"
#include "home/signal/signals.h"
#include "home/signal/stop.h"
#include "partial_io.h"
#include "post.h"
#include "restart.h"

#include <errno.h>
#include <string.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/fault.h"
#include "wire/reasons.h"

#define QUICK_NS (200 * NSEC_PER_USEC)

int call_entered(struct deputy *d)
{
	int r;

	if (d->call.precedes)
		r = tracee_unmask(&d->t);
	else if (d->call.cut)
		r = tracee_interrupt(&d->t);
	else
		r = ignored_enter(d);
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
	/* An ignored signal that arrived before the entry stop would end the call, although it is blocked from there
	 * on. */
	if (r == 0 && !d->call.cut)
		r = ignored_enter(d);
	if (r == 0)
		r = tracee_resume(&d->t, TRACEE_TO_SYSCALL, 0);
	if (r < 0)
		return r;
	d->state = DEPUTY_BUSY;
	d->call.phase = CALL_MADE;
	d->call.met = 0;
	/* Most calls return at once. Waiting for them here is cheaper than another turn of the event loop. */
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

/* Returns true if the deputy's stop shows the final result of its whole call, which is then in *ret. */
static bool has_final_result(struct deputy *d, int64_t *ret)
{
	struct regs regs;

	if (d->t.stop != TRACEE_EXIT || d->call.sum || tracee_get_regs(&d->t, &regs) != 0)
		return false;
	*ret = (int64_t)REG_RESULT(&regs);
	return d->call.cut || (!image_is_restart(*ret) && *ret != -EINTR);
}

int call_start(struct deputy *d)
{
	int64_t result;
	int r = buffers_place(d);

	if (r == -ENOMEM) /* At home, the call needs no memory besides the process's own. */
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
	d->call.started_ns = clock_mono_ns();
	r = restart_prepare(d);
	if (r == 0)
		r = d->call.by_mail ? mailbox_post(d) : inject_call(d);
	if (r <= 0)
		return r;
	/* The deputy has stopped for the result, for a signal, or for the end of the process. */
	if (has_final_result(d, &result))
		return call_finish(d, result);
	return 1; /* The event loop must handle this stop. */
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
	/* The call's temporary signal mask must not be taken for the thread's own when the call restarts. */
	int r = tracee_mask_all(&d->t);

	d->state = DEPUTY_ASIDE;
	if (r == 0)
		r = deputy_is_free(d->s);
	if (r < 0)
		return r;
	d->call.resumed = ret == -ERESTART_RESTARTBLOCK_;
	return call_rerun(d);
}

int call_interrupted(struct deputy *d)
{
	/* The call is rerun if the signal arrived after the guest had entered it, but before the deputy had: see
	 * call_stop_deputy(). */
	if (!d->call.not_entered || d->call.result != -ERESTARTNOINTR_ ||
	    !sysc_may_precede_handler(d->call.m.nr, d->call.m.args))
		return call_finish(d, d->call.result);
	d->call.cut = true;
	d->call.not_entered = false;
	return call_rerun(d);
}

/* A deputy forks with all signals blocked, so the child would miss a pending signal for its process group. */
static bool signal_precedes_fork(const struct deputy *d)
{
	return call_is(&d->call.m) == SYSC_IS_CLONE && !call_makes_thread(&d->call.m) && tracee_signal_waits(&d->t);
}

int call_stop_deputy(struct deputy *d)
{
	int r = deputy_stop(d);

	if (r == 0 && (d->signals_given != d->call.m.signals || signal_precedes_fork(d)))
		r = signals_let_in(d); /* This also delivers the other pending signals. */
	if (r == 0 && !d->signal)
		r = jobctl_wait(d);
	if (r > 0)
		d->call.phase = CALL_WAITS; /* The call waits for SIGCONT. */
	if (r != 0 || (!d->signal && d->signals_given == d->call.m.signals))
		return r;
	if (d->signal) { /* The process must come home first. */
		d->call.phase = CALL_WAITS;
		d->state = DEPUTY_HELD;
		return 1;
	}
	/* The guest made this call before it received the signal. At home there is almost no time between the two. Here
	 * the call may first have to carry megabytes, and a program that has set an alarm for a blocking call expects
	 * to be interrupted in that call. So the call starts, and does what it can without sleeping. Otherwise a thread
	 * that gets a new signal after each handler would never get past a call. Go sends signals that way until the
	 * thread has made progress. */
	d->call.cut = sysc_may_precede_handler(d->call.m.nr, d->call.m.args);
	if (d->call.cut)
		return 0;
	r = call_answer(d, -ERESTARTNOINTR_);
	if (r < 0)
		return r;
	return deputy_idle(d) < 0 ? -EIO : 1;
}

int call_conclude(struct deputy *d, int r)
{
	/* The stop of a deputy whose call waits needs no handling. */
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

	/* A reissued call remains the one to which the kernel's restart code belongs. A call without a thread is that
	 * of a young child that has ended, and the agent expects no answer to it. */
	if (r == 0 && threads_find(s, (pid_t)m.tid))
		r = call_reply(s, &m, -ERESTARTNOINTR_, (struct wire_bytes){0});
	return r;
}

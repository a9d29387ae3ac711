/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Bringing a process at home to a stop in which it can be taken, and letting it go again.
 * Promise: all its threads stand, outside of the vdso and before no signal, and their own registers are known; or it
 * goes on as if nothing had been. Only for the moment in which it answers questions with our registers does a SIGKILL
 * of this program end it. Must not: inject anything but brk(0) and a few questions.
 */
#include "freeze.h"
#include "pause.h"
#include "home/core/deputy.h"
#include "home/signal/ignored_signals.h"
#include "home/task/remote_memory.h"
#include "home/call/partial_io.h"
#include "home/call/restart.h"
#include "home/signal/jobctl.h"
#include "home/task/threads.h"

#include <errno.h>
#include <linux/prctl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/file.h"
#include "base/log.h"
#include "base/threads.h"
#include "image/alone.h"
#include "image/ending.h"
#include "wire/reasons.h"

#define GET_MDWE_ 66 /* PR_GET_MDWE, Linux 6.3 */
#define FREEZE_NS (500 * NSEC_PER_MSEC)
#define HURRY_NS (2 * NSEC_PER_MSEC)
#define LOOK_NS (5 * NSEC_PER_MSEC)
/* Once registers of ours are in place, giving up is worse than waiting: a busy machine may take this long. */
#define COME_BACK_NS (20 * NSEC_PER_SEC)
#define CLOCK_NS (2 * NSEC_PER_SEC)
#define MOMENT_NS 10000

static bool is_thread(const struct shepherd *s, pid_t tid)
{
	return access(proc_path(s->pid, "task/%d", tid), F_OK) == 0;
}

/* A process that clone() has made with another signal than SIGCHLD for its end is announced like a thread. */
static void let_child_go(struct deputy *d, uint64_t deadline)
{
	struct tracee t;

	tracee_init_child(&t, d->t.child, &d->t);
	if (tracee_wait(&t, deadline) < 0 || t.stop == TRACEE_ENDED || tracee_detach(&t, 0) < 0)
		log_warn("child %d of process %d could not be let go in order", d->t.child, d->s->pid);
	tracee_release(&t);
}

/* execve(2) kills the other threads, and waits until we have taken their ends. -ESRCH: the main thread ends. */
static int make_way(struct deputy *awaited)
{
	struct shepherd *s = awaited->s;
	_cleanup_free_ pid_t *tids = nullptr;
	ssize_t n = thread_list(s->pid, &tids);

	for (ssize_t i = 1; i < n; i++) {
		struct deputy *d = threads_find(s, tids[i]);
		struct tracee newborn;

		tracee_init(&newborn, tids[i]);
		if (d != awaited)
			tracee_take_end(d ? &d->t : &newborn);
	}
	return ending_thread(s->pid) ? -ESRCH : 0;
}

/* What was interrupted only has to be run to stand, before any instruction of its own. On a node with much to do it
 * would wait longer for that than for all the rest of the move, so it is hurried. Not at once: in a call that had just
 * begun it could see its own priority. */
static int wait_hurried(struct deputy *d, uint64_t deadline)
{
	uint64_t soon = clock_mono_ns() + HURRY_NS;
	struct prompt_saved saved = {0}, of_child;
	int r = tracee_poll(&d->t); /* of many that are stopped at once, few are still to stop */

	if (r != 0)
		return r < 0 ? r : 0;
	r = tracee_wait(&d->t, soon < deadline ? soon : deadline);
	if (r != -ETIMEDOUT || soon >= deadline)
		return r;
	prompt_raise(d->t.pid, &saved);
	do
		r = tracee_wait(&d->t, MIN(clock_mono_ns() + LOOK_NS, deadline));
	while (r == -ETIMEDOUT && clock_mono_ns() < deadline && (r = make_way(d)) == 0);
	of_child = saved;
	if (r == 0 && d->t.stop == TRACEE_CLONE)
		prompt_restore(d->t.child, &of_child); /* it has inherited that */
	prompt_restore(d->t.pid, &saved);
	return r;
}

/* The thread stands in clone(), and goes on to its next stop. A new thread joins the list. */
static int pass_birth(struct deputy *d, uint64_t deadline)
{
	struct deputy *child;
	int r;

	if (is_thread(d->s, d->t.child)) {
		child = threads_add(d->s, d->t.child);
		if (!child)
			return -ENOMEM;
		tracee_init_child(&child->t, d->t.child, &d->t);
	} else {
		let_child_go(d, deadline);
	}
	/* Any stop uses up an interrupt: kernel/signal.c, ptrace_stop(). */
	r = tracee_interrupt(&d->t);
	return r < 0 ? r : tracee_resume(&d->t, TRACEE_CONT, 0);
}

/* Waits for a stop. Threads that are made meanwhile join the list, standing at their beginning. */
static int await_stop(struct deputy *d, uint64_t deadline)
{
	int r = wait_hurried(d, deadline);

	while (r == 0 && d->t.stop == TRACEE_CLONE) {
		r = pass_birth(d, deadline);
		if (r == 0)
			r = wait_hurried(d, deadline);
	}
	return r;
}

static int just_made(const struct shepherd *s, struct err *e)
{
	return err_reason(e, REASON_BUSY, -EAGAIN, "process %d has just been made away from home", s->pid);
}

/* A thread that has executed a program has the main thread's id, and its own is gone. */
static int does_not_stop(const struct shepherd *s, int r, struct err *e)
{
	if (r == -ESRCH || r == -ECHILD)
		return inspect_refuse_exec(s->pid, e);
	return err_reason(e, REASON_UNINTERRUPTIBLE, r, "process %d does not stop: it waits in the kernel", s->pid);
}

static int seize(struct deputy *d, uint64_t deadline)
{
	int r;

	do
		r = tracee_seize_and_interrupt(&d->t, LOOK_NS);
	while (r == -ETIMEDOUT && clock_mono_ns() < deadline && (r = make_way(d)) == 0);
	/* A thread that has executed a program meanwhile has taken the place of the one that we asked for. */
	return r == -EPERM && d->t.pid == d->s->pid ? tracee_seize_and_interrupt(&d->t, LOOK_NS) : r;
}

/* Seizes the threads that are not in the list yet. 1: there was one. */
static int seize_new(struct shepherd *s, uint64_t deadline, struct err *e)
{
	_cleanup_free_ pid_t *tids = nullptr;
	ssize_t n = thread_list(s->pid, &tids);
	int found = 0;

	if (n < 0)
		return err_reason(e, REASON_NO_SUCH_PROCESS, -ESRCH, "process %d has just ended", s->pid);
	for (ssize_t i = 0; i < n; i++) {
		struct deputy *d;
		int r;

		if (threads_find(s, tids[i]))
			continue;
		d = threads_add(s, tids[i]);
		if (!d)
			return err_set(e, -ENOMEM, "out of memory");
		r = seize(d, deadline);
		if (r == 0) {
			found = 1;
			continue;
		}
		threads_remove(d);
		/* A thread may just have ended, or have been made by one that we trace: then it is announced. */
		if (i > 0 && (r == -ESRCH || r == -EPERM)) {
			found |= r == -EPERM;
			continue;
		}
		if (r == -ETIMEDOUT || ending_thread(s->pid)) /* only execve(2) holds up a tracer for long */
			return inspect_refuse_exec(s->pid, e);
		if (remote_memory_shepherd_of(tids[i]))
			return just_made(s, e);
		return err_reason(e, REASON_TRACED, r, "process %d cannot be traced: %s", tids[i], strerror(-r));
	}
	return found;
}

/* Until no thread is found that does not stand. */
static int stop_all(struct shepherd *s, uint64_t deadline, struct err *e)
{
	int r;

	while ((r = seize_new(s, deadline, e)) > 0) {
		if (clock_mono_ns() > deadline)
			return err_reason(e, REASON_BUSY, -EAGAIN, "process %d makes threads all the time", s->pid);
		for (size_t i = 0; i < s->threads_n; i++) {
			struct deputy *d = s->threads[i];

			r = d->t.stop == TRACEE_RUNNING ? await_stop(d, deadline) : 0;
			if (r < 0)
				return does_not_stop(s, r, e);
			if (d->t.stop != TRACEE_ENDED)
				continue;
			if (i == 0)
				return err_reason(e, REASON_NO_SUCH_PROCESS, -ESRCH, "process %d has just ended",
						  s->pid);
			threads_remove(d);
			i--;
		}
	}
	return r;
}

/* Unlike seize_new(), this passes over a thread that cannot be traced. Returns true if it has seized one. */
static bool seize_traceable(struct shepherd *s, uint64_t deadline)
{
	_cleanup_free_ pid_t *tids = nullptr;
	ssize_t n = thread_list(s->pid, &tids);
	size_t known = s->threads_n;

	for (ssize_t i = 0; i < n; i++) {
		struct deputy *d = threads_find(s, tids[i]) ? nullptr : threads_add(s, tids[i]);

		if (d && seize(d, deadline) < 0)
			threads_remove(d);
	}
	return s->threads_n > known;
}

uint64_t freeze_without_waiting(struct shepherd *s)
{
	uint64_t deadline = clock_mono_ns() + FREEZE_NS, delivered = 0;

	while (seize_traceable(s, deadline) && clock_mono_ns() < deadline)
		;
	/* The kernel tells of the main thread's end only after those of the others. */
	for (size_t i = s->threads_n; i-- > 0;) {
		struct deputy *d = s->threads[i];
		int r = tracee_poll(&d->t);

		if (r < 0 || d->t.stop == TRACEE_ENDED) {
			threads_remove(d);
		} else if (d->t.stop == TRACEE_CLONE) {
			(void)pass_birth(d, deadline); /* It fails only for a thread that is killed. */
		} else if (d->t.stop == TRACEE_SIGNAL && tracee_interrupt(&d->t) == 0) {
			delivered |= 1ULL << (d->t.sig - 1);
			(void)!tracee_resume(&d->t, TRACEE_CONT, d->t.sig);
		}
	}
	return delivered;
}

/* One thread, to a stop with no signal under way. */
static int stop_thread(struct deputy *d, uint64_t deadline, struct err *e)
{
	struct shepherd *s = d->s;
	int r;

	for (int tries = 0; tries < 100; tries++) {
		r = d->t.stop == TRACEE_RUNNING ? tracee_interrupt(&d->t) : 0;
		if (r == 0 && d->t.stop == TRACEE_RUNNING)
			r = await_stop(d, deadline);
		while (r == 0 && d->t.stop == TRACEE_SIGNAL) {
			r = tracee_resume(&d->t, TRACEE_CONT, d->t.sig);
			if (r == 0)
				r = await_stop(d, deadline);
		}
		if (r < 0)
			return does_not_stop(s, r, e);
		if (d->t.stop == TRACEE_ENDED)
			return d == s->threads[0] ? inspect_refuse_exec(s->pid, e) : 0;
		/* A signal under way goes first. For one that is ignored, the call that we have interrupted must not
		 * end. */
		ignored_forget(s);
		if (d->t.stop == TRACEE_GROUP || !tracee_signal_waits(&d->t) || ignored_waiting(d) >= 0)
			break;
		/* Interrupted anew at once it would stop again before the signal: kernel/signal.c, get_signal(). */
		r = tracee_resume(&d->t, TRACEE_CONT, 0);
		if (r == 0)
			r = await_stop(d, deadline);
		if (r == 0 && d->t.stop == TRACEE_SIGNAL)
			r = tracee_resume(&d->t, TRACEE_CONT, d->t.sig);
		if (r < 0)
			return err_set(e, r, "process %d cannot be resumed", s->pid);
	}
	if (d->t.stop == TRACEE_RUNNING)
		return err_reason(e, REASON_BUSY, -EAGAIN, "process %d gets signals all the time", s->pid);
	r = tracee_clarify(&d->t);
	if (r < 0)
		return does_not_stop(s, r, e);
	prompt_raise(d->t.pid, &d->prompt); /* not before it stands: it could see its own priority */
	return 0;
}

/* The same, and to a place where it can be taken: outside of the vdso. A thread that reads the clock all the time is
 * met there once in some twenty stops. (Single steps would lead it out as well, but for each the kernel switches twice
 * between it and us; and in a virtual machine the clock's numbers may change at each, which has the function begin
 * anew.) */
static int settle_thread(struct deputy *d, uint64_t deadline, struct err *e)
{
	struct shepherd *s = d->s;
	const uint64_t until = clock_mono_ns() + CLOCK_NS;
	struct regs regs;
	int r;

	for (;;) {
		r = stop_thread(d, deadline, e);
		if (r < 0 || d->t.stop == TRACEE_GROUP || d->t.stop == TRACEE_ENDED)
			return r;
		r = tracee_get_regs(&d->t, &regs);
		if (r == 0 && (REG_IP(&regs) < s->maps.vdso_start || REG_IP(&regs) >= s->maps.vdso_end))
			return 0;
		if (clock_mono_ns() >= until)
			return err_reason(e, REASON_BUSY, -EAGAIN, "process %d reads the clock all the time", s->pid);
		prompt_restore(d->t.pid, &d->prompt);
		if (r == 0)
			r = tracee_resume(&d->t, TRACEE_CONT, 0);
		if (r < 0)
			return err_set(e, r, "process %d cannot be resumed", s->pid);
		(void)nanosleep(&(struct timespec){.tv_nsec = MOMENT_NS}, nullptr);
		deadline = until;
	}
}

/* One that was let run may have ended, or have ended others by execve(2). */
static void forget_ended(struct shepherd *s)
{
	for (size_t i = s->threads_n; i-- > 1;) {
		if (s->threads[i]->t.stop == TRACEE_ENDED)
			threads_remove(s->threads[i]);
	}
}

int freeze_process(struct shepherd *s, struct err *e)
{
	uint64_t deadline = clock_mono_ns() + FREEZE_NS;
	struct regs regs;
	int r;

	s->frozen_ns = clock_mono_ns();
	if (!pause_hand_over(s))
		threads_clear(s);
	r = stop_all(s, deadline, e);
	/* Nobody traces a child that was made away from home while it passes to a shepherd of its own. */
	if (r == 0 && tracee_get_regs(main_tracee(s), &regs) == 0 && deputy_sleeps(&regs))
		return just_made(s, e);
	/* A thread that is let run for its signal may make another. */
	for (size_t i = 0; r == 0 && i < s->threads_n; i++)
		r = settle_thread(s->threads[i], deadline, e);
	forget_ended(s);
	for (size_t i = 0; r == 0 && i < s->threads_n; i++) {
		if (s->threads[i]->t.stop == TRACEE_GROUP && s->threads[0]->t.stop != TRACEE_GROUP)
			r = err_reason(e, REASON_BUSY, -EAGAIN, "process %d is just being stopped", s->pid);
		/* What the processor has told of it only this kernel can write into the handler's frame. */
		else if (s->threads[i]->t.stop == TRACEE_GROUP && tracee_fault_waits(&s->threads[i]->t))
			r = err_reason(e, REASON_BUSY, -EAGAIN, "process %d was stopped just as an instruction failed",
				       s->pid);
	}
	return r;
}

int freeze_outside_vdso(struct shepherd *s, struct err *e)
{
	uint64_t deadline = clock_mono_ns() + FREEZE_NS;
	struct regs regs;
	int r = 0, went_on = 0;

	for (size_t i = 0; r == 0 && i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];

		if (tracee_get_regs(&d->t, &regs) < 0 || REG_IP(&regs) < s->maps.vdso_start ||
		    REG_IP(&regs) >= s->maps.vdso_end)
			continue;
		went_on = 1;
		prompt_restore(d->t.pid, &d->prompt);
		r = d->t.stop != TRACEE_GROUP ? settle_thread(d, deadline, e)
					      : err_reason(e, REASON_BUSY, -EAGAIN,
							   "process %d was stopped while it reads the clock", s->pid);
	}
	forget_ended(s);
	return r < 0 ? r : went_on;
}

int freeze_leave(struct deputy *d, const struct regs *regs, uint64_t deadline)
{
	int r = partial_resume_at_home(d, regs, deadline);

	remote_memory_needed(d->t.pid, regs);
	prompt_restore(d->t.pid, &d->prompt);
	if (r != 0)
		return r < 0 ? r : 0;
	return tracee_leave(&d->t, regs, deadline);
}

/* Calls that give -EINTR to any stop, signal(7), those on a socket with a time limit among them: they are to be made
 * again, unless a handler runs before. That is what this code says, to the kernel as well as to us. */
static void mend_interrupted(struct regs *regs)
{
	const struct sysc_row *row = (int64_t)REG_CALL(regs) >= 0 ? sysc_row((unsigned)REG_CALL(regs)) : nullptr;

	if (row && (int64_t)REG_RESULT(regs) == -EINTR && row->cls == SYSC_FORWARD &&
	    (row->restart == SYSC_RESTART_NEVER || row->restart == SYSC_RESTART_SYS) &&
	    sysc_may_block((unsigned)REG_CALL(regs)))
		REG_RESULT(regs) = (uint64_t)-ERESTARTNOHAND_;
}

/* It was stopped, and not asked anything. */
static int look_again(struct deputy *d, struct regs *ret)
{
	int r = tracee_clarify(&d->t);

	if (r == 0)
		r = tracee_get_regs(&d->t, &d->image->regs);
	d->s->head.stopped = d->t.stop == TRACEE_GROUP;
	if (!tracee_is_compat(&d->t, &d->image->regs)) {
		partial_freeze(d);
		restart_name_call(d);
		if (!d->s->head.stopped)
			mend_interrupted(&d->image->regs);
	}
	*ret = d->image->regs;
	return r;
}

/* Another thread has executed a program, and taken this one's id. Nothing that we have noted is true of it. */
static void forget_main_thread(struct deputy *d)
{
	tracee_release(&d->t);
	d->image_taken = d->t.masked = d->t.exitkill = false;
	d->part.bytes = 0;
	d->state = d->t.stop != TRACEE_RUNNING || tracee_interrupt(&d->t) == 0 ? DEPUTY_LATE : DEPUTY_NONE;
}

/* Once freeze_take() has been there, the registers are those of the image: ours may be in place. Before that they are
 * the process's own. A thread that has yet to stop stays DEPUTY_LATE. */
static void give_back(struct deputy *d, uint64_t deadline)
{
	struct regs regs = d->image->regs;
	int r = d->t.stop == TRACEE_RUNNING ? tracee_poll(&d->t) : 0;

	if (r == -ECHILD && d != d->s->threads[0])
		forget_main_thread(d->s->threads[0]);
	if (r >= 0 && d->t.stop == TRACEE_CLONE)
		r = pass_birth(d, deadline);
	prompt_restore(d->t.pid, &d->prompt);
	tracee_let_end(&d->t);
	d->state = r >= 0 && d->t.stop == TRACEE_RUNNING ? DEPUTY_LATE : DEPUTY_NONE;
	if (r < 0 || d->t.stop == TRACEE_RUNNING || d->t.stop == TRACEE_ENDED)
		return;
	if (d->t.stop == TRACEE_SIGNAL && !d->image_taken)
		r = tracee_detach(&d->t, d->t.sig);
	else if (!d->image_taken)
		r = look_again(d, &regs);
	partial_for_home(d, &regs);
	if (r >= 0 && d->t.stop != TRACEE_RUNNING)
		r = freeze_leave(d, &regs, deadline);
	if (r == -ETIMEDOUT)
		d->state = DEPUTY_LATE;
	else if (r < 0 && !ending_thread(d->s->pid))
		log_warn("thread %d of process %d could not be let go in order", d->t.pid, d->s->pid);
}

void freeze_give_back(struct shepherd *s)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];

		if (d->t.stop == TRACEE_RUNNING && !d->t.asked)
			(void)!tracee_interrupt(&d->t);
		d->state = DEPUTY_LATE;
	}
	freeze_give_back_late(s);
}

void freeze_give_back_late(struct shepherd *s)
{
	uint64_t deadline = clock_mono_ns() + COME_BACK_NS;
	size_t known = s->threads_n;
	struct deputy *late = nullptr;

	for (size_t i = 0; i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];

		if (d->state == DEPUTY_LATE || i >= known) /* or it has just been made by such a one */
			give_back(d, deadline);
		if (d->state == DEPUTY_LATE)
			late = d;
	}
	/* A main thread that has ended before the others never stops. */
	if (late && make_way(late) < 0 && s->threads[0]->state == DEPUTY_LATE)
		s->threads[0]->state = DEPUTY_NONE;
}

/* What only the process itself can be asked for, by a call of (a0, address, size). The answer goes below the thread's
 * stack pointer, beyond the red zone, and what was there is put back. */
static int query_process(struct deputy *d, unsigned nr, uint64_t a0, uint64_t answer[4], int64_t *ret, struct err *e)
{
	uint64_t at = (REG_SP(&d->image->regs) - 512) & ~15ULL, saved[4];
	int r = tracee_read(&d->t, at, saved, sizeof(saved));

	*ret = -EFAULT;
	memset(answer, 0, sizeof(saved));
	if (r < 0)
		return 0; /* no stack there: nothing is lost by not asking */
	r = tracee_write(&d->t, at, answer, sizeof(saved));
	if (r == 0)
		r = tracee_syscall(&d->t, ret, nr, a0, at, sizeof(saved), 0, 0, 0);
	if (r == 0)
		r = tracee_read(&d->t, at, answer, sizeof(saved));
	if (tracee_write(&d->t, at, saved, sizeof(saved)) < 0)
		return err_set(e, -EFAULT, "the stack of process %d cannot be put back", d->s->pid);
	return r;
}

/* Timers on its CPU time, and segments of its own. */
static int ask_process(struct shepherd *s, struct err *e)
{
	static const struct {
		unsigned nr;
		uint64_t which;
		enum reason reason;
		const char *what;
	} asks[] = {
	    {SYS_getitimer, ITIMER_VIRTUAL, REASON_CPU_TIMER, "a timer on its own CPU time"},
	    {SYS_getitimer, ITIMER_PROF, REASON_CPU_TIMER, "a profiling timer"},
	    {SYS_modify_ldt, 0, REASON_LDT, "x86 segments of its own"},
	};
	uint64_t answer[4];
	int r = 0;

	for (size_t i = 0; r == 0 && i < ARRAY_SIZE(asks); i++) {
		int64_t v = 0;

		if (!sysc_row(asks[i].nr))
			continue;
		r = query_process(s->threads[0], asks[i].nr, asks[i].which, answer, &v, e);
		/* struct itimerval: interval, then the time that is left; modify_ldt: bytes of the table. */
		if (r == 0 && (asks[i].nr == SYS_getitimer ? v == 0 && (answer[2] || answer[3]) : v > 0))
			r = err_reason(e, asks[i].reason, -EBUSY, "process %d (%s) stays home: it has %s", s->pid,
				       s->facts.comm, asks[i].what);
	}
	return r;
}

/* After mlockall(MCL_FUTURE), which shows nowhere else, each new mapping is locked: then it cannot be emptied. */
static int ask_about_locking(struct shepherd *s, struct err *e)
{
	struct tracee *t = main_tracee(s);
	int64_t at = 0, v = 0, ignored;
	int r = tracee_syscall(t, &at, SYS_mmap, 0, IMAGE_PAGE, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, ~0ULL, 0);

	if (r == 0 && at > 0)
		r = tracee_syscall(t, &v, SYS_madvise, (uint64_t)at, IMAGE_PAGE, MADV_DONTNEED, 0, 0, 0);
	if (r == 0 && at > 0)
		r = tracee_syscall(t, &ignored, SYS_munmap, (uint64_t)at, IMAGE_PAGE, 0, 0, 0, 0);
	if (r < 0 || (at != -EAGAIN && v != -EINVAL))
		return r;
	return err_reason(e, REASON_LOCKED, -EBUSY, "process %d (%s) stays home: it locks all new memory (MCL_FUTURE)",
			  s->pid, s->facts.comm);
}

static int ask_about_executing(struct shepherd *s, struct err *e)
{
	int64_t v = 0;
	int r = tracee_syscall(main_tracee(s), &v, SYS_prctl, GET_MDWE_, 0, 0, 0, 0, 0);

	if (r < 0 || v <= 0)
		return r;
	return err_reason(e, REASON_SETTING, -EBUSY,
			  "process %d (%s) stays home: it may not make memory executable (PR_SET_MDWE)", s->pid,
			  s->facts.comm);
}

static int read_process(void *ctx, uint64_t addr, void *p, size_t n)
{
	return tracee_read(ctx, addr, p, n);
}

static int look_for_locks(struct shepherd *s, struct err *e)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		if (alone_holds_lock(&s->maps, s->threads[i]->image->robust_ptr, read_process, main_tracee(s)))
			return err_reason(
			    e, REASON_SHARED_MEMORY, -EBUSY,
			    "process %d (%s) stays home: it holds a robust mutex in a mapped file or in shared memory",
			    s->pid, s->facts.comm);
	}
	return 0;
}

/* It would trap our questions, too. */
static int look_for_dispatch(struct shepherd *s, struct err *e)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		if (tracee_dispatches_calls(&s->threads[i]->t))
			return err_reason(e, REASON_SETTING, -EBUSY,
					  "process %d (%s) stays home: it traps its own system calls "
					  "(PR_SET_SYSCALL_USER_DISPATCH)",
					  s->pid, s->facts.comm);
	}
	return 0;
}

/* Where the kernel tells the others that a thread has ended. The main thread's end is the process's. */
static int ask_tid_address(struct deputy *d, struct err *e)
{
	uint64_t answer[4];
	int64_t v;
	int r = query_process(d, SYS_prctl, PR_GET_TID_ADDRESS, answer, &v, e);

	if (r < 0 || v < 0)
		return err_set(e, r < 0 ? r : -ENOTSUP, "thread %d of process %d cannot say its tid address", d->t.pid,
			       d->s->pid);
	d->image->tid_address = answer[0];
	return 0;
}

static bool resumes_futex_wait(const struct regs *r)
{
	return (int64_t)REG_RESULT(r) == -ERESTART_RESTARTBLOCK_ &&
	       inspect_may_be_futex(REG_CALL(r), (const uint64_t[]){REG_ARG0(r), REG_ARG1(r), 0, REG_ARG3(r)});
}

static int take_thread(struct deputy *d, struct err *e)
{
	struct shepherd *s = d->s;
	const char *unported;
	int r = capture_thread(&d->t, d->image, e);

	if (r < 0)
		return r;
	d->image_taken = true;
	d->t.syscall_ip = main_tracee(s)->syscall_ip;
	if (tracee_is_compat(&d->t, &d->image->regs))
		return err_reason(e, REASON_COMPAT, -EBUSY, "process %d runs 32-bit code", s->pid);
	partial_freeze(d);
	restart_name_call(d);
	if (s->threads_n > 1 && resumes_futex_wait(&d->image->regs))
		return err_reason(e, REASON_BUSY, -EAGAIN, "process %d stays home: " INSPECT_TIMED_WAIT, s->pid,
				  d->t.pid);
	if (!s->head.stopped)
		mend_interrupted(&d->image->regs);
	unported = cpu_xstate_confines(d->image->xstate, d->image->xstate_len);
	if (unported)
		return err_reason(e, REASON_SETTING, -EBUSY, "process %d (%s) stays home: it uses %s", s->pid,
				  s->facts.comm, unported);
	r = tracee_mask_all(&d->t);
	return r < 0 ? err_set(e, r, "the signals of process %d cannot be blocked", s->pid) : 0;
}

/* While registers of ours are in place, the process must not go on with them if we are killed: rather it ends, too.
 * tracee_settle() undoes it. */
static int set_exitkill(struct shepherd *s)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < s->threads_n; i++)
		r = tracee_exitkill(&s->threads[i]->t, true);
	return r;
}

int freeze_take(struct shepherd *s, struct err *e)
{
	uint64_t deadline = clock_mono_ns() + COME_BACK_NS;
	struct tracee *t = main_tracee(s);
	int64_t brk = 0;
	int asked = 0, r;

	jobctl_begin(s, t->stop == TRACEE_GROUP);
	r = look_for_dispatch(s, e);
	if (r < 0)
		return r;
	r = tracee_find_syscall(t, s->maps.vdso_start, s->maps.vdso_end);
	/* For reap_threads(), and not before all threads stand: execve(2) in another one waits for this one's end, with
	 * a lock that PTRACE_SEIZE needs. */
	if (r == 0)
		r = tracee_hold_end(t);
	if (r == 0)
		r = set_exitkill(s);
	if (r < 0)
		return err_reason(e, REASON_NO_VDSO, r, "the vdso of process %d has no system call", s->pid);
	for (size_t i = 0; r == 0 && i < s->threads_n; i++)
		r = take_thread(s->threads[i], e);
	if (r < 0)
		return r;
	r = tracee_syscall(t, &brk, SYS_brk, 0, 0, 0, 0, 0, 0);
	if (r == 0)
		asked = ask_process(s, e);
	if (r == 0 && asked == 0)
		asked = ask_about_locking(s, e);
	if (r == 0 && asked == 0)
		asked = ask_about_executing(s, e);
	if (r == 0 && asked == 0)
		asked = look_for_locks(s, e);
	for (size_t i = 1; r == 0 && asked == 0 && i < s->threads_n; i++)
		asked = ask_tid_address(s->threads[i], e);
	if (r == 0 && fault_point(FAULT_SHEP_ASKED) < 0)
		r = -EIO;
	for (size_t i = 0; r == 0 && i < s->threads_n; i++)
		r = tracee_settle(&s->threads[i]->t, &s->threads[i]->image->regs, deadline);
	if (r < 0)
		return err_set(e, r, "process %d cannot be made to say its break: %s", s->pid, strerror(-r));
	s->head.mm.brk = (uint64_t)brk;
	for (size_t i = 0; i < s->threads_n; i++)
		partial_for_host(s->threads[i]);
	return asked;
}

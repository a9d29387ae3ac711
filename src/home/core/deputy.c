/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The deputy: the original task, without its memory, held by ptrace.
 * Promise: it only sleeps or makes a call of its guest, with its own signal mask; a signal that matters is never taken
 * from it without being delivered at home. Must not: have descriptors of ours inside.
 *
 *            STARTED         CALL            REPLY             2 ms
 *   NONE --------------> IDLE ------> BUSY ---------> PARKED --------> IDLE
 *                                     | ^ ^-------------'
 *                    we need it for a | |      CALL
 *                    call of our own  v |
 *                                    ASIDE
 *
 *   IDLE, PARKED --> STOPPED --> IDLE, at SIGCONT
 *   any --> HELD, by a signal or a call that only home can serve --> the process comes home
 *   at home: FINISHES --> NONE, if the move has cut a call short
 *
 * A call is injected at a `syscall` instruction of the vdso, with its buffers in a scratch mapping. Or it is posted
 * (mailbox.c): then the deputy goes from IDLE to BUSY and back without a stop. Either way nothing has to be hidden from
 * close_range() or dup2(), and each signal is seen before it acts.
 */
#include "deputy.h"
#include "home/dispatch.h"
#include "home/signal/actions.h"
#include "absent.h"
#include "buffers.h"
#include "calls.h"
#include "home/task/exec.h"
#include "home/signal/ignored_signals.h"
#include "link.h"
#include "mailbox.h"
#include "home/task/maxrss.h"
#include "home/move/postcopy.h"
#include "home/move/precopy.h"
#include "partial_io.h"
#include "home/loan/signals.h"
#include "home/signal/signals.h"
#include "home/signal/jobctl.h"
#include "home/task/threads.h"
#include "home/memory/unmapped.h"
#include "undo.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "image/capture.h"
#include "image/pages.h"
#include "base/fault.h"
#include "base/file.h"
#include "base/log.h"
#include "wire/reasons.h"

#define PART_BYTES (16ULL << 20) /* of memory are dropped at a time, in 1.5 ms */
#define PARTS_MOST 1024 /* of one mapping, which may be huge and empty */
#define PARTS_RESERVED 4 /* of one that cannot be accessed, and so is hardly ever full */
#define HUGE_PAGE (2ULL << 20)
#define STEP_NS (5 * NSEC_PER_SEC)
#define ASLEEP_MARK 0xd3b07e1f9a64c285ULL /* in a register that the call does not read; any rare value */
#define SETTLE_NS (2 * NSEC_PER_SEC)

uint64_t deputy_deadline(const struct deputy *d)
{
	return clock_mono_ns() + (shepherd_moves(d->s) ? STEP_NS : LINK_PATIENCE_NS);
}

static int keep_range(struct image_maps *kept, uint64_t start, uint64_t end)
{
	const struct image_vma v = {.start = start & ~(IMAGE_PAGE - 1),
				    .end = (end + IMAGE_PAGE - 1) & ~(IMAGE_PAGE - 1)};

	return v.start < v.end ? maps_replace(kept, &v) : 0;
}

/* All that the guest may still have to get. What the process has written into mappings of files goes in any case: it
 * was in the image, and would hide the file from a guest that gives such a page back. */
static int list_to_come(const struct shepherd *s, struct image_maps *ret)
{
	/* After a coming home that failed, what is left of a big mapping may be small. */
	uint64_t least = s->postcopy->held || s->postcopy->changed ? 0 : CAPTURE_LATER_PAGES * IMAGE_PAGE;
	int r = 0;

	for (size_t i = 0, n; r == 0 && i < s->maps.n; i += n ? n : 1) {
		const struct image_vma *v = &s->maps.v[i];

		n = maps_side_by_side(&s->maps, i, 0);
		if (n && v[n - 1].end - v->start >= least)
			r = maps_append(ret, &(struct image_vma){.start = v->start, .end = v[n - 1].end});
	}
	return r;
}

/* What has to stay. */
static int list_kept(const struct shepherd *s, struct image_maps *ret)
{
	int r = s->postcopy->kept ? list_to_come(s, ret) : 0;

	if (r == 0) /* ps(1) reads the arguments and the environment from the process's own stack */
		r = keep_range(ret, s->facts.mm.arg_start, s->facts.mm.env_end);
	if (r == 0)
		r = keep_range(ret, MAILBOX_AT, MAILBOX_AT + mailbox_size(s));
	for (size_t i = 0; r == 0 && i < s->maps.n; i++) {
		const struct image_vma *m = &s->maps.v[i];

		/* No fault brings back a page of a ring. */
		if (((m->flags & (VMA_VDSO | VMA_VVAR | VMA_SHARED)) && !(m->flags & VMA_NAMELESS)) ||
		    (m->flags & VMA_RING))
			r = keep_range(ret, m->start, m->end);
	}
	for (size_t i = 0; r == 0 && i < s->threads_n; i++) {
		const struct deputy *d = s->threads[i];
		uint64_t start, end;

		if (d->scratch)
			r = keep_range(ret, d->scratch, d->scratch + d->scratch_size + IMAGE_PAGE);
		if (r == 0 && buffers_in_place(d, &start, &end))
			r = keep_range(ret, start, end);
	}
	return r;
}

/* In few calls, each of which costs two stops: gaps make madvise(2) say -ENOMEM, but only after all the rest was
 * dropped. */
static int drop_range(struct deputy *d, const struct image_maps *kept, uint64_t at, uint64_t end)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i <= kept->n && at < end; i++) {
		uint64_t until = i < kept->n && kept->v[i].start < end ? kept->v[i].start : end;
		int64_t v;

		if (at < until)
			r = tracee_syscall(&d->t, &v, SYS_madvise, at, until - at, DONTNEED_LOCKED, 0, 0, 0);
		if (i < kept->n && kept->v[i].end > at)
			at = kept->v[i].end;
	}
	return r;
}

/* In a large mapping, where the next page is. Otherwise `at`. */
static uint64_t skip_empty(const struct shepherd *s, uint64_t at)
{
	const struct image_vma *v = maps_find(&s->maps, at);
	_cleanup_close_ int pagemap = v && !v->file && v->end - v->start >= 4 * PART_BYTES ? pages_open(s->pid) : -1;
	uint64_t next, pages;

	if (pagemap < 0 || !pages_can_skip(pagemap))
		return at;
	return pages_next(pagemap, at, v->end, 1, &next, &pages) < 0 ? at : next;
}

/* Up to where the mappings from `at` on make one part. */
static uint64_t part_end(const struct image_maps *maps, uint64_t at)
{
	uint64_t bytes = 0;

	for (size_t i = maps_above(maps->v, maps->n, sizeof(*maps->v), at); i < maps->n; i++) {
		const struct image_vma *v = &maps->v[i];
		uint64_t start = MAX(at, v->start);
		uint64_t most = MAX(PART_BYTES, (v->end - v->start) / (v->prot ? PARTS_MOST : PARTS_RESERVED));

		if (bytes + (v->end - start) > most)
			return (start + (most - MIN(bytes, most)) + HUGE_PAGE) / HUGE_PAGE * HUGE_PAGE;
		bytes += v->end - start;
	}
	return UINT64_MAX;
}

int deputy_drop_memory(struct deputy *d, uint64_t *at, uint64_t until_ns)
{
	_cleanup_(maps_release) struct image_maps kept = {0};
	const struct image_maps *maps = &d->s->maps;
	uint64_t end = maps->n ? maps->v[maps->n - 1].end : 0;
	int r = list_kept(d->s, &kept);

	for (*at = MAX(*at, maps->n ? maps->v[0].start : 0); r == 0 && *at < end;) {
		uint64_t from = *at;

		*at = until_ns == UINT64_MAX ? end : MIN(part_end(maps, skip_empty(d->s, from)), end);
		r = drop_range(d, &kept, from, *at);
		if (r == 0 && *at < end && clock_mono_ns() >= until_ns)
			return 1;
	}
	/* Of shared memory that only drops this task's view. */
	for (size_t i = 0; r == 0 && i < maps->n; i++) {
		const struct image_vma *m = &maps->v[i];
		int64_t v;

		if ((m->flags & VMA_NAMELESS) && !(m->flags & VMA_FILED) && maps_free(&kept, m->start, m->end))
			r = tracee_syscall(&d->t, &v, SYS_madvise, m->start, m->end - m->start, MADV_REMOVE, 0, 0, 0);
	}
	return r;
}

int deputy_empty(struct deputy *d)
{
	int r = absent_prepare(d);

	if (r == 0 && !d->s->postcopy->kept)
		absent_protect(d->s);
	return r < 0 ? r : deputy_drop_memory(d, &(uint64_t){0}, UINT64_MAX);
}

/* What the kernel would write into memory whenever the task is preempted. */
static int drop_rseq(struct deputy *d)
{
	int64_t v;

	return d->image->rseq.ptr ? tracee_syscall(&d->t, &v, SYS_rseq, d->image->rseq.ptr, d->image->rseq.len,
						   1 /* UNREGISTER */, d->image->rseq.sig, 0, 0)
				  : 0;
}

int deputy_ask_aside(struct deputy *d)
{
	bool for_move = d->s->postcopy->drop || d->s->precopy->state != PRECOPY_NONE;
	int r;

	if (d->state != DEPUTY_BUSY || d->call.cut || d->t.group_stop || !sysc_waits(d->call.m.nr))
		return 0;
	if (!for_move && partial_gathers(d)) /* only a move may cut that short */
		return 0;
	r = (d->call.met & CALL_MET_ASIDE) ? 0 : tracee_interrupt(&d->t);
	if (r < 0)
		return r;
	d->call.met |= CALL_MET_ASIDE;
	return 1;
}

/* One that stands aside does so for this, and before others. */
static struct deputy *find_free(const struct shepherd *s)
{
	struct deputy *found = NULL;

	for (size_t i = 0; i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];

		if (d->state == DEPUTY_ASIDE)
			return d;
		if (!found && (d->state == DEPUTY_IDLE || d->state == DEPUTY_PARKED))
			found = d;
	}
	return found;
}

struct deputy *deputy_borrow(struct shepherd *s, int *ret_error)
{
	struct deputy *d = find_free(s);
	int r = d ? deputy_stop(d) : 0;

	if (d && r == 0)
		r = tracee_mask_all(&d->t);
	for (size_t i = 0; !d && r == 0 && i < s->threads_n; i++)
		r = deputy_ask_aside(s->threads[i]);
	*ret_error = r < 0 ? r : 0;
	return r < 0 ? NULL : d;
}

int deputy_give_back(struct deputy *d)
{
	int r = tracee_unmask(&d->t);

	return r < 0 || d->state == DEPUTY_ASIDE ? r : deputy_idle(d);
}

int deputy_is_free(struct shepherd *s)
{
	int r;

	precopy_make_room(s);
	r = postcopy_drop(s);
	if (r == 0)
		r = unmapped_drop_soon(s);
	return r < 0 ? r : maxrss_count_soon(s);
}

int deputy_make(struct shepherd *s, struct err *e)
{
	int r = 0;

	mailbox_forget(s);
	ignored_forget(s);
	for (size_t i = 0; r == 0 && i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];

		d->t.patience_ns = LINK_PATIENCE_NS;
		r = tracee_exitkill(&d->t, true);
		if (r == 0)
			r = tracee_mask_all(&d->t);
		if (r == 0)
			r = drop_rseq(d);
		d->scratch = 0;
		d->scratch_size = 0;
	}
	if (r == 0)
		r = deputy_empty(s->threads[0]);
	/* Segments and flags of a task; the rest is set for each call. */
	for (size_t i = 0; r == 0 && i < s->threads_n; i++)
		r = tracee_get_regs(&s->threads[i]->t, &s->threads[i]->idle_regs);
	if (r == 0 && fault_point(FAULT_SHEP_DEPUTY) < 0)
		r = -EIO;
	for (size_t i = 0; r == 0 && i < s->threads_n; i++)
		r = deputy_idle(s->threads[i]);
	return r < 0 ? err_set(e, r, "process %d cannot be made a deputy: %s", s->pid, strerror(-r)) : 0;
}

int deputy_idle_all(struct shepherd *s)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < s->threads_n; i++) {
		if (s->threads[i]->t.stop != TRACEE_RUNNING && s->threads[i]->state != DEPUTY_BUSY)
			r = deputy_idle(s->threads[i]);
	}
	/* SIGCONT may have met the move in a thread that is in a call. */
	return r < 0 ? r : jobctl_tell(s);
}

struct regs deputy_asleep(const struct deputy *d)
{
	struct regs regs = d->idle_regs;

	regs_set_call(&regs, d->t.syscall_ip, SYS_WAIT_FOR_SIGNAL, (const uint64_t[6]){[5] = ASLEEP_MARK});
	return regs;
}

bool deputy_sleeps(const struct regs *regs)
{
	return REG_ARG5(regs) == ASLEEP_MARK;
}

int deputy_pause(struct deputy *d)
{
	struct regs regs = deputy_asleep(d);
	int r = mailbox_send_there(d);

	if (r > 0)
		d->state = DEPUTY_IDLE;
	if (r != 0)
		return r < 0 ? r : 0;
	r = tracee_set_regs(&d->t, &regs);
	if (r == 0 && !d->unborn)
		r = tracee_unmask(&d->t);
	if (r == 0)
		r = tracee_resume(&d->t, TRACEE_CONT, 0);
	if (r == 0)
		d->state = DEPUTY_IDLE;
	return r;
}

int deputy_idle(struct deputy *d)
{
	int r = deputy_is_held(d) ? 0 : jobctl_wait(d);

	if (r != 0)
		return r < 0 ? r : 0;
	if (deputy_is_held(d)) { /* a second signal would take the place of the first */
		d->state = DEPUTY_HELD;
		return 0;
	}
	return deputy_pause(d);
}

bool deputy_obeys_end(struct shepherd *s)
{
	uint64_t deadline = clock_mono_ns() + STEP_NS;
	struct deputy *d = NULL;
	struct tracee *t;
	int r = 0, only = 0; /* the one signal that it may take, if it has others with handlers */

	/* One that is stopped ends when it is let go on; one that has another signal to take may have other plans. */
	if (s->head.stopped || exec_under_way(s))
		return false;
	for (size_t i = 0; !d && i < s->threads_n; i++) {
		only = signals_fatal_behind_pile(s->threads[i]);
		if (only || (!threads_signal_held(s) && signals_fatal_waits(s->threads[i])))
			d = s->threads[i];
	}
	if (!d)
		return false;
	undo_note_effect(s, EFFECT_SIGNAL, NULL);
	t = &d->t;
	if (t->stop != TRACEE_RUNNING)
		r = tracee_unmask(t);
	if (r == 0 && t->stop != TRACEE_RUNNING) /* what it stood before is none of this */
		r = tracee_resume(t, TRACEE_CONT, 0);
	while (r == 0 && !deputy_ends(s) && clock_mono_ns() < deadline) {
		r = tracee_wait(t, clock_mono_ns() + NSEC_PER_MSEC);
		if (r == 0 && t->stop != TRACEE_ENDED)
			r = tracee_resume(t, TRACEE_CONT,
					  t->stop == TRACEE_SIGNAL && (!only || t->sig == only) ? t->sig : 0);
		else if (r == -ETIMEDOUT)
			r = 0;
	}
	return true;
}

/* The guest has the signal; its call, if it was in one, has been cut off or is done. */
static void signal_given(struct deputy *d)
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
		deputy_lost(s, "the deputy cannot be resumed");
}

/* The call has left the kernel, with a result or with a restart code. */
static void call_left(struct deputy *d, int64_t ret)
{
	struct shepherd *s = d->s;
	const struct sysc_row *row = sysc_row(d->call.m.nr);

	d->call.has_run = true;
	if (partial_add(d, &ret) ? partial_next(d) : partial_after(d, ret)) {
		if (call_rerun(d) < 0)
			deputy_lost(s, "the rest of the call cannot be made");
		return;
	}
	if ((d->call.met & CALL_MET_ASIDE) && (image_is_restart(ret) || ret == -EINTR)) {
		if (call_step_aside(d, ret) < 0)
			deputy_lost(s, "the call cannot be made again");
		return;
	}
	if (image_is_restart(ret) && !d->call.cut) {
		/* A signal is there. It shows at the next stop, or the kernel restarts the call by itself. */
		(void)!tracee_resume(&d->t, TRACEE_TO_SYSCALL, 0);
		return;
	}
	if (ret == -EINTR && !d->call.cut && (d->call.met & CALL_MET_IGNORED) && row &&
	    row->restart == SYSC_RESTART_NEVER) {
		if (call_rerun(d) < 0)
			deputy_lost(s, "the call cannot be made again");
		return;
	}
	if (call_finish(d, ret) < 0)
		deputy_lost(s, "the result cannot be sent");
}

static void at_exit(struct deputy *d)
{
	struct regs regs;

	if (tracee_get_regs(&d->t, &regs) == 0) /* else it was killed: the end follows */
		call_left(d, (int64_t)REG_RESULT(&regs));
}

/* Job control stops it or lets it go on, or an interrupt of ours has come late. */
static void at_event(struct deputy *d)
{
	bool stopped = d->t.stop == TRACEE_GROUP;
	int r;

	if (d->state == DEPUTY_BUSY) {
		r = jobctl_tell(d->s);
		if (r == 0)
			r = tracee_resume(&d->t, stopped ? TRACEE_LISTEN : TRACEE_TO_SYSCALL, 0);
	} else {
		r = stopped ? deputy_idle(d) : jobctl_ended(d);
	}
	if (r < 0 && r != -ESRCH)
		deputy_lost(d->s, "the deputy cannot be resumed");
}

/* A stop has come before a posted call was begun: it is looked at first, as that of any idle deputy. */
static int post_again(struct deputy *d)
{
	int r = deputy_take_stop(d);

	if (r == 0 && (d->call.met & CALL_MET_ASIDE))
		r = deputy_is_free(d->s);
	return r < 0 ? r : call_at_last(d);
}

/* A signal or job control has stopped it behind a posted call. That acts before the call returns. */
static int finish_posted(struct deputy *d)
{
	uint64_t given = d->signals_given, ignored = d->signals_ignored;
	int r = deputy_take_stop(d);

	d->state = DEPUTY_BUSY;
	if (r < 0)
		return r;
	if (d->call.result != -EINTR || ignored == d->signals_ignored || given != d->signals_given || d->signal ||
	    d->t.group_stop)
		return call_finish(d, d->call.result);
	d->call.undisturbed = true; /* untraced, it would not have been woken */
	return call_rerun(d);
}

/* It has stopped while its call was posted. True: that is a stop like any in an injected call now. */
static bool at_mailbox(struct deputy *d)
{
	int where, r;

	if (mailbox_ignores(d))
		return false;
	r = where = mailbox_withdraw(d);
	if (where == MAILBOX_WITHIN && d->t.stop != TRACEE_EVENT)
		return true;
	if (where == MAILBOX_BEFORE) {
		if (d->call.loan.resets && d->t.stop == TRACEE_SIGNAL)
			signal_loan_has_delayed(d->s);
		r = post_again(d);
	} else if (where == MAILBOX_BEHIND && d->t.stop != TRACEE_EVENT) {
		r = finish_posted(d);
	} else if (where >= 0) { /* an interrupt stops an injected call at its end */
		d->state = DEPUTY_BUSY;
		d->call.phase = CALL_MADE;
		r = jobctl_tell(d->s);
		if (r == 0 && where == MAILBOX_WITHIN)
			at_exit(d);
		else if (r == 0)
			call_left(d, d->call.result);
	}
	if (r < 0 && r != -ESRCH)
		deputy_lost(d->s, "the deputy cannot go on with its call");
	return false;
}

void deputy_read_mail(struct shepherd *s)
{
	struct deputy *d = mailbox_take(s);
	int r = d ? actions_tell(d) : 0;

	if (d && r == 0) {
		signal_loan_blocked(d);
		r = call_finish(d, d->call.result);
	}
	if (r == 0)
		r = signal_loan_settle(s);
	s->mail = d && s->threads_n > 1;
	if (r < 0 && r != -ESRCH)
		deputy_lost(s, "the result cannot be sent");
}

void deputy_look(struct deputy *d)
{
	struct shepherd *s = d->s;

	if (d->call.phase == CALL_POSTED && d->t.stop != TRACEE_RUNNING && d->t.stop != TRACEE_ENDED && !at_mailbox(d))
		return;
	switch (d->t.stop) {
	case TRACEE_ENDED:
		process_ended(s);
		break;
	case TRACEE_ENTER:
		(void)!call_entered(d);
		break;
	case TRACEE_EXIT:
		at_exit(d);
		break;
	case TRACEE_SIGNAL:
	case TRACEE_STEP:
		if (signals_arrived(d) == ARRIVAL_GIVEN)
			signal_given(d);
		break;
	case TRACEE_EVENT:
	case TRACEE_GROUP:
		at_event(d);
		break;
	default:
		break;
	}
}

int deputy_stop(struct deputy *d)
{
	if (d->signal_timer) {
		loop_remove(d->signal_timer);
		d->signal_timer = NULL;
	}
	while (d->t.stop == TRACEE_RUNNING) {
		int r = tracee_interrupt(&d->t);

		if (r == 0)
			r = tracee_wait(&d->t, deputy_deadline(d));
		if (r < 0)
			return r;
		if (d->t.stop == TRACEE_ENDED)
			process_ended(d->s);
		r = signal_loan_unblock(d);
		if (r < 0)
			return r;
		if (d->t.stop == TRACEE_SIGNAL)
			(void)signals_arrived(d);
		else if (d->t.stop == TRACEE_EVENT || d->t.stop == TRACEE_GROUP)
			r = jobctl_tell(d->s);
		if (r < 0)
			return r;
	}
	return 0;
}

int deputy_take_stop(struct deputy *d)
{
	if (d->t.stop == TRACEE_ENDED)
		process_ended(d->s);
	if (d->t.stop == TRACEE_SIGNAL)
		(void)signals_arrived(d);
	return deputy_stop(d);
}

/* The deputy stands, and its call was posted: that is done, given back, or like an injected one. */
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

int deputy_settle(struct deputy *d, int64_t *ret, struct err *e)
{
	struct shepherd *s = d->s;
	uint64_t deadline = clock_mono_ns() + SETTLE_NS;
	int r = 0;

	/* Held at a signal, the result is known; stopped by job control, that it is to go on. The signal for which the
	 * call has left the kernel may come only now. */
	while (d->call.phase == CALL_POSTED ||
	       (d->call.phase != CALL_DONE && d->t.stop != TRACEE_EXIT && d->t.stop != TRACEE_GROUP)) {
		if (d->call.phase == CALL_POSTED && d->t.stop != TRACEE_RUNNING) {
			r = settle_posted(d);
		} else if (d->t.stop == TRACEE_SIGNAL) {
			(void)signals_arrived(d);
		} else if (d->t.stop == TRACEE_RUNNING) {
			r = tracee_interrupt(&d->t);
			if (r == 0)
				r = tracee_wait(&d->t, deadline);
		} else if (d->t.stop == TRACEE_EVENT) {
			/* It is about to make the call again, after a signal that it did not take. */
			r = call_note_result(d);
		} else {
			r = tracee_resume(&d->t, TRACEE_TO_SYSCALL, 0);
		}
		if (r < 0)
			return err_reason(e, REASON_UNINTERRUPTIBLE, r, "call %s of process %d cannot be interrupted",
					  sysc_name(d->call.m.nr), s->pid);
		if (d->t.stop == TRACEE_ENDED)
			process_ended(s);
	}
	r = d->call.phase == CALL_DONE ? 0 : call_note_result(d);
	if (r < 0)
		return err_set(e, r, "the deputy's registers cannot be read");
	*ret = d->call.result;
	return 0;
}

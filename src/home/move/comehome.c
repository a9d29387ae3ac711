/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * From a host to home.
 * Promise: the guest on the host is ended only after the process is whole again at home; a failure before that leaves
 * it on the host. Afterwards nothing of the shepherd is left in the process. Must not: lose the signal that it came
 * home for.
 */
#include "comehome.h"
#include "exit.h"
#include "freeze.h"
#include "freeze_guest.h"
#include "home/call/partial_io.h"
#include "home/call/procfs.h"
#include "home/call/restart.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/absent.h"
#include "home/core/daemon.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/core/home_request.h"
#include "home/core/transfer.h"
#include "home/host/messages.h"
#include "home/host/status.h"
#include "home/loan/late_errors.h"
#include "home/loan/loans.h"
#include "home/memory/empty.h"
#include "home/memory/leases.h"
#include "home/memory/mappings.h"
#include "home/memory/postcopy.h"
#include "home/memory/precopy.h"
#include "home/signal/signals.h"
#include "home/signal/stop.h"
#include "home/spill/spill.h"
#include "home/task/follow.h"
#include "home/task/maxrss.h"
#include "home/time/coarse_clock.h"
#include "home/transport/link.h"
#include "retry.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/freezer.h"
#include "base/log.h"
#include "base/sock.h"
#include "wire/reasons.h"

#define LEAVE_NS LINK_PATIENCE_NS /* to give up kills the process, which may be throttled */

/* Changes with whatever a deputy does. */
static uint64_t count_stops(const struct shepherd *s)
{
	uint64_t stops = (uint64_t)s->threads_n << 48;

	for (size_t i = 0; i < s->threads_n; i++)
		stops += s->threads[i]->t.stops;
	return stops;
}

/* While the host looks at the guest. */
static int look_at_deputy(struct shepherd *s, struct builder *b, struct err *e)
{
	const struct image_maps *now = mappings_now(s, e);

	return now ? builder_set_current(b, now, e) : e->code;
}

/* The host looks at the guest's pages meanwhile. What it sends goes first, or it would have to wait. */
static int use_pause(struct shepherd *s, struct builder *b, struct err *e)
{
	int r = 1;

	while (r > 0 && !link_pending(s->link) && !sock_has_input(link_fd(s->link)))
		r = builder_use_pause(b, e);
	return MIN(r, 0);
}

/* Receives the image into the deputy. What it leaves to later is noted. */
static int receive_image(struct shepherd *s, struct builder *b, struct buf *later, struct missing *spilled,
			 struct err *e)
{
	for (uint64_t looked = 0;;) {
		struct wire_header h;
		const uint8_t *body;
		bool laid_out;
		int r = b->laid_out || looked == count_stops(s) ? 0 : look_at_deputy(s, b, e);

		if (r == 0)
			r = use_pause(s, b, e);
		if (r < 0)
			return r;
		looked = b->laid_out ? 0 : count_stops(s);
		r = shepherd_recv_from(s, s->link, &h, &body); /* the only whole copy is there */
		if (r < 0)
			return r;
		r = shepherd_frame(s, &h, body);
		if (r < 0) /* it may have brought what the guest has written */
			return shepherd_refuse(s, &h, r);
		if (r > 0)
			continue;
		if (h.type == WIRE_IMAGE_SPILLED ||
		    h.type == WIRE_IMAGE_LATER) { /* the latter: it was to go on to another host */
			if ((h.type == WIRE_IMAGE_LATER ? postcopy_note(later, body, h.length)
							: missing_add_spilled(spilled, body, h.length)) < 0)
				return err_reason(e, REASON_PROTOCOL, -EPROTO, "the image is malformed");
			continue;
		}
		laid_out = b->laid_out;
		r = builder_frame(b, &h, body, e);
		if (b->laid_out != laid_out)
			undo_check_mappings(s);
		if (r != 0)
			return r < 0 ? r : 0;
	}
}

static int rebuild_memory(struct shepherd *s, struct builder *b, struct err *e)
{
	_cleanup_(missing_release) struct missing spilled = {0};
	struct buf later;
	int r;

	buf_init(&later, 0);
	r = receive_image(s, b, &later, &spilled, e);
	if (r == 0)
		r = spill_bring_home(s, &spilled, e);
	if (r == 0)
		r = postcopy_fetch(s, &later, e);
	buf_release(&later);
	return r;
}

int shepherd_drain_image(struct shepherd *s)
{
	struct wire_header h;
	const uint8_t *body;
	int r;

	do {
		r = shepherd_recv_from(s, s->link, &h, &body);
		if (r < 0)
			return r;
		/* A call or a page that the guest waits for comes before its image. */
		r = shepherd_frame(s, &h, body);
		if (r < 0)
			return shepherd_refuse(s, &h, r);
	} while (h.type != WIRE_IMAGE_END);
	return 0;
}

/* What has no handler that could begin at once. */
static int requeue_signal(struct deputy *d, struct err *e)
{
	int r;

	if (!d->signal || d->signal == SIGNAL_QUEUED)
		return 0;
	r = signals_queue_anew(d, &d->held, false);
	if (r == 0)
		d->signal = SIGNAL_QUEUED;
	return r < 0 ? err_set(e, r, "signal %d cannot be queued again: %s", d->held.si_signo, strerror(-r)) : 0;
}

/* Takes what waits of a signal, which is blocked, off the queue. 1; 0: nothing does. */
static int take_waiting(struct deputy *d, int sig, siginfo_t *ret)
{
	const struct {
		uint64_t set;
		struct timespec at_once;
	} ask = {.set = 1ULL << (sig - 1)};
	int64_t at = 0, v = 0, ignored;
	int r = tracee_syscall(&d->t, &at, SYS_mmap, 0, IMAGE_PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS,
			       ~0ULL, 0);
	uint64_t page = (uint64_t)at, info = page + IMAGE_PAGE / 2;

	if (r == 0)
		r = tracee_write(&d->t, page, &ask, sizeof(ask));
	if (r == 0)
		r = tracee_syscall(&d->t, &v, SYS_rt_sigtimedwait, page, info, page + sizeof(ask.set), sizeof(ask.set),
				   0, 0);
	if (r == 0 && v == sig)
		r = tracee_read(&d->t, info, ret, sizeof(*ret));
	if (r == 0)
		r = tracee_syscall(&d->t, &ignored, SYS_munmap, page, IMAGE_PAGE, 0, 0, 0, 0);
	return r < 0 ? r : v == sig;
}

/* What was passed on to the first thread, which did not take it before it has come home, tells of us as its sender. */
static int requeue_passed_on(struct deputy *d, struct err *e)
{
	int r = 0;

	for (int sig = 1; d == d->s->threads[0] && r >= 0 && sig <= SIGRTMAX; sig++) {
		siginfo_t *sent = signals_passed_on(d->s, sig), waiting;

		if (!sent->si_signo)
			continue;
		r = take_waiting(d, sig, &waiting);
		if (r > 0)
			r = signals_queue_anew(d, signals_is_ours(&waiting) ? sent : &waiting, false);
		sent->si_signo = 0;
	}
	return r < 0 ? err_set(e, r, "a signal cannot be queued again: %s", strerror(-r)) : 0;
}

/* A handler that finds no stack becomes a SIGSEGV: kernel/signal.c, signal_setup_done(), force_sig_info_to_task(). Its
 * own handler may know what to do about that; else it is the end, whatever was said about the signal. */
static int fault_for_stack(struct deputy *d, struct err *e)
{
	siginfo_t info = {.si_signo = SIGSEGV, .si_code = SI_KERNEL};
	uint64_t bit = 1ULL << (SIGSEGV - 1);
	bool last;
	int r;

	if (!d->no_stack)
		return 0;
	r = inspect_signals(d->t.pid, &d->s->facts);
	last = d->no_stack == SIGSEGV || !(d->s->facts.sig_caught & bit) || (d->t.saved_mask & bit);
	if (r == 0)
		r = signals_queue_anew(d, &info, last);
	if (r < 0)
		return err_set(e, r, "SIGSEGV cannot be queued: %s", strerror(-r));
	if (last)
		d->t.saved_mask &= ~bit;
	d->no_stack = 0;
	return 0;
}

/* What the kernel knows of the thread already need not be said again. */
static int make_thread_whole(struct deputy *d, struct builder *b, struct err *e)
{
	struct image_thread *image = image_threads_find(&b->threads, d->t.pid);
	int r;

	if (!image)
		return err_reason(e, REASON_PROTOCOL, -EPROTO, "the image has no thread %d", d->t.pid);
	if (image->robust_ptr == d->image->robust_ptr && image->robust_len == d->image->robust_len)
		image->robust_len = 0;
	if (image->tid_address == d->image->tid_address)
		image->tid_address = 0;
	r = tracee_mask_all(&d->t);
	if (r == 0)
		r = builder_finish_thread(b, &d->t, image, e);
	if (r == 0) {
		partial_for_home(d, &image->regs);
		restart_come_home(d, &image->regs);
	}
	if (r == 0 && d->signal && d->signal != SIGNAL_QUEUED)
		r = signals_begin_at_home(d, &image->regs);
	if (r > 0)
		r = requeue_signal(d, e);
	if (r == 0)
		r = requeue_passed_on(d, e);
	return r < 0 ? r : fault_for_stack(d, e);
}

static int make_whole(struct shepherd *s, struct builder *b, struct err *e)
{
	int r = spill_refuse_home(s, e);

	absent_end();
	if (r == 0)
		r = tracee_mask_all(main_tracee(s));
	if (r == 0)
		r = builder_init_deputy(b, main_tracee(s), &s->maps);
	b->keeps = !s->guarded; /* whose guards would stay, too */
	b->holds = s->postcopy->held;
	b->room = s->precopy->kept || s->postcopy->held ? &s->precopy->room : nullptr;
	if (r == 0)
		r = rebuild_memory(s, b, e);
	if (fate_is_pending(s))
		return -ECANCELED;
	if (r == 0)
		r = builder_finish(b, e);
	if (r == 0 && b->threads.n != s->threads_n)
		r = err_reason(e, REASON_PROTOCOL, -EPROTO, "the image has other threads than the process");
	for (size_t i = 0; r == 0 && i < s->threads_n; i++)
		r = make_thread_whole(s->threads[i], b, e);
	coarse_clock_catch_up(s);
	if (r == 0 && fault_point(FAULT_SHEP_REBUILT) < 0)
		r = err_reason(e, REASON_FAULT, -EIO, "fault point shep-rebuilt");
	if (r < 0 && !e->code)
		(void)err_set(e, r, "the process cannot be made whole at home: %s", strerror(-r));
	return r;
}

/* The guest goes on where it was, and the deputy becomes one again. Both stand still if a signal is held. */
static int stay_away(struct shepherd *s, struct builder *b, const struct err *e)
{
	struct err again = {0};

	if ((b->ruined && b->holds) || deputy_ends(s)) /* its parent is not to wait for the rest of the image */
		return deputy_lost(s, e->text);
	log_warn("process %d stays on %s: %s", s->pid, s->host, e->text);
	shepherd_say_moved(s, e, 0);
	(void)!builder_drop_stub(b);
	if (!b->complete && shepherd_drain_image(s) < 0)
		return -ECANCELED;
	/* What was rebuilt so far has the image's mappings: drop their memory again. */
	for (size_t i = 0; i < s->threads_n; i++) {
		const struct image_thread *image = image_threads_find(&b->threads, s->threads[i]->t.pid);

		if (image) /* registered again, if it came so far */
			s->threads[i]->image->rseq = image->rseq;
	}
	if (maps_read(&s->maps, s->pid, true, &again) < 0)
		return deputy_lost(s, again.text);
	if (shepherd_thaw_guest(s) < 0)
		return -ECANCELED;
	s->state = SHEPHERD_RUNS;
	if (retry_later(s, e) < 0)
		return -ECANCELED;
	/* Only now: a deputy that becomes idle may have a signal, which the guest can have until the next try. */
	if (deputy_make(s, &again) < 0)
		return deputy_lost(s, again.text);
	if (b->complete) /* its threads have got what only the image has */
		undo_note_effect(s, EFFECT_UNMAP, nullptr);
	precopy_forget(s);
	mappings_forget(s);
	s->postcopy->changed |= s->postcopy->held;
	s->postcopy->held = false;
	s->heard_ns = clock_mono_ns();
	return 0;
}

/* Those that are about to call clone(), or the others. */
static int leave_threads(struct shepherd *s, struct builder *b, bool cloning, uint64_t deadline)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < s->threads_n; i++) {
		const struct regs *regs = &image_threads_find(&b->threads, s->threads[i]->t.pid)->regs;

		if ((REG_CALL(regs) == SYS_clone) == cloning)
			r = freeze_leave(s->threads[i], regs, deadline);
	}
	return r;
}

/* Once all are settled the process goes on rightly, whatever becomes of us. */
static int let_go(struct shepherd *s, struct builder *b)
{
	uint64_t deadline = clock_mono_ns() + LEAVE_NS;
	int r = 0;

	for (size_t i = 0; r == 0 && i < s->threads_n; i++)
		r = tracee_settle(&s->threads[i]->t, &image_threads_find(&b->threads, s->threads[i]->t.pid)->regs,
				  deadline);
	follow_if_failed(s);
	/* The child of clone() may trace the other threads, as LeakSanitizer's does. It cannot while we do. */
	if (r == 0)
		r = leave_threads(s, b, false, deadline);
	return r < 0 ? r : leave_threads(s, b, true, deadline);
}

void shepherd_is_home(struct shepherd *s, unsigned reason, const struct err *e, uint64_t freeze_ns)
{
	bool by_call = s->request->nr || reason == REASON_CALL_HOME; /* read() has the number 0 */

	late_errors_tell_owner(s);
	(void)strcpy(s->host, "");
	shepherd_say_status(s);
	shepherd_say_moved(s, e, freeze_ns);
	shepherd_end(s, HELPER_END_HOME, reason, "process %d (%s) is home: %s%s%s", s->pid, s->facts.comm,
		     reason_sentence(reason), by_call ? ": " : "", by_call ? sysc_name(s->request->nr) : "");
}

int shepherd_come_home(struct shepherd *s, unsigned reason)
{
	struct err e = {0};

	if (shepherd_refuse_frozen(s, &e) < 0) {
		if (s->precopy->state != PRECOPY_READY) /* else its memory has come, and the order waits */
			shepherd_say_moved(s, &e, 0);
		retry_after_thaw(s);
		return 0;
	}
	if (spill_refuse_home(s, &e) < 0) {
		shepherd_say_moved(s, &e, 0);
		if (retry_later(s, &e) < 0)
			return -ECANCELED;
		if (s->head.stopped && deputy_idle_all(s) < 0) /* shepherd_thaw_guest() may have left it standing */
			return deputy_lost(s, "a deputy cannot be resumed");
		return 0;
	}
	s->postcopy->held = postcopy_hold(s);
	if (!mappings_are_known(s)) /* better now than in the freeze */
		(void)mappings_now(s, nullptr);
	if (shepherd_freeze_guest(s,
				  s->postcopy->held  ? FREEZE_HELD
				  : s->precopy->kept ? FREEZE_PRECOPIED
						     : FREEZE_WHOLE,
				  &e) < 0) {
		if (fate_is_pending(s))
			return -ECANCELED;
		log_warn("process %d stays on %s: %s", s->pid, s->host, e.text);
		if (s->postcopy->held)
			precopy_forget(s);
		s->postcopy->held = false;
		shepherd_say_moved(s, &e, 0);
		return retry_later(s, &e);
	}
	return shepherd_take_home(s, reason);
}

static void free_builder(struct builder **b)
{
	if (*b)
		builder_release(*b);
	free(*b);
}

int shepherd_take_home(struct shepherd *s, unsigned reason)
{
	_cleanup_(free_builder) struct builder *b = calloc(1, sizeof(*b));
	struct err e = {0};
	uint64_t freeze_ns;
	int r;

	if (!b)
		return deputy_lost(s, "out of memory");
	for (size_t i = 0; i < s->threads_n; i++)
		prompt_raise(s->threads[i]->t.pid, &s->threads[i]->prompt);
	r = make_whole(s, b, &e);
	if (fate_is_pending(s))
		return -ECANCELED;
	if (r < 0) {
		for (size_t i = 0; i < s->threads_n; i++)
			prompt_restore(s->threads[i]->t.pid, &s->threads[i]->prompt);
		return stay_away(s, b, &e);
	}
	undo_end(s);
	procfs_come_home(s);
	if (loans_prepare_deputy(s->threads[0]) < 0)
		return deputy_lost(s, "the process cannot close a file");
	if (maxrss_count(s->threads[0]) < 0)
		return deputy_lost(s, "the process makes no call");
	shepherd_kill_guest(s->link);
	if (fault_point(FAULT_SHEP_KILL_SENT) < 0)
		return deputy_lost(s, "fault point shep-kill-sent");
	reserves_forget(s);
	leases_drop(s); /* it may have come to open such a file, and may not wait */
	r = let_go(s, b);
	if (r < 0 && r != -ESRCH)
		return deputy_lost(s, "the process cannot be let go at home");
	freeze_ns = clock_mono_ns() - s->frozen_ns;
	s->move_bytes = b->bytes + s->precopy->bytes;
	if (s->precopy->kept)
		log_info("process %d: %.1f MB came before it stood still, %.1f MB then", s->pid,
			 (double)s->precopy->bytes / 1e6, (double)b->bytes / 1e6);
	if (s->postcopy->held)
		log_info("process %d: home still had its memory, but for %.1f MB", s->pid, (double)b->bytes / 1e6);
	if (b->rejoined)
		log_info("process %d: %.1f MB were copied in the freeze, to join its mappings", s->pid,
			 (double)b->rejoined / 1e6);
	s->cpu_us = (b->head.used.user + b->head.used.sys) / NSEC_PER_USEC;
	s->cpu_sys_us = b->head.used.sys / NSEC_PER_USEC;
	e.code = 0;
	if (orders_want_host(s))
		(void)err_reason(&e, reason, -EAGAIN, "process %d had to come home first", s->pid);
	shepherd_is_home(s, reason, &e, freeze_ns);
}

int shepherd_refuse_frozen(const struct shepherd *s, struct err *e)
{
	return freezer_holds(s->pid)
		   ? err_reason(e, REASON_FROZEN, -EBUSY, "process %d cannot come home: " FREEZER_WORDS, s->pid)
		   : 0;
}

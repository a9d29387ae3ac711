/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The host may be lost at any wait for it, also in a move. So nothing is assumed of the deputies.
 * Promise: calls that end only now are judged too, and nothing is taken back until all checks have passed. The old
 * guest is never served again. Must not: bring the process home; it is frozen, and godwitd finds it a place.
 */
#include "rollback.h"
#include "checkpoint.h"
#include "disk.h"
#include "undo/effects.h"
#include "undo/inputs.h"
#include "home/core/mailbox.h"
#include "home/core/tty_notice.h"
#include "home/loan/loans.h"
#include "home/memory/mappings.h"
#include "home/signal/signals.h"
#include "home/host/room.h"
#include "safety.h"
#include "home/call/stops.h"
#include "snapshot.h"
#include "home/core/transfer.h"
#include "home/memory/empty.h"
#include "home/signal/stop.h"

#include <errno.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/log.h"
#include "wire/reasons.h"

/* Its call is forgotten, with the restart block that the kernel may have for it. */
static int stop_deputy(struct deputy *d, struct err *e)
{
	int64_t ret;
	int r = d->state == DEPUTY_BUSY ? deputy_settle(d, &ret, e) : 1;

	if (fate_is_pending(d->s))
		return -ECANCELED;
	if (r == 0)
		effects_after_call(d, ret);
	if (r >= 0)
		d->state = DEPUTY_PARKED;
	d->call.phase = CALL_NONE;
	d->restart.live = false;
	d->timed.end_ns = 0;
	prompt_restore(d->t.pid, &d->prompt);
	if (r >= 0)
		r = deputy_take_stop(d);
	return r < 0 ? r : tracee_mask_all(&d->t);
}

static int stop_all(struct shepherd *s, struct err *e)
{
	int r = 0;

	s->state = SHEPHERD_MOVES;
	s->stopped = nullptr;
	for (size_t i = 0; r == 0 && i < s->threads_n; i++)
		r = stop_deputy(s->threads[i], e);
	if (fate_is_pending(s))
		return -ECANCELED;
	if (r == 0 && undo_holds(s) && !link_file_is_intact(s->undo->image))
		r = err_set(e, -EIO, "its file in %s is damaged", s->directory);
	snapshot_check(s);
	undo_check_mappings(s);
	inputs_check(s, INPUTS_ALL);
	if (r == 0 && !undo_holds(s))
		r = err_set(e, -ESTALE, "%s", safety_effect_words(s->undo->effect));
	return r;
}

/* A move home may have put newer pages into the deputy, and taken its mailbox away. */
static int empty_deputy(struct shepherd *s, struct err *e)
{
	int64_t ignored;
	int r = mailbox_size(s)
		    ? tracee_syscall(main_tracee(s), &ignored, SYS_munmap, MAILBOX_AT, mailbox_size(s), 0, 0, 0, 0)
		    : 0;

	s->postcopy->held = s->postcopy->changed = s->postcopy->drop = false;
	mappings_forget(s);
	if (r == 0)
		r = maps_read(&s->maps, s->pid, true, e);
	s->state = SHEPHERD_RUNS;
	return r < 0 ? r : deputy_make(s, e);
}

/* One that was held after all is both here and there; the kernel keeps only one of the two. */
static int put_signals_back(struct shepherd *s)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < s->undo->signals_n; i++)
		r = signals_queue_anew(threads_find(s, s->undo->signals[i].tid), &s->undo->signals[i].info, false);
	for (size_t i = 0; r == 0 && i < s->threads_n; i++)
		r = signals_put_back(s->threads[i]);
	return r;
}

static int go_back(struct shepherd *s, struct err *e)
{
	const struct checkpoint *last = &s->checkpoints->last;
	int r;

	loans_forget(s);
	r = put_signals_back(s);
	if (r == 0)
		r = snapshot_restore(s, e);
	if (r < 0)
		return r;
	s->lets_signal_in = false;
	s->rss = last->rss;
	s->cpu_us = last->cpu_us;
	s->cpu_sys_us = last->cpu_sys_us;
	room_guest_freezes(s);
	disk_replace_host(s, take_ptr(s->undo->image));
	checkpoint_drop(s);
	return empty_deputy(s, e);
}

struct loss {
	char host[sizeof(((struct shepherd *)0)->host)], why[ERR_TEXT_MAX];
	uint64_t repeated_ns;
	bool printed;
};

static void tell_all(struct shepherd *s, const struct loss *l)
{
	char time[CLOCK_WORDS_MAX];

	(void)clock_words(time, roundup(l->repeated_ns + 1, NSEC_PER_SEC));
	log_warn("process %d (%s) goes back to its checkpoint by %.1f s, as %s is lost: %s", s->pid, s->facts.comm,
		 (double)l->repeated_ns / 1e9, l->host, l->why);
	tty_notice_owner(
	    s->pid, "%s is lost: %s. %s (process %d) goes back to its checkpoint, and repeats %s of work.%s", l->host,
	    l->why, s->facts.comm, s->pid, time, l->printed ? " What it has printed in that time appears again." : "");
	safety_tell_went_back(s, l->repeated_ns, l->why);
}

bool rollback_try(struct shepherd *s)
{
	const char *why = end_take_lost_host(s);
	struct loss l = {.repeated_ns = s->heard_ns - MIN(s->heard_ns, s->undo->taken_ns)};
	struct link *host = s->link;
	struct err e = {0};
	int r;

	if (!why || !undo_holds(s) || deputy_ends(s))
		return false;
	memcpy(l.host, s->host, sizeof(l.host));
	(void)snprintf(l.why, sizeof(l.why), "%s", why);
	s->link = nullptr; /* nobody is to tell it of a stop */
	r = stop_all(s, &e);
	s->link = host;
	l.printed = s->undo->repeated;
	if (r == 0 && fault_point(FAULT_SHEP_GO_BACK) < 0)
		r = err_reason(&e, REASON_FAULT, -EIO, "fault point shep-go-back");
	if (r == 0)
		r = go_back(s, &e);
	if (fate_is_pending(s))
		return false;
	if (r < 0) {
		log_warn("process %d cannot go back to its checkpoint: %s", s->pid, e.code ? e.text : strerror(-r));
		s->state = SHEPHERD_ENDS;
		return false;
	}
	end_forget(s);
	tell_all(s, &l);
	return true;
}

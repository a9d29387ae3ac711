/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The file stands in for a host: it gives the image at each FREEZE, and drops all else (link_replay()). So the process
 * comes home from there, or goes on to a host, as any guest does.
 * Promise: signals that end or stop the process act at once. Must not: bring it home for another signal where it does
 * not fit; that waits in the kernel, blocked, until the process runs somewhere.
 */
#include "disk.h"
#include "checkpoint.h"
#include "home/cache/cache.h"
#include "home/core/deputy.h"
#include "home/transport/heartbeat.h"
#include "home/transport/link.h"
#include "home/core/tty_notice.h"
#include "home/loan/loans.h"
#include "home/memory/unmapped.h"
#include "home/move/leave.h"
#include "home/host/next_host.h"
#include "home/memory/postcopy.h"
#include "home/memory/precopy.h"
#include "home/move/relay.h"
#include "home/move/retry.h"
#include "home/signal/signals.h"
#include "home/host/room.h"
#include "image_file.h"
#include "home/core/home_request.h"
#include "home/core/transfer.h"
#include "home/signal/stop.h"
#include "home/spill/rounds.h"

#include <errno.h>

#include "base/clock.h"
#include "base/log.h"
#include "wire/reasons.h"

void disk_replace_host(struct shepherd *s, struct link *file)
{
	struct link *host = s->link;

	loop_remove(take_ptr(s->link_watch));
	shepherd_kill_guest(host);
	link_free(host);
	s->link = file;
	link_replay(file);
	(void)strcpy(s->host, HOST_DISK);
	heartbeat_end(s);
	next_host_drop_all(s);
	s->postcopy->drop |= s->precopy->kept;
	postcopy_forget(s);
	precopy_forget(s);
	unmapped_forget(s);
	cache_let_go(s);
	retry_forget(s);
	if (!threads_signal_held(s))
		retry_cancel_request(s);
}

static int freeze_guest(struct shepherd *s, struct err *e)
{
	int r = spill_all(s, e);

	if (r == 0)
		r = shepherd_stop_guest(s, FREEZE_WHOLE, e);
	if (r < 0)
		return r;
	r = image_file_receive(s, s->undo->next_image, e);
	if (fate_is_pending(s))
		return -ECANCELED;
	if (r < 0) {
		if (shepherd_put_signals_back(s) < 0 || shepherd_resume_guest(s) < 0)
			return -ECANCELED;
		return r;
	}
	r = loans_prepare_deputy(s->threads[0]);
	for (size_t i = 0; r == 0 && i < s->threads_n; i++)
		r = tracee_mask_all(&s->threads[i]->t);
	if (r < 0)
		return deputy_lost(s, "the process makes no call");
	undo_note_masks(s);
	s->move_bytes = link_bytes_sent(s->undo->next_image);
	s->freeze_ns = clock_mono_ns() - s->frozen_ns;
	disk_replace_host(s, take_ptr(s->undo->next_image));
	checkpoint_drop(s);
	if (shepherd_resume_guest(s) < 0)
		return -ECANCELED;
	if (postcopy_drop(s) < 0)
		return deputy_lost(s, "the deputy cannot be resumed");
	return 0;
}

int disk_freeze(struct shepherd *s, struct err *e)
{
	int r = s->host[0] ? 0 : shepherd_may_leave(s, false, e);

	if (r == 0)
		r = image_file_open(s->directory, DISK_HALF, s->host[0] ? s->rss : s->facts.dirty_bytes,
				    &s->undo->next_image, e);
	if (r == 0)
		r = s->host[0] ? freeze_guest(s, e) : shepherd_leave_for_file(s, &s->undo->next_image, e);
	link_free(take_ptr(s->undo->next_image));
	s->checkpoints->untold = true;
	return r;
}

int disk_take(struct shepherd *s, const char *why)
{
	char host[sizeof(s->host)];
	struct err e = {0};

	memcpy(host, s->host, sizeof(host));
	if (disk_freeze(s, &e) < 0) {
		if (fate_is_pending(s))
			return -ECANCELED;
		log_warn("process %d cannot be frozen: %s", s->pid, e.text);
		return 0;
	}
	log_warn("process %d has left %s for the disk, as %s", s->pid, host, why);
	tty_notice_owner(s->pid,
			 "%s (process %d) had to leave %s, as %s. It is frozen on disk, and goes on when godwitd has "
			 "found room for it.",
			 s->facts.comm, s->pid, host, why);
	return room_evicted(s, REASON_THAWED) < 0 ? -ECANCELED : 1;
}

bool disk_has_signal(const struct shepherd *s)
{
	return shepherd_on_disk(s) && threads_signal_held(s);
}

int disk_wake(struct shepherd *s)
{
	uint64_t later = 0;
	int r = 0;

	for (size_t i = 0; r == 0 && i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];

		r = deputy_stop(d);
		if (r == 0)
			r = tracee_mask_all(&d->t);
		later |= (d->t.saved_mask ^ d->image_mask) | (d->signal ? 1ULL << (d->held.si_signo - 1) : 0);
		if (r == 0)
			r = signals_put_back(d);
	}
	if (r == 0)
		r = undo_set_masks(s, later | s->facts.sig_caught);
	if (fate_is_pending(s))
		return -ECANCELED;
	retry_drop_signal(s);
	if (r < 0 || deputy_idle_all(s) < 0)
		return deputy_lost(s, "a signal cannot be kept for later");
	return room_evicted(s, REASON_THAWED);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts the shepherd of a child. task/fork.c has forked it from the parent's shepherd, whose state it still has.
 * Promise: the child's deputy sleeps with all signals blocked until its guest has started. Must not: use the parent's
 * link, event loop or connection to godwitd.
 *
 * The parent's shepherd sends a verdict: 0 if the host has made the child too, or else the host's error. The new
 * shepherd then connects to the child's agent, sends GO, and waits for STARTED.
 */
#include "child_start.h"
#include "events.h"
#include "home/cache/cache.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/absent.h"
#include "home/core/child.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/core/home_request.h"
#include "home/core/mailbox.h"
#include "home/core/transfer.h"
#include "home/host/connect.h"
#include "home/host/next_host.h"
#include "home/host/status.h"
#include "home/host/watch.h"
#include "home/loan/late_errors.h"
#include "home/loan/loans.h"
#include "home/memory/empty.h"
#include "home/memory/leases.h"
#include "home/memory/mappings.h"
#include "home/memory/precopy.h"
#include "home/memory/unmapped.h"
#include "home/move/leave.h"
#include "home/signal/signals.h"
#include "home/signal/stop.h"
#include "home/task/fork.h"
#include "home/task/maxrss.h"
#include "home/task/threads.h"
#include "home/transport/heartbeat.h"
#include "home/transport/link.h"
#include "orders.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/file.h"
#include "base/leases.h"
#include "base/log.h"
#include "base/sock.h"
#include "image/handover.h"
#include "wire/reasons.h"

#define AGAIN_MS 5 /* The agent's greeting may still be on its way to the host's daemon. */

static int let_go(struct shepherd *s)
{
	struct deputy *d = s->threads[0];
	int r = deputy_stop(d);

	if (r == 0)
		r = tracee_mask_all(&d->t);
	if (r == 0) /* A stale copy of the parent's memory may be large, so postcopy_drop() drops that in steps. */
		r = s->postcopy->drop || s->postcopy->kept ? absent_prepare(d) : deputy_empty(d);
	d->awaits_guest = false;
	return r < 0 ? r : deputy_idle(d);
}

static int link_up(struct shepherd *s, struct err *e)
{
	const struct wire_helper_move order = {.mig = s->forked->mig,
					       .host = wire_str(s->host),
					       .address = wire_str(s->address),
					       .port = s->port,
					       .link_id = s->forked->link_id,
					       .psk = {s->forked->psk, sizeof(s->forked->psk)}};
	uint64_t deadline = clock_mono_ns() + LINK_FIRST_NS;
	int r;

	while ((r = shepherd_open_link(s, &order, &s->link, e)) < 0 && clock_mono_ns() < deadline) {
		e->code = 0;
		(void)poll(nullptr, 0, AGAIN_MS);
	}
	return r;
}

static int start_guest(struct shepherd *s, struct err *e)
{
	int r = link_up(s, e);

	if (r == 0 && fault_point(FAULT_SHEP_BIRTH) < 0)
		r = err_set(e, -EIO, "fault point shep-birth");
	return r < 0 ? r : shepherd_go(s, s->link, e);
}

/* Stores the host's error in *ret. Returns false if the parent's shepherd has ended, or stays silent. */
static bool read_verdict(struct shepherd *s, int *ret)
{
	_cleanup_close_ int fd = s->forked->verdict_fd;

	s->forked->verdict_fd = 0;
	loop_remove(take_ptr(s->forked->watch));
	return sock_wait(fd, POLLIN, clock_mono_ns() + LINK_FIRST_NS) > 0 &&
	       recv(fd, ret, sizeof(*ret), MSG_DONTWAIT) == sizeof(*ret);
}

/* The child's agent would wait for the link until its deadline, and so would a parent in vfork(). */
void child_end_unlinked(struct shepherd *s)
{
	struct err e = {0};
	int error;

	if (s->forked->verdict_fd && read_verdict(s, &error) && !error && link_up(s, &e) == 0)
		shepherd_kill_guest(s->link);
}

/* The host has made the child, or has failed to. */
static int take_verdict(struct shepherd *s)
{
	struct err e = {0};
	int error;

	if (!read_verdict(s, &error))
		return deputy_lost(s, "its maker was lost in the midst of its birth");
	if (error) {
		(void)kill(s->pid, SIGKILL);
		return process_ended(s);
	}
	if (start_guest(s, &e) < 0)
		return deputy_lost_for(s, e.reason == REASON_HOST_KILLED ? e.reason : REASON_LINK_LOST, e.text);
	if (let_go(s) < 0)
		return deputy_lost(s, "the deputy cannot be resumed");
	if (shepherd_watch_link(s) < 0)
		return -ECANCELED;
	shepherd_say_status(s);
	return 0;
}

static void on_verdict(void *arg, int fd, uint32_t events)
{
	(void)take_verdict(arg);
}

/* Drops all that belongs to the parent alone. Its link must not even be shut down. */
static void forget_parent(struct shepherd *s, bool stale)
{
	lease_gate_forked();
	while (s->children)
		fork_forget(s, &s->children);
	link_forget(take_ptr(s->link));
	s->link_watch = nullptr;
	s->stop_pending = false;
	absent_end();
	mappings_forget(s);
	next_host_forget(s);
	orders_forget(s);
	heartbeat_forget(s);
	loop_free(s->loop);
	s->loop = nullptr;
	s->precopy->late = nullptr;
	memset(s->counts, 0, sizeof(s->counts));
	signals_forget_actions(s); /* The child may have been made with CLONE_CLEAR_SIGHAND. */
	*s->retry = (struct retry){0};
	*s->request = (struct home_request){0};
	end_forget(s);
	undo_forget(s);
	mailbox_forget(s);
	maxrss_forget(s);
	loans_forget(s);
	late_errors_forget(s);
	cache_forget(s);
	unmapped_forget_maker(s);
	s->postcopy->dropped.pause = nullptr;
	s->postcopy->dropped.at = s->postcopy->dropped.ns = 0;
	s->postcopy->drop |= stale || s->precopy->kept;
	precopy_forget(s);
	s->calls = s->bytes_in = s->bytes_out = s->rss = s->cpu_us = s->cpu_sys_us = 0;
	s->state = SHEPHERD_RUNS;
	s->lets_signal_in = s->trace = s->status_due = false;
	s->head.used = (struct image_cpu){0};
	s->head.stopped = false;
}

/* All that is known about the parent also holds for the child, except for its identity and its threads. */
static int adopt_child(struct shepherd *s, const struct child_start *at)
{
	const struct tracee *t = &at->tracee;
	struct proc_stat st;
	struct deputy *d;
	int r = proc_read_stat(t->pid, &st);

	if (r < 0)
		return r;
	for (size_t i = 0; i < s->threads_n; i++) /* The timers belonged to the old loop. */
		s->threads[i]->signal_timer = nullptr;
	threads_clear(s);
	d = threads_add(s, t->pid);
	if (!d)
		return -ENOMEM;
	d->t = *t;
	d->idle_regs = at->idle_regs;
	d->scratch = at->scratch;
	d->scratch_size = at->scratch_size;
	d->awaits_guest = true;
	s->pid = t->pid;
	s->start_time = st.start_time;
	s->facts.inner_pid = t->pid;
	return 0;
}

void child_start_shepherd(struct shepherd *s)
{
	const struct child_start *start = &s->forked->start;
	int r;

	/* This comes first, because a file that the parent closes next must not stay open here. */
	forget_parent(s, start->stale);
	handover_confirm(&start->handover);
	prompt_forked(&s->relaxed);
	s->shares = start->shares;
	s->forked->verdict_fd = start->handover.fd;
	r = loop_new(&s->loop);
	if (r == 0)
		r = shepherd_watch_events(s);
	if (r == 0)
		r = adopt_child(s, start);
	if (r == 0)
		r = shepherd_greet(s, start->handover.daemon, s->forked->link_id);
	if (r == 0 && leases_inherit(s) < 0)
		shepherd_want_home(s, REASON_SHARED_MEMORY, 0);
	if (r == 0) {
		s->forked->watch = loop_add_fd(s->loop, start->handover.fd, EPOLLIN, on_verdict, s);
		r = s->forked->watch ? 0 : -ENOMEM;
	}
	if (r < 0) {
		end_lost_child(start->tracee.pid);
		log_error("process %d has no shepherd: %s", start->tracee.pid, strerror(-r));
		_exit(1);
	}
	/* Either step fails if the child has just been killed. The new loop acts on that before its first event. */
	if (tracee_hold_end(main_tracee(s)) < 0 || deputy_idle(s->threads[0]) < 0)
		(void)deputy_lost(s, "the deputy cannot be resumed");
}

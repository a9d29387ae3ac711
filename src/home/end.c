/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ends the shepherd once the process has ended, is lost, or has started another program at home.
 * Promise: the code that detects this only records it (core/fate.c), and end_run() acts with no other function in
 * progress. A step that fails on the way may record a further fate, and the end continues with the next step.
 * Must not: kill a program that has started at home.
 *
 *    LOST ---> KILL ---> SIGKILL, also for its readers, and its owner is told
 *      |        |
 *      |        `------> EXITED   --+--> young children get helpers --> the host and godwitd are told
 *      `---------------> EXECUTED --'
 */
#include "end.h"
#include "child_start.h"
#include "home/cache/cache.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/child.h"
#include "home/core/daemon.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/core/home_request.h"
#include "home/core/tty_notice.h"
#include "home/host/messages.h"
#include "home/loan/late_errors.h"
#include "home/loan/loans.h"
#include "home/memory/leases.h"
#include "home/memory/postcopy.h"
#include "home/move/comehome.h"
#include "home/move/exit.h"
#include "home/task/exec.h"
#include "home/task/preexec.h"
#include "home/transport/link.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/pidfd.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/sock.h"
#include "base/threads.h"
#include "wire/reasons.h"

#define END_NS (60 * NSEC_PER_SEC) /* A core dump may take this long. */
#define FETCH_NS (2 * NSEC_PER_SEC) /* After this much silence, the last bytes of channels are given up. */
#define GONE_NS NSEC_PER_SEC /* Closing the process's files may take longer, but the host need not wait for that. */
#define POLL_NS (5 * NSEC_PER_MSEC)

constexpr size_t YOUNG_MOST = 1024; /* Further young children die when their shepherd exits. */

/* A process that learns of the end may lock, execute or unmount these files next. */
static void close_copies(struct shepherd *s)
{
	undo_end(s);
	loans_forget(s);
	if (!preexec_any(s)) /* The shepherds of young children inherit the leases. */
		leases_drop(s);
}

static void reap(struct tracee *t, uint64_t deadline)
{
	for (tracee_let_end(t); t->stop != TRACEE_ENDED; tracee_let_end(t)) {
		/* The signal of this delivery stop may be what ends the task. */
		if (t->stop != TRACEE_RUNNING)
			(void)!tracee_resume(t, TRACEE_CONT, t->stop == TRACEE_SIGNAL ? t->sig : 0);
		if (tracee_wait(t, deadline) < 0)
			return;
	}
}

/* A thread that was just being created is traced, but not in s->threads. */
static void reap_new_threads(const struct shepherd *s, uint64_t deadline)
{
	_cleanup_free_ pid_t *tids = nullptr;
	ssize_t n = thread_list(s->pid, &tids);

	for (ssize_t i = 1; i < n; i++) {
		struct tracee t;

		tracee_init_child(&t, tids[i], &s->threads[0]->t);
		reap(&t, deadline);
	}
}

/*
 * Reaps all threads of a process that ends. The kernel reports the main thread's end only after the others are reaped.
 *
 * The main thread must end untraced. The pidfd of a traced zombie is readable, but its parent cannot have its status
 * yet: wait_consider_task() in kernel/exit.c. GLib 2.74 takes that for success.
 */
static void reap_threads(struct shepherd *s)
{
	uint64_t deadline = clock_mono_ns() + END_NS;
	struct tracee *first = main_tracee(s);
	bool ours = first->stop != TRACEE_ENDED || first->end == END_HELD; /* Otherwise the pid may have been reused. */
	_cleanup_close_ int process = ours ? pidfd_open(s->pid, 0) : -1;

	close_copies(s);
	if (tracee_end_is_held(first)) /* Before Linux 5.16, a core dump waits for the main thread. */
		reap(first, deadline);
	for (size_t i = s->threads_n; i-- > 0;)
		reap(&s->threads[i]->t, deadline);
	if (process < 0)
		return;
	reap_new_threads(s, deadline);
	(void)!sock_wait(process, POLLIN, clock_mono_ns() + GONE_NS);
}

/* Young children have no shepherd of their own, and so are lost with this one. They hold copies of the process's
 * descriptors, so they are judged together with it. */
static void kill_with_young(const struct shepherd *s, bool process_too)
{
	pid_t pids[YOUNG_MOST + 1];
	size_t n = 0;

	if (process_too)
		pids[n++] = s->pid;
	for (const struct shepherd_child *c = s->children; c && n < ARRAY_SIZE(pids); c = c->next)
		if (c->young && c->young->t.stop != TRACEE_ENDED)
			pids[n++] = c->pid;
	if (n)
		end_kill_lost(pids, n);
}

static void kill_process(struct shepherd *s)
{
	late_errors_tell_owner(s);
	tty_notice_lost(s, s->ending->why);
	kill_with_young(s, main_tracee(s)->stop != TRACEE_ENDED);
	reap_threads(s);
	(void)!fault_point(FAULT_SHEP_LOST);
	shepherd_end(s, HELPER_END_LOST, s->ending->reason,
		     "process %d (%s) on %s was lost and is ended by SIGKILL: %s", s->pid, s->facts.comm, s->host,
		     s->ending->why);
}

static int hand_over_children(struct shepherd *s)
{
	uint64_t deadline = clock_mono_ns() + YOUNG_LEAVE_NS;
	struct wire_header h;
	const uint8_t *body;
	struct err e = {0};
	int r = preexec_ask_all_to_grow(s);

	while (r == 0 && preexec_any(s)) {
		r = link_flush_wait(s->link, clock_mono_ns() + POLL_NS, &e);
		if (r == 0)
			r = link_recv_wait(s->link, clock_mono_ns() + POLL_NS, &h, &body, &e);
		if (r > 0)
			r = shepherd_frame(s, &h, body) == -EPROTO ? -EPROTO : 0;
		else if (r == -ETIMEDOUT && clock_mono_ns() < deadline)
			r = 0;
		if (fate_take(s))
			return -ECANCELED;
		if (r == 0)
			r = preexec_look(s); /* A child may be in a call. */
	}
	return r;
}

static void leave_host(struct shepherd *s)
{
	if (s->link && preexec_any(s) && hand_over_children(s) < 0) {
		log_warn("a child of process %d has been lost with it", s->pid);
		kill_with_young(s, false);
	}
	if (s->link)
		shepherd_kill_guest(s->link);
	postcopy_forget(s);
}

/* A guest that is killed has had no chance to return its channels. */
static void fetch_channels(struct shepherd *s)
{
	struct wire_header h;
	const uint8_t *body;
	struct err e;

	if (!s->link || !loans_are_awaited(s))
		return;
	if (loans_recall_at_end(s) < 0 || link_flush_wait(s->link, clock_mono_ns() + FETCH_NS, &e) < 0)
		return;
	for (uint64_t deadline = clock_mono_ns() + END_NS; loans_are_awaited(s) && clock_mono_ns() < deadline;) {
		if (link_recv_wait(s->link, clock_mono_ns() + FETCH_NS, &h, &body, &e) < 0 ||
		    shepherd_frame(s, &h, body) < 0)
			return;
	}
}

static void say_executed(struct shepherd *s)
{
	struct deputy *d = s->threads[0];
	struct err e = {0};

	if (s->trace)
		shepherd_say_call(s, &d->call.m, d->call.started_ns, 0, (struct wire_bytes){0});
	/* The call was not answered, so it counts as one that brought the process home instead of a forwarded one. */
	s->counts[d->call.m.nr].forwarded--;
	shepherd_want_home(s, REASON_EXEC, d->call.m.nr);
	(void)err_reason(&e, REASON_EXEC, -EAGAIN, "process %d has begun another program at home", s->pid);
	shepherd_is_home(s, REASON_EXEC, &e, 0);
}

void end_run(struct shepherd *s)
{
	struct ending *e = s->ending;
	int status;

	assert(s->state == SHEPHERD_ENDS && !fate_is_pending(s));
	cache_let_go(s); /* A process that learns of the end may unmount the working directory next. */
	if (e->fate == FATE_LOST) {
		e->fate = FATE_KILL;
		if (!deputy_ends(s) && exec_await(s) < 0)
			(void)fate_take(s);
	}
	if (e->fate == FATE_KILL && !deputy_ends(s)) /* A process that ends anyway is not lost. */
		kill_process(s);
	if (e->fate == FATE_EXECUTED) {
		leave_host(s);
		say_executed(s);
	}
	e->fate = FATE_EXITED;
	fetch_channels(s);
	(void)fate_take(s); /* A failure there must not close the link to the young children. */
	late_errors_tell_owner(s);
	if (s->link && loans_hold_end(s)) { /* No process may learn of the end while the guest still writes. */
		leave_host(s);
		loans_await_end(s);
		close_copies(s);
		reap_threads(s);
	} else {
		reap_threads(s);
		leave_host(s);
	}
	child_end_unlinked(s);
	status = main_tracee(s)->status;
	shepherd_end(s, HELPER_END_DONE, 0, "process %d (%s) has ended (%s %d)", s->pid, s->facts.comm,
		     WIFSIGNALED(status) ? "signal" : "exit",
		     WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
}

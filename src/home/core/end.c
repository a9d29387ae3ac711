/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The guest is at its end: the process has ended, is lost, or has begun another program at home.
 * Promise: whoever finds that only notes it, and end_run() acts with no other function entered. What fails meanwhile
 * comes here in the same way, and the end goes on behind the step that failed. Must not: kill a program that has begun
 * at home.
 *
 *   LOST ---> KILL ---> SIGKILL, also for its readers, and its owner is told
 *     |        |
 *     |        `------> EXITED   --+--> young children get helpers --> the host and godwitd are told
 *     `---------------> EXECUTED --'
 */
#include "end.h"
#include "home/cache/cache.h"
#include "home/loan/loans.h"
#include "home/move/comehome.h"
#include "deputy.h"
#include "home/task/exec.h"
#include "home/task/fork.h"
#include "home/loan/late_errors.h"
#include "home/memory/leases.h"
#include "link.h"
#include "home/messages.h"
#include "home/orders.h"
#include "home/move/postcopy.h"
#include "home/step.h"
#include "tty_notice.h"
#include "home/task/preexec.h"
#include "undo.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/pidfd.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/file.h"
#include "base/log.h"
#include "base/readers.h"
#include "base/sock.h"
#include "base/threads.h"
#include "image/ending.h"
#include "wire/reasons.h"

#define END_NS (60 * NSEC_PER_SEC) /* a core dump may take its time */
#define FETCH_NS (2 * NSEC_PER_SEC) /* of silence, after which the last bytes of channels are given up */
#define GONE_NS NSEC_PER_SEC /* to close its files may take longer, but the host need not wait for that */

constexpr size_t YOUNG_MOST = 1024; /* Further young children die when their shepherd exits. */

/* It only grows. */
enum fate {
	FATE_NONE,
	FATE_LOST, /* a program that it is about to execute is waited for */
	FATE_KILL,
	FATE_EXITED,
	FATE_EXECUTED,
};

struct ending {
	enum fate fate;
	unsigned reason; /* why it was lost */
	char why[ERR_TEXT_MAX + 40];
	bool by_host; /* it is lost with that, and nobody has looked for a checkpoint yet */
	bool children_asked, channels_asked; /* they have had their one chance */
};

struct ending *end_new(void)
{
	return calloc(1, sizeof(struct ending));
}

void end_forget(struct shepherd *s)
{
	*s->ending = (struct ending){0};
}

[[noreturn]] static void note_fate(struct shepherd *s, enum fate fate, unsigned reason, const char *why);
static void note_fate(struct shepherd *s, enum fate fate, unsigned reason, const char *why)
{
	struct ending *e = s->ending;

	if (fate > e->fate) {
		e->fate = fate;
		e->reason = reason;
		(void)snprintf(e->why, sizeof(e->why), "%s", why);
	}
	s->state = SHEPHERD_ENDS;
	shepherd_unwind();
}

void deputy_lost(struct shepherd *s, const char *why)
{
	note_fate(s, FATE_LOST, REASON_LINK_LOST, why);
}

void deputy_lost_for(struct shepherd *s, unsigned reason, const char *why)
{
	note_fate(s, FATE_LOST, reason, why);
}

void host_lost(struct shepherd *s, unsigned reason, const char *why)
{
	s->ending->by_host = s->ending->fate == FATE_NONE;
	note_fate(s, FATE_LOST, reason, why);
}

const char *end_take_lost_host(struct shepherd *s)
{
	bool lost = s->ending->by_host && s->ending->fate == FATE_LOST;

	s->ending->by_host = false;
	return lost ? s->ending->why : NULL;
}

void deputy_kill(struct shepherd *s, unsigned reason, const char *why)
{
	note_fate(s, FATE_KILL, reason, why);
}

void process_ended(struct shepherd *s)
{
	note_fate(s, FATE_EXITED, 0, "");
}

void process_executed(struct shepherd *s)
{
	note_fate(s, FATE_EXECUTED, 0, "");
}

/* Whoever learns of the end may lock, execute or unmount its files next. */
static void close_copies(struct shepherd *s)
{
	undo_end(s);
	loans_forget(s);
	if (!preexec_any(s)) /* their shepherds inherit them */
		leases_drop(s);
}

static void reap(struct tracee *t, uint64_t deadline)
{
	for (tracee_let_end(t); t->stop != TRACEE_ENDED; tracee_let_end(t)) {
		/* The end may be by the signal that it stands before. */
		if (t->stop != TRACEE_RUNNING)
			(void)!tracee_resume(t, TRACEE_CONT, t->stop == TRACEE_SIGNAL ? t->sig : 0);
		if (tracee_wait(t, deadline) < 0)
			return;
	}
}

/* A thread that was being made just then is traced, and not in our list. */
static void reap_newborn(const struct shepherd *s, uint64_t deadline)
{
	_cleanup_free_ pid_t *tids = NULL;
	ssize_t n = thread_list(s->pid, &tids);

	for (ssize_t i = 1; i < n; i++) {
		struct tracee t;

		tracee_init_child(&t, tids[i], &s->threads[0]->t);
		reap(&t, deadline);
	}
}

/* Takes all that is left of a process that ends: the main thread's end is only told when the others' were taken.
 *
 * The main thread must end untraced. The pidfd of a traced zombie is readable, but its parent cannot have its status
 * yet: wait_consider_task() in kernel/exit.c. GLib 2.74 takes that for success. */
static void reap_threads(struct shepherd *s)
{
	uint64_t deadline = clock_mono_ns() + END_NS;
	struct tracee *first = main_tracee(s);
	bool ours = first->stop != TRACEE_ENDED || first->end == END_HELD; /* else its pid may be another's by now */
	_cleanup_close_ int process = ours ? pidfd_open(s->pid, 0) : -1;

	close_copies(s);
	if (tracee_end_is_held(first)) /* before Linux 5.16, a core dump waits for it */
		reap(first, deadline);
	for (size_t i = s->threads_n; i-- > 0;)
		reap(&s->threads[i]->t, deadline);
	if (process < 0)
		return;
	reap_newborn(s, deadline);
	(void)!sock_wait(process, POLLIN, clock_mono_ns() + GONE_NS);
}

bool deputy_ends(const struct shepherd *s)
{
	return (s->threads_n && tracee_end_is_held(&s->threads[0]->t)) || ending_thread(s->pid);
}

static void kill_lost(const pid_t *pids, size_t n)
{
	size_t readers = readers_kill_with(pids, n);

	if (readers)
		log_warn("process %d is lost, so %zu processes that read its output are ended by SIGKILL", pids[0],
			 readers);
}

void end_lost_child(pid_t pid)
{
	kill_lost(&pid, 1);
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
		kill_lost(pids, n);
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

static void leave_host(struct shepherd *s)
{
	bool asked = s->ending->children_asked;

	s->ending->children_asked = true;
	if (s->link && preexec_any(s) && (asked || preexec_leave(s) < 0)) {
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

	if (!s->link || s->ending->channels_asked || !loans_are_awaited(s))
		return;
	s->ending->channels_asked = true;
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
		shepherd_say_call(s, &d->call.m, d->call.begun_ns, 0, (struct wire_bytes){0});
	/* As it was not answered, it has not been made for the host but has brought the process home. */
	s->counts[d->call.m.nr].forwarded--;
	shepherd_want_home(s, REASON_EXEC, d->call.m.nr);
	(void)err_reason(&e, REASON_EXEC, -EAGAIN, "process %d has begun another program at home", s->pid);
	shepherd_is_home(s, REASON_EXEC, &e, 0);
}

void end_run(struct shepherd *s)
{
	struct ending *e = s->ending;
	int status;

	cache_let_go(s); /* who learns of the end may unmount its working directory next */
	if (e->fate == FATE_LOST) {
		e->fate = FATE_KILL;
		if (!deputy_ends(s))
			exec_await(s);
	}
	if (e->fate == FATE_KILL && !deputy_ends(s)) /* else it is no loss of ours */
		kill_process(s);
	if (e->fate == FATE_EXECUTED) {
		leave_host(s);
		say_executed(s);
	}
	e->fate = FATE_EXITED;
	fetch_channels(s);
	late_errors_tell_owner(s);
	if (s->link && loans_hold_end(s)) { /* nobody is to learn of its end while it still writes */
		leave_host(s);
		loans_await_end(s);
		close_copies(s);
		reap_threads(s);
	} else {
		reap_threads(s);
		leave_host(s);
	}
	fork_end_unlinked(s);
	status = main_tracee(s)->status;
	shepherd_end(s, HELPER_END_DONE, 0, "process %d (%s) has ended (%s %d)", s->pid, s->facts.comm,
		     WIFSIGNALED(status) ? "signal" : "exit",
		     WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
}

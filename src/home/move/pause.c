/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A process at home is paused, so that it takes no more memory. Its threads are held in ptrace stops, of which neither
 * its parent nor its shell hears, and are let go as after a move that was given up.
 * Promise: the process goes on when the order expires or the shepherd dies. Signals that end or stop it act within
 * POLL_NS. Must not: make the process execute a call of ours, or wait for a thread that does not stop.
 *
 * A thread that cannot be traced keeps running, and is tried again at each poll.
 */
#include "pause.h"
#include "freeze.h"
#include "linger.h"
#include "home/task/threads.h"
#include "exit.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/threads.h"
#include "wire/reasons.h"

#define POLL_NS (100 * NSEC_PER_MSEC)
#define DELIVERY_NS (2 * NSEC_PER_MSEC) /* for the kernel to carry out a signal's default action */
#define HANDLER_NS (10 * NSEC_PER_SEC) /* for a process that handles a request to end */
#define IDLE_NS (10 * NSEC_PER_SEC) /* A move that follows the pause finds this shepherd for so long. */

#define BIT(sig) (1ULL << ((sig) - 1))
#define ASK_TO_END (BIT(SIGHUP) | BIT(SIGINT) | BIT(SIGQUIT) | BIT(SIGTERM))
#define HARMLESS_BY_DEFAULT (BIT(SIGCHLD) | BIT(SIGCONT) | BIT(SIGURG) | BIT(SIGWINCH))

struct pause {
	bool ordered;
	bool holds; /* The threads in s->threads are stopped, or about to stop. */
	uint64_t until_ns; /* when the shepherd ends; 0: it has had no order, or a move has taken over */
	uint64_t runs_until_ns; /* for a signal */
	uint64_t check_ns; /* when pending signals are checked next */
	uint64_t served; /* requests to end that are still blocked although the process has run for them */
	struct loop_watch *timer;
};

struct pause *pause_new(void)
{
	return calloc(1, sizeof(struct pause));
}

bool pause_is_ordered(const struct shepherd *s)
{
	return s->pause->ordered;
}

bool pause_keeps_shepherd(const struct shepherd *s)
{
	return s->pause->until_ns;
}

int pause_ordered(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_helper_pause m;
	int r = wire_helper_pause_decode(&m, body, n);

	if (r < 0 || s->host[0])
		return r;
	s->pause->ordered = m.ms;
	s->pause->until_ns = clock_mono_ns() + (m.ms ? m.ms * NSEC_PER_MSEC : IDLE_NS);
	return 0;
}

static bool has_filter(pid_t tid)
{
	char mode[8];

	return proc_read_status(tid, "Seccomp", mode, sizeof(mode)) < 0 || atoi(mode) != 0;
}

void pause_release(struct shepherd *s)
{
	if (!s->pause->holds)
		return;
	s->pause->holds = false;
	for (size_t i = 0; i < s->threads_n; i++)
		s->threads[i]->filtered = has_filter(s->threads[i]->t.pid);
	freeze_give_back(s);
}

bool pause_hand_over(struct shepherd *s)
{
	bool held = s->pause->holds;

	loop_remove(s->pause->timer);
	*s->pause = (struct pause){0};
	return held;
}

int pause_refuse_move(const struct shepherd *s, struct err *e)
{
	if (!pause_keeps_shepherd(s) || !s->threads_n || (s->pause->holds && s->threads[0]->t.pid == s->pid))
		return 0;
	return err_reason(e, REASON_BUSY, -EAGAIN, "process %d is in a call that a pause has interrupted", s->pid);
}

/* Returns how long the process must run for its pending signals, or 0. `delivered` have left the queue already. A
 * blocked request to end counts once, as the process may take it by sigwait(3) or signalfd(2). */
static uint64_t time_for_signals(struct shepherd *s, uint64_t delivered)
{
	uint64_t open = delivered, blocked = 0, fresh;
	struct inspect now = {0};

	for (size_t i = 0; i < s->threads_n; i++) {
		const struct tracee *t = &s->threads[i]->t;

		if ((delivered || tracee_signal_waits(t)) && inspect_signals(t->pid, &now) == 0) {
			open |= now.sig_waiting & ~now.sig_blocked;
			blocked |= now.sig_waiting & now.sig_blocked;
		}
	}
	open &= ~now.sig_ignored;
	blocked &= ASK_TO_END & ~now.sig_ignored;
	fresh = blocked & ~s->pause->served;
	s->pause->served = blocked;
	if (fresh || (open & now.sig_caught & ASK_TO_END))
		return HANDLER_NS;
	return open & ~now.sig_caught & ~HARMLESS_BY_DEFAULT ? DELIVERY_NS : 0;
}

static void hold_threads(struct shepherd *s)
{
	struct pause *p = s->pause;
	uint64_t delivered, ns;

	/* A thread that completes an interrupted call keeps this shepherd busy. godwitd starts another one. */
	if (!p->holds && s->threads_n)
		shepherd_end(s, HELPER_END_HOME, REASON_BUSY, "process %d has yet to complete a call", s->pid);
	p->holds = true;
	delivered = freeze_without_waiting(s);
	if (!delivered && clock_mono_ns() < p->check_ns)
		return;
	p->check_ns = clock_mono_ns() + POLL_NS;
	ns = time_for_signals(s, delivered);
	if (!ns)
		return;
	pause_release(s);
	p->runs_until_ns = clock_mono_ns() + ns;
}

/* The first thread that is released may take a fatal signal, and the others can then no longer be detached. They
 * remain our zombies, and keep the process from ending. */
static void reap_released(struct shepherd *s)
{
	_cleanup_free_ pid_t *tids = nullptr;
	struct proc_stat st;
	ssize_t n = proc_read_stat(s->pid, &st) == 0 && st.state == 'Z' ? thread_list(s->pid, &tids) : 0;

	for (ssize_t i = 0; i < n; i++)
		if (tids[i] != s->pid && !threads_find(s, tids[i]))
			(void)waitid(P_PID, (id_t)tids[i], &(siginfo_t){}, WEXITED | WNOHANG | __WALL);
}

static bool has_ended(const struct shepherd *s)
{
	struct proc_stat st;

	return proc_read_stat(s->pid, &st) < 0 || st.start_time != s->start_time ||
	       proc_has_ended(st.state, st.num_threads);
}

static void on_timer(void *arg)
{
	struct shepherd *s = arg;

	s->pause->timer = nullptr; /* pause_step() follows. */
}

static void set_timer(struct shepherd *s)
{
	struct pause *p = s->pause;
	uint64_t now = clock_mono_ns(), at = p->holds ? p->check_ns : now + POLL_NS;

	if (p->ordered && !p->holds && p->runs_until_ns < at)
		at = p->runs_until_ns;
	loop_remove(p->timer);
	p->timer = loop_add_timer(s->loop, at, on_timer, s);
	if (!p->timer)
		shepherd_end(s, HELPER_END_HOME, REASON_INTERNAL, "process %d is not paused: out of memory", s->pid);
}

bool pause_step(struct shepherd *s)
{
	struct pause *p = s->pause;

	if (!p->until_ns)
		return false;
	if (!p->ordered)
		pause_release(s);
	if (!p->holds && !linger_step(s))
		threads_clear(s);
	reap_released(s);
	if (has_ended(s))
		shepherd_end(s, HELPER_END_HOME, REASON_NO_SUCH_PROCESS, "process %d has ended at home", s->pid);
	if (p->ordered && clock_mono_ns() >= p->runs_until_ns)
		hold_threads(s);
	return true;
}

bool pause_continue(struct shepherd *s)
{
	const struct pause *p = s->pause;

	if (!p->until_ns)
		return false;
	if (clock_mono_ns() >= p->until_ns)
		shepherd_end(s, HELPER_END_HOME, REASON_NONE, "the pause of process %d is over", s->pid);
	set_timer(s);
	return true;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest that rewrites its memory as fast as pre-copy sends it would in the end be frozen while all of it travels.
 * Instead, the guest is stopped briefly again and again, so that it writes only a quarter of what is sent. Each round
 * is then shorter than the last.
 * Promise: no thread is held for longer than HOLD_MAX_NS at a time, whatever home does.
 * Must not: hold a guest that is being frozen.
 */
#include "throttle.h"
#include "stops.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "base/clock.h"
#include "base/file.h"

static constexpr uint64_t SENT_PER_WRITTEN = 4;
/* The guest is not released for less credit than this, and cannot save up more than twice as much. */
static constexpr int64_t CREDIT_PAGES = 256;
/* A hold lasts HOLD_NS, and as long again for each HOLD_PAGES of debt, which builds up behind a slow link. */
static constexpr uint64_t HOLD_NS = 4 * NSEC_PER_MSEC;
static constexpr uint64_t HOLD_PAGES = 1024;
static constexpr uint64_t HOLD_MAX_NS = 80 * NSEC_PER_MSEC;
static constexpr uint64_t POLL_NS = NSEC_PER_MSEC; /* The writes of a running guest are counted this often. */
/* The guest may write a burst of this many pages between two holds, whatever its debt. The agent polls for the end of
 * the burst up to BURST_POLLS times in a row. */
static constexpr uint64_t BURST_PAGES = 32;
static constexpr long BURST_POLL_NS = 50 * NSEC_PER_USEC;
static constexpr int BURST_POLLS = 4;
static constexpr uint64_t SILENT_NS = 200 *
				      NSEC_PER_MSEC; /* Holding is useless if home requests no pages for so long. */
static constexpr size_t THREADS_MAX = 64; /* Stopping more threads would take all the time. */

static struct throttle {
	pid_t of; /* The state belongs to this process. The agent of a child inherits that of its maker. */
	bool holds;
	int64_t credit; /* The guest may write this many pages. */
	uint64_t faults, faults_released; /* These are the guest's faults at the last sample and at the last release. */
	uint64_t sent_ns; /* The last pages were sent then. */
	struct loop_watch *timer;
} throttle;

/* The kernel counts a minor fault for each page that is written for the first time since it was sent. */
static uint64_t faults_so_far(struct agent *a)
{
	uint64_t faults = throttle.faults;
	char text[400];
	const char *fields;

	if (file_read_small(proc_path(main_tracee(a)->pid, "stat"), text, sizeof(text)) <= 0)
		return faults;
	fields = strrchr(text, ')');
	if (fields)
		(void)sscanf(fields, ") %*s %*s %*s %*s %*s %*s %*s %" SCNu64, &faults);
	return faults;
}

static void count_written(struct agent *a)
{
	uint64_t faults = faults_so_far(a);

	throttle.credit -= (int64_t)(faults - throttle.faults);
	throttle.credit = MIN(throttle.credit, 2 * CREDIT_PAGES);
	throttle.faults = faults;
}

void throttle_start(struct agent *a)
{
	if (throttle.of != a->guest.home_pid)
		throttle = (struct throttle){.of = a->guest.home_pid};
	throttle.faults = throttle.faults_released = faults_so_far(a);
	throttle.credit = 0;
}

static bool is_held(const struct agent *a)
{
	return throttle.holds && throttle.of == a->guest.home_pid;
}

bool throttle_holds(struct guest_thread *g)
{
	g->paced = is_held(g->a);
	return g->paced;
}

void throttle_replied(struct guest_thread *g)
{
	if (is_held(g->a) && g->t.stop == TRACEE_RUNNING && !g->t.asked)
		(void)!tracee_interrupt(&g->t); /* If the thread has ended, waitpid() reports that. */
}

static void release(struct agent *a)
{
	throttle.holds = false;
	throttle.faults_released = throttle.faults;
	/* The loop runs backwards, as a thread that turns out to have ended leaves the list. */
	for (size_t i = a->guest.threads_n; a->state == AGENT_RUNNING && i-- > 0;) {
		if (a->guest.threads[i]->paced && a->guest.threads[i]->t.stop != TRACEE_RUNNING)
			agent_try_resume(a->guest.threads[i]);
	}
}

static void on_timer(void *arg);

static bool burst_is_over(void)
{
	return throttle.faults >= throttle.faults_released + BURST_PAGES;
}

static uint64_t hold_ns(void)
{
	uint64_t ns = HOLD_NS * (1 + (uint64_t)-throttle.credit / HOLD_PAGES);

	return MIN(ns, HOLD_MAX_NS);
}

/* The guest is not held when this is called. */
static void hold_if_in_debt(struct agent *a)
{
	bool in_debt = throttle.credit < 0 && burst_is_over();
	bool can_hold = a->state == AGENT_RUNNING && !a->freeze && a->guest.threads_n <= THREADS_MAX;

	loop_remove(take_ptr(throttle.timer));
	if (!can_hold || clock_mono_ns() > throttle.sent_ns + SILENT_NS)
		return;
	throttle.timer = loop_add_timer(a->loop, clock_mono_ns() + (in_debt ? hold_ns() : POLL_NS), on_timer, a);
	throttle.holds = in_debt && throttle.timer;
	for (size_t i = 0; throttle.holds && i < a->guest.threads_n; i++) {
		struct guest_thread *g = a->guest.threads[i];

		if (g->t.stop == TRACEE_RUNNING && g->phase == THREAD_NORMAL && g->call.phase != CALL_AT_HOME)
			(void)!tracee_interrupt(&g->t); /* If the thread has ended, waitpid() reports that. */
	}
}

/* This sleeps, as the timers of the event loop are too coarse. */
static void allow_burst(struct agent *a)
{
	release(a);
	for (int i = 0; i < BURST_POLLS && !burst_is_over(); i++) {
		(void)nanosleep(&(struct timespec){.tv_nsec = BURST_POLL_NS}, nullptr);
		count_written(a);
	}
}

static void on_timer(void *arg)
{
	struct agent *a = arg;

	throttle.timer = nullptr;
	count_written(a);
	if (throttle.holds)
		allow_burst(a);
	hold_if_in_debt(a);
}

void throttle_note_sent(struct agent *a, uint64_t pages)
{
	throttle.sent_ns = clock_mono_ns();
	throttle.credit += (int64_t)(pages / SENT_PER_WRITTEN);
	count_written(a);
	if (throttle.holds && throttle.credit >= CREDIT_PAGES)
		release(a);
	if (throttle.holds && a->precopy.state == AHEAD_DONE) /* Otherwise the freeze would prolong this hold. */
		allow_burst(a);
	if (!throttle.holds)
		hold_if_in_debt(a);
}

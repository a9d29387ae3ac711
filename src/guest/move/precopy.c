/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pre-copy: the process is to come home, and most of its memory travels before the guest stands still.
 * Promise: home asks for each piece, so that calls of the guest wait only for those under way. While memory is still
 * to come here (postcopy.c), home has that, and gets only what the guest has written. Must not: keep home waiting.
 *
 * A guest that rewrites its memory as fast as that travels would stand still for all of it in the end. Instead it
 * stands for a moment again and again, until it has written only a quarter of what was sent: so each round is shorter.
 * No thread is held for longer than HOLD_MOST_NS at a time, whatever home does.
 */
#include "precopy.h"
#include "guest/time/cputime.h"
#include "guest/core/link.h"
#include "guest/core/memory.h"
#include "guest/task/stops.h"
#include "guest/core/threads.h"
#include "postcopy.h"

#include <errno.h>
#include <inttypes.h>
#include <linux/userfaultfd.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <time.h>

#include "base/clock.h"
#include "base/file.h"
#include "image/capture.h"

#define SENT_FOR_WRITTEN 4
#define CREDIT_PAGES 256 /* for fewer it is not woken, and it cannot save up more than twice as many */
#define HOLD_NS (4 * NSEC_PER_MSEC) /* and as much again for each */
#define HOLD_PAGES 1024 /* that it owes, as it does behind a slow link */
#define HOLD_MOST_NS (80 * NSEC_PER_MSEC)
#define LOOK_NS NSEC_PER_MSEC /* while it runs */
#define BREATH_PAGES 32 /* so many it may write between two holds, however much it owes */
#define BREATH_NS (50 * NSEC_PER_USEC) /* between two looks whether it has, */
#define BREATHS 4 /* of which there are so many at once */
#define TURN_NS NSEC_PER_MSEC /* for a guest that gets no processor */
#define SILENT_NS (200 * NSEC_PER_MSEC) /* home has not asked for pages, so holding is no use */
#define KEPT_MOST ((uint64_t)16 << 20) /* no forwarded poll() has more */
#define THREADS_MOST 64 /* to stop more would take all the time */

static struct brake {
	pid_t of; /* the agent of a child has its maker's at first */
	bool holds;
	int64_t credit; /* pages that it may write */
	uint64_t faults, faults_released; /* as last seen; when it was let go on */
	uint64_t sent_ns; /* when the last pages went */
	struct loop_watch *timer;
} brake;

/* ---- slowing the guest down -------------------------------------------------------------------------------------- */

/* The kernel counts a minor fault for each page that is written for the first time since it was sent. */
static uint64_t faults_so_far(struct agent *a)
{
	uint64_t faults = brake.faults;
	char text[400];
	const char *fields;

	fields = file_read_small(proc_path(main_tracee(a)->pid, "stat"), text, sizeof(text)) > 0 ? strrchr(text, ')')
												 : NULL;
	if (fields)
		(void)sscanf(fields, ") %*s %*s %*s %*s %*s %*s %*s %" SCNu64, &faults);
	return faults;
}

static void count_written(struct agent *a)
{
	uint64_t faults = faults_so_far(a);

	brake.credit -= (int64_t)(faults - brake.faults);
	brake.credit = brake.credit < 2 * CREDIT_PAGES ? brake.credit : 2 * CREDIT_PAGES;
	brake.faults = faults;
}

static void pace_begin(struct agent *a)
{
	if (brake.of != a->home_pid)
		brake = (struct brake){.of = a->home_pid};
	brake.faults = brake.faults_released = faults_so_far(a);
	brake.credit = 0;
}

bool precopy_holds(struct guest_thread *g)
{
	g->paced = brake.holds && brake.of == g->a->home_pid;
	return g->paced;
}

/* The page counts as written. Where nothing is tracked, it does so anyway. */
static void send_again(struct agent *a, uint64_t page)
{
	struct uffdio_writeprotect open = {.range = {page, IMAGE_PAGE}};
	uint64_t until = 0;

	while (ioctl(a->precopy.held ? a->postcopy->uffd : a->uffd, UFFDIO_WRITEPROTECT, &open) < 0 &&
	       agent_may_retry(-errno, &until))
		postcopy_await_change(a);
}

/* The deputy has used this at the guest's own address, and so has not taken what came for it meanwhile. */
static void send_kept_again(struct guest_thread *g)
{
	const struct sysc_kept *k = sysc_kept(g->call.nr);
	uint64_t start = k ? g->call.args[k->arg] : 0, bytes = k ? sysc_kept_bytes(k, g->call.args) : 0;

	for (uint64_t at = start & ~(IMAGE_PAGE - 1); at < start + MIN(bytes, KEPT_MOST); at += IMAGE_PAGE) {
		if (maps_find(&g->a->precopy.maps, at))
			send_again(g->a, at);
	}
}

void precopy_replied(struct guest_thread *g)
{
	if (g->a->precopy.maps.n)
		send_kept_again(g);
	/* A hold passes over a thread whose call is at home. */
	if (brake.holds && brake.of == g->a->home_pid && g->t.stop == TRACEE_RUNNING && !g->t.asked)
		(void)!tracee_interrupt(&g->t); /* if it has ended, that will be seen */
}

static void release(struct agent *a)
{
	brake.holds = false;
	brake.faults_released = brake.faults;
	/* From the last: one that turns out to have ended goes off the list. */
	for (size_t i = a->threads_n; a->state == AGENT_RUNNING && i-- > 0;) {
		if (a->threads[i]->paced && a->threads[i]->t.stop != TRACEE_RUNNING)
			agent_stands(a->threads[i]);
	}
}

static void on_time(void *arg);

static bool has_breathed(void)
{
	return brake.faults >= brake.faults_released + BREATH_PAGES;
}

static uint64_t hold_ns(void)
{
	uint64_t ns = HOLD_NS * (1 + (uint64_t)-brake.credit / HOLD_PAGES);

	return ns < HOLD_MOST_NS ? ns : HOLD_MOST_NS;
}

/* Of a guest that is not held. */
static void hold_if_it_owes(struct agent *a)
{
	bool owes = brake.credit < 0 && has_breathed();

	loop_remove(take_ptr(brake.timer));
	if (a->state != AGENT_RUNNING || a->freeze || a->threads_n > THREADS_MOST ||
	    clock_mono_ns() > brake.sent_ns + SILENT_NS)
		return;
	brake.timer = loop_add_timer(a->loop, clock_mono_ns() + (owes ? hold_ns() : LOOK_NS), on_time, a);
	brake.holds = owes && brake.timer;
	for (size_t i = 0; brake.holds && i < a->threads_n; i++) {
		struct guest_thread *g = a->threads[i];

		if (g->t.stop == TRACEE_RUNNING && g->phase == THREAD_GOES && g->call.phase != CALL_AT_HOME)
			(void)!tracee_interrupt(&g->t); /* if it has ended, that will be seen */
	}
}

static void let_breathe(struct agent *a)
{
	release(a);
	for (int i = 0; i < BREATHS && !has_breathed(); i++) { /* the loop's timers are too coarse */
		(void)nanosleep(&(struct timespec){.tv_nsec = BREATH_NS}, NULL);
		count_written(a);
	}
}

static void on_time(void *arg)
{
	struct agent *a = arg;

	brake.timer = NULL;
	count_written(a);
	if (brake.holds)
		let_breathe(a);
	hold_if_it_owes(a);
}

static void pace_sent(struct agent *a, uint64_t pages)
{
	brake.sent_ns = clock_mono_ns();
	brake.credit += (int64_t)(pages / SENT_FOR_WRITTEN);
	count_written(a);
	if (brake.holds && brake.credit >= CREDIT_PAGES)
		release(a);
	if (brake.holds && a->precopy.state == AHEAD_DONE) /* else the freeze would prolong this hold */
		let_breathe(a);
	if (!brake.holds)
		hold_if_it_owes(a);
}

/* ---- what home asks for ------------------------------------------------------------------------------------------ */

int precopy_begin(struct agent *a, const struct image_maps *maps)
{
	struct capture c = {.t = main_tracee(a), .maps = maps, .pagemap_fd = a->pagemap, .track = a->track};
	int r;

	postcopy_finish_release(a);
	if (a->postcopy->watch)
		c.track = a->postcopy->track && !a->postcopy->moved;
	r = capture_choose(&c, &a->precopy, a->postcopy->watch ? -1 : a->uffd, a->link);
	for (size_t i = 0; r == 0 && i < a->threads_n; i++) { /* files that are about to be mapped */
		const struct agent_call *call = &a->threads[i]->call;

		if (call->phase == CALL_AT_HOME && call->is == SYSC_IS_MAP)
			r = capture_ahead_without(&a->precopy, call->args[0], call->args[0] + call->args[1]);
	}
	a->files_covered = true;
	a->postcopy->leaves = a->postcopy->watch && a->precopy.maps.n;
	return r < 0 ? r : agent_send(a);
}

int precopy_next(struct agent *a)
{
	struct capture c = {.t = main_tracee(a), .pagemap_fd = a->pagemap, .batch = a->batch};
	struct err e = {0};
	bool paced = a->precopy.state == AHEAD_PACED;
	int r;

	/* We go before the guest where there are not enough processors (src/base/prompt.h), and home keeps us busy. */
	if (agent_cpu_starves(a, clock_mono_ns())) {
		(void)nanosleep(&(struct timespec){.tv_nsec = TURN_NS}, NULL);
		agent_cpu_look_anew(a);
	}
	if (a->postcopy->moved) /* what is written at its old address would overwrite what is still to come */
		postcopy_finish(a);
	if (a->precopy.held && !a->postcopy->watch) /* nothing tells any more what is written */
		r = wire_precopy_part_encode(&(struct wire_precopy_part){.done = 1}, link_out(a->link));
	else
		r = capture_ahead(&c, &a->precopy, a->link, &e);
	if (paced)
		pace_sent(a, c.pages);
	else if (a->precopy.state == AHEAD_PACED)
		pace_begin(a);
	return r < 0 ? r : agent_send(a);
}

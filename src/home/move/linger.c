/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The process is home, and godwitd knows it. The shepherd stays for threads that make the rest of a call
 * (call/partial_io.c), for those that are late for a move which was given up (freeze.c), and for a process that has
 * lost writes (task/follow.c). Promise: it waits only as long as the thread itself does. Must not: hold up the other
 * threads, or anybody else.
 */
#include "linger.h"
#include "home/cache/cache.h"
#include "home/loan/loans.h"
#include "home/shm/exclusive_shm.h"
#include "home/core/deputy.h"
#include "home/memory/shared_objects.h"
#include "home/task/follow.h"
#include "freeze.h"
#include "home/memory/leases.h"
#include "home/call/partial_io.h"

#include <signal.h>
#include <sys/prctl.h>

#include "base/clock.h"

#define LOOK_NS (100 * NSEC_PER_MSEC)

static bool any_left(const struct shepherd *s)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		if (s->threads[i]->state == DEPUTY_FINISHES || s->threads[i]->state == DEPUTY_LATE)
			return true;
	}
	return false;
}

/* In this order, as a stop with the main thread's id may be that of a program which a late thread has executed. */
static void look_at_threads(struct shepherd *s)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		if (s->threads[i]->state == DEPUTY_FINISHES)
			(void)!tracee_poll(&s->threads[i]->t);
	}
	freeze_give_back_late(s);
	for (size_t i = 0; i < s->threads_n; i++) {
		if (s->threads[i]->state == DEPUTY_FINISHES && s->threads[i]->t.stop != TRACEE_RUNNING)
			partial_stopped(s->threads[i]);
	}
}

bool linger_step(struct shepherd *s)
{
	look_at_threads(s);
	return any_left(s);
}

/* Godwit ends here: a call returns what it has done, as after any stop. A thread with our registers would be killed. */
static void cut_short(struct shepherd *s)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];

		if (d->state == DEPUTY_FINISHES)
			(void)!tracee_interrupt(&d->t);
		else if (d->state == DEPUTY_LATE && !d->t.exitkill)
			d->state = DEPUTY_NONE;
	}
}

void linger_finish(struct shepherd *s)
{
	const struct timespec pause = {.tv_nsec = LOOK_NS};
	bool ends = false;
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGCHLD);
	(void)sigaddset(&set, SIGTERM);
	if (any_left(s) || follow_step(s))
		(void)prctl(PR_SET_NAME, SHEPHERD_REST_COMM);
	if (follow_step(s)) { /* that may take days, in which the process closes its files */
		loans_forget(s);
		cache_let_go(s);
	}
	leases_drop(s);
	exclusive_shm_drop(s);
	shared_objects_drop(s);
	for (;;) {
		look_at_threads(s);
		if (ends)
			cut_short(s);
		if (!follow_step(s) && !any_left(s))
			return;
		ends |= sigtimedwait(&set, nullptr, &pause) == SIGTERM;
	}
}

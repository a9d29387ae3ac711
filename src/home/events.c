/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Connects the shepherd's own signals to its event loop, and runs what is due after each event. That includes a
 * rollback or the end, if the event's handler has failed with a pending fate. So handlers can drop such an error.
 * Must not: act on a stop or a posted call itself; the handler only records them for step.c.
 */
#include "events.h"
#include "end.h"
#include "home/call/procfs.h"
#include "home/checkpoint/checkpoint.h"
#include "home/checkpoint/rollback.h"
#include "home/core/daemon.h"
#include "home/core/fate.h"
#include "home/core/home_request.h"
#include "home/core/mailbox.h"
#include "home/host/room.h"
#include "home/host/status.h"
#include "home/loan/loans.h"
#include "home/memory/unmapped.h"
#include "home/move/exit.h"
#include "home/move/pause.h"
#include "home/spill/spill.h"
#include "home/task/remote_memory.h"
#include "orders.h"
#include "step.h"

#include <errno.h>
#include <unistd.h>

#include "wire/reasons.h"

/* Handles SIGTERM. Only a sender that waits for the process needs it at home regardless of free memory. */
static int call_home(struct shepherd *s)
{
	if (!remote_memory_is_waiting(loop_signal_sender(s->loop)))
		return room_called(s);
	shepherd_want_home_now(s, REASON_LEAVING);
	return 0;
}

static void on_signal(void *arg, int signo)
{
	struct shepherd *s = arg;

	if (signo == SIGCHLD)
		s->stop_pending = true;
	else if (signo == MAILBOX_SIGNAL)
		s->mail = true;
	else if (signo == SIGIO) {
		if (unmapped_ask_for_lease(s) == 0)
			(void)loans_broken(s);
	} else if (s->host[0])
		(void)call_home(s);
	else if (pause_keeps_shepherd(s))
		shepherd_end(s, HELPER_END_HOME, REASON_LEAVING, "the pause of process %d is ended by SIGTERM", s->pid);
	else
		_exit(0);
}

/* The rollback has also made any move fail that was under way. */
static int report_rollback(struct shepherd *s)
{
	struct err e = {0};

	(void)err_reason(&e, REASON_WENT_BACK, -ECONNRESET,
			 "its host was lost, and process %d has gone back to its checkpoint", s->pid);
	shepherd_say_moved(s, &e, 0);
	shepherd_say_status(s);
	return room_evicted(s, REASON_WENT_BACK);
}

/* Returns only if the process has gone back to its checkpoint. */
static void act_on_fate(struct shepherd *s)
{
	while (fate_take(s)) {
		if (rollback_try(s))
			(void)report_rollback(s);
		else if (!fate_is_pending(s))
			end_run(s);
	}
}

static void run_due(struct shepherd *s)
{
	if (pause_step(s)) {
		if (orders_has(s, ORDER_NEW) && orders_carry_out(s, ORDER_NEW) < 0)
			return;
		if (pause_continue(s))
			return;
	}
	shepherd_step(s);
}

static void after_event(void *arg)
{
	struct shepherd *s = arg;

	do {
		act_on_fate(s);
		run_due(s);
	} while (fate_is_pending(s));
}

int shepherd_watch_events(struct shepherd *s)
{
	int r = procfs_watch(s);
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGCHLD);
	(void)sigaddset(&set, SIGTERM);
	(void)sigaddset(&set, SIGIO);
	(void)sigaddset(&set, MAILBOX_SIGNAL);
	checkpoints_begin(s);
	spill_forget(s);
	loop_after_each(s->loop, after_event, s);
	return r < 0 ? r : loop_add_signals(s->loop, &set, on_signal, s);
}

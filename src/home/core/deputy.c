/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The deputy: the original task, without its memory, held by ptrace. This file has the queries on its state.
 * Promise: the deputy only sleeps or makes a call of its guest, with its own signal mask. A signal that matters is
 * never taken from it without being delivered. Must not: leave descriptors of the shepherd in it.
 *
 *             STARTED         CALL            REPLY             2 ms
 *    NONE --------------> IDLE ------> BUSY ---------> PARKED --------> IDLE
 *                                      | ^ ^-------------'
 *                 the shepherd injects | |      CALL
 *                 a call of its own    v |
 *                                     ASIDE
 *
 *    IDLE, PARKED --> STOPPED --> IDLE, at SIGCONT
 *    any --> HELD, by a signal or a call that only home can serve --> the process comes home
 *    at home: FINISHES --> NONE, if the move has cut a call short
 *
 * A call is injected at a `syscall` instruction of the vDSO, with its buffers in a scratch mapping. Or it is posted
 * (call/post.c), and the deputy goes from IDLE to BUSY and back without a stop. Either way, nothing has to be hidden
 * from close_range() or dup2(), and the shepherd sees each signal before it acts.
 *
 * signal/stop.c stops and resumes a deputy, and call/stops.c handles the stops that it makes by itself.
 */
#include "deputy.h"

#include <errno.h>
#include <signal.h>
#include <sys/syscall.h>

#include "base/clock.h"

/* Any rare value will do. It lies in a register that the call does not read. */
#define ASLEEP_MARK 0xd3b07e1f9a64c285ULL

uint64_t deputy_deadline(const struct deputy *d)
{
	return clock_mono_ns() + (shepherd_moves(d->s) ? DEPUTY_STEP_NS : LINK_PATIENCE_NS);
}

struct regs deputy_asleep(const struct deputy *d)
{
	struct regs regs = d->idle_regs;

	regs_set_call(&regs, d->t.syscall_ip, SYS_WAIT_FOR_SIGNAL, (const uint64_t[6]){[5] = ASLEEP_MARK});
	return regs;
}

bool deputy_sleeps(const struct regs *regs)
{
	return REG_ARG5(regs) == ASLEEP_MARK;
}

int call_note_result(struct deputy *d)
{
	struct regs regs;
	int r = tracee_get_regs(&d->t, &regs);

	if (r < 0)
		return r;
	d->call.result = (int64_t)REG_RESULT(&regs);
	/* If the signal arrived before the call was entered or reentered, the call has no result. */
	d->call.not_entered = REG_IP(&regs) == d->t.syscall_ip;
	if (d->call.not_entered)
		d->call.result = REG_NEXT(&regs) == SYS_restart_syscall ? -ERESTART_RESTARTBLOCK_ : -ERESTARTNOINTR_;
	d->call.phase = CALL_DONE;
	return 0;
}

bool call_makes_thread(const struct wire_call *m)
{
	return (m->args[0] & IMAGE_THREAD_FLAGS) == IMAGE_THREAD_FLAGS;
}

bool exec_under_way(const struct shepherd *s)
{
	const struct deputy *d = s->threads_n ? s->threads[0] : nullptr;

	return d && d->state == DEPUTY_BUSY && d->call.phase != CALL_DONE &&
	       sysc_begins_program(d->call.m.nr, d->call.m.args);
}

struct deputy *threads_find(struct shepherd *s, pid_t tid)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		if (s->threads[i]->t.pid == tid)
			return s->threads[i];
	}
	return nullptr;
}

bool threads_signal_held(const struct shepherd *s)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		if (deputy_is_held(s->threads[i]))
			return true;
	}
	return false;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Job control: a process that is away stops there, and goes on there.
 * Promise: the deputies stop and go on as the kernel has them do, so that parent, shell and terminal see what they see
 * of any process; the host is told (HALT) before it has the answer of the call that stopped the process, and no call of
 * the guest is begun until SIGCONT. Must not: decide what a signal does: the kernel knows of orphaned groups, and of a
 * SIGCONT that has come first.
 *
 * Each thread's last stop by PTRACE_INTERRUPT, a stop signal or SIGCONT says whether the process was stopped then
 * (tracee.group_stop). What changes that makes the thread stop anew, also one that waits by PTRACE_LISTEN: ptrace(2).
 * The guest stands from the first deputy that has stopped to the last that has gone on, and taken what signals had to
 * wait until then. A call that is stopped in its midst stays in the kernel, and goes on as the kernel has it.
 *
 * What a thread's deputy may be in, and what the host was told last (head.stopped):
 *
 *   group_stop  was_stopped  told
 *   no          no           runs     the process runs
 *   yes         no           runs     a stop was seen: HALT is due, at once, also during a move
 *   yes         yes          stopped  it is stopped; the deputy listens for SIGCONT, or stands for a step of ours
 *   no          yes          stopped  SIGCONT was seen: the thread takes the signals that have waited; then was_stopped
 * ends no          no           stopped  it waits for other threads; the last one has the host told that the process
 * runs yes         no           stopped  meanwhile a further stop was seen: was_stopped begins again
 *
 * A signal cannot be handed over while the guest is frozen. So a SIGCONT that meets a move leaves its threads in the
 * fourth row until the move has ended, one way or the other, and every deputy becomes idle again. A guest that is built
 * meanwhile is built stopped. tests/cluster/signal/stops-moves.py lets stops and continuations meet the steps of a
 * move.
 */
#include "jobctl.h"
#include "home/core/deputy.h"
#include "home/transport/link.h"
#include "signals.h"
#include "home/transport/heartbeat.h"

#include "base/clock.h"
#include "base/fault.h"
#include "wire/reasons.h"

int jobctl_tell_again(struct shepherd *s)
{
	int r = signals_before_event(s);

	if (r == 0)
		r = wire_halt_encode(&(struct wire_halt){.stopped = s->head.stopped}, link_out(s->link));
	return r < 0 ? r : shepherd_send(s);
}

/* A thread in a call takes what has waited before the call returns, and does not make a step until then. */
static bool is_stopped(const struct deputy *d)
{
	return d->t.group_stop || (d->was_stopped && d->state != DEPUTY_BUSY);
}

void jobctl_begin(struct shepherd *s, bool stopped)
{
	s->head.stopped = stopped;
	for (size_t i = 0; i < s->threads_n; i++) {
		s->threads[i]->was_stopped = stopped;
		signals_do_not_count(s->threads[i]); /* the time of a stop is not a handler's */
	}
}

/* The stop that one thread tells of may be over, and others may have passed their SIGCONT already: then nothing else
 * would wake them to end was_stopped. Asking once is not enough, as the stop for a signal uses up an interrupt. */
void jobctl_wake(struct shepherd *s)
{
	for (size_t i = 0; s->head.stopped && i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];

		if (d->was_stopped && d->state == DEPUTY_IDLE && d->t.stop == TRACEE_RUNNING && !d->t.asked)
			(void)!tracee_interrupt(&d->t); /* killed: its end follows */
	}
}

int jobctl_tell(struct shepherd *s)
{
	bool stopped = false;

	for (size_t i = 0; i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];

		d->was_stopped |= s->head.stopped && d->t.group_stop;
		stopped |= is_stopped(d);
	}
	/* A process that is being born tells its host once it has a link, by its first way into pause(). */
	if (s->head.stopped == stopped || !s->link || (shepherd_moves(s) && !stopped))
		return 0;
	if (fault_point(FAULT_SHEP_HALT) < 0)
		return deputy_lost(s, "fault point shep-halt");
	jobctl_begin(s, stopped);
	s->status_due = true;
	heartbeat_soon(s);
	return jobctl_tell_again(s);
}

/* To a stop that tells how things are now: what we have let it do meanwhile was no part of job control. */
static int ask_anew(struct deputy *d)
{
	uint64_t deadline = deputy_deadline(d);
	int r = tracee_mask_all(&d->t);

	while (r == 0 && d->t.stop != TRACEE_GROUP && d->t.stop != TRACEE_EVENT) {
		r = tracee_interrupt(&d->t);
		if (r == 0)
			r = tracee_resume(&d->t, TRACEE_CONT, 0);
		if (r == 0)
			r = tracee_wait(&d->t, deadline);
		if (r == 0 && d->t.stop == TRACEE_ENDED)
			return process_ended(d->s);
		(void)tracee_takes_stop(&d->t);
	}
	return r;
}

/* SIGCONT has come: what has waited for it is handled before the thread makes a step. */
static int take_waiting(struct deputy *d)
{
	int r = d->was_stopped && !d->awaits_guest ? signals_let_in(d) : 0;

	if (r == 0 && !d->t.group_stop && !d->signal)
		d->was_stopped = false;
	return r;
}

int jobctl_wait(struct deputy *d)
{
	int r = 0;

	if (!d->t.group_stop && !d->was_stopped) /* another thread may have been the last one that stood */
		return d->s->head.stopped ? jobctl_tell(d->s) : 0;
	if (d->t.group_stop && d->t.stop != TRACEE_GROUP)
		r = ask_anew(d);
	/* Another thread may still tell of a stop that is over. Then this one has stood, too, and must end that now.
	 * But that the process runs is told only behind the signals that have waited. */
	if (r == 0 && !d->s->head.stopped)
		r = jobctl_tell(d->s);
	if (r == 0 && !d->t.group_stop && !shepherd_moves(d->s))
		r = take_waiting(d);
	/* It may have been stopped once more meanwhile. */
	if (r == 0 && d->t.group_stop && d->t.stop != TRACEE_GROUP)
		r = ask_anew(d);
	if (r == 0)
		r = jobctl_tell(d->s);
	if (r < 0 || !d->t.group_stop)
		return r;
	if (!d->awaits_guest)
		r = tracee_unmask(&d->t);
	/* If SIGCONT has come since, it stops anew at once. */
	if (r == 0)
		r = tracee_resume(&d->t, TRACEE_LISTEN, 0);
	d->state = DEPUTY_STOPPED;
	return r < 0 ? r : 1;
}

int jobctl_ended(struct deputy *d)
{
	int r = take_waiting(d);

	return r == 0 ? jobctl_tell(d->s) : r;
}

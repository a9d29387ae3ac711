/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets a fatal signal end the process while the shepherd waits outside its event loop.
 * Must not: deliver any other signal, or end a process that is stopped or in execve().
 */
#include "fatal_signal.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/deputy.h"
#include "home/core/disposition.h"
#include "home/core/fate.h"

#include <errno.h>
#include <signal.h>

#include "base/clock.h"

bool deputy_obeys_end(struct shepherd *s)
{
	uint64_t deadline = clock_mono_ns() + DEPUTY_STEP_NS;
	struct deputy *d = nullptr;
	struct tracee *t;
	int r = 0, only = 0; /* `only` is the one signal to deliver if others with handlers are pending. */

	/* A stopped process ends only when it is continued. A process that has another signal to take first may
	 * survive. */
	if (s->head.stopped || exec_under_way(s))
		return false;
	for (size_t i = 0; !d && i < s->threads_n; i++) {
		only = signals_fatal_behind_pile(s->threads[i]);
		if (only || (!threads_signal_held(s) && signals_fatal_waits(s->threads[i])))
			d = s->threads[i];
	}
	if (!d)
		return false;
	undo_note_effect(s, EFFECT_SIGNAL, nullptr);
	t = &d->t;
	if (t->stop != TRACEE_RUNNING)
		r = tracee_unmask(t);
	if (r == 0 && t->stop != TRACEE_RUNNING) /* The signal of an earlier stop is not delivered. */
		r = tracee_resume(t, TRACEE_CONT, 0);
	while (r == 0 && !deputy_ends(s) && clock_mono_ns() < deadline) {
		r = tracee_wait(t, clock_mono_ns() + NSEC_PER_MSEC);
		if (r == 0 && t->stop != TRACEE_ENDED)
			r = tracee_resume(t, TRACEE_CONT,
					  t->stop == TRACEE_SIGNAL && (!only || t->sig == only) ? t->sig : 0);
		else if (r == -ETIMEDOUT)
			r = 0;
	}
	return true;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Job control, as home decides it.
 * Promise: after HALT, no thread executes an instruction until home continues the process. A thread that waits for its
 * call stops when it has the answer. Must not: stop or continue the guest by the host's own job control.
 */
#include "jobctl.h"
#include "stops.h"
#include "guest/core/threads.h"
#include "guest/signal/cpu_faults.h"

#include <errno.h>

#include "base/fault.h"

int jobctl_halt(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_halt m;
	int r = wire_halt_decode(&m, body, n);

	if (r < 0)
		return r;
	if (fault_point(FAULT_GUEST_HALT) < 0)
		agent_end(a, 1, "fault point guest-halt");
	a->b.head.stopped = m.stopped; /* Nothing else is needed while the guest does not run. */
	if (m.stopped && a->state == AGENT_RUNNING) {
		agent_interrupt_all(a);
		return 0;
	}
	/* The loop runs backwards, as a thread that turns out to have ended leaves the list. */
	for (size_t i = a->guest.threads_n; r == 0 && a->state == AGENT_RUNNING && i-- > 0;) {
		struct guest_thread *g = a->guest.threads[i];

		/* The deputy may have been stopped when home heard of the fault. */
		if (g->signal == SIGNAL_FAULT_ASKED)
			r = cpu_fault_ask_again(g);
		else if (g->t.stop != TRACEE_RUNNING)
			agent_try_resume(g);
	}
	return r == -ESRCH ? 0 : r; /* After -ESRCH, waitpid() reports the thread's end. */
}

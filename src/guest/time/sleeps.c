/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Threads that look at each other between short sleeps, as the Go runtime does every 20 us. This host's kernel makes
 * such a sleep. A signal does not end it: it is as if the signal had come just before the call.
 * Promise: the sleep lasts as long as was asked for, at least. Must not: let restart_syscall(2) get into an image or a
 * signal's frame; sleep for a guest with one thread, which can only be waiting for news from home (core/epoch.c).
 */
#include "sleeps.h"
#include "guest/answer/answer.h"
#include "guest/memory/access.h"
#include "guest/core/threads.h"

#include <sys/syscall.h>
#include <time.h>

#include "base/clock.h"

#define SHORT_NS (100 * NSEC_PER_USEC)

static bool is_short(struct agent *a, const struct seccomp_notif *req)
{
	const __u64 *args = req->data.args;
	bool relative = req->data.nr == SYS_clock_nanosleep && !args[1] &&
			(args[0] == CLOCK_REALTIME || args[0] == CLOCK_MONOTONIC);
	struct timespec t;

	return (relative || req->data.nr == SYS_nanosleep) &&
	       agent_mem_read(&a->guest, args[relative ? 2 : 0], &t, sizeof(t)) == 0 && !t.tv_sec &&
	       (uint64_t)t.tv_nsec <= SHORT_NS;
}

int sleep_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	/* The freezer of a control group has interrupted it, without a stop. */
	bool again = call_is(req) == SYSC_IS_RESTART && req->data.instruction_pointer == g->slept_at;

	if (g->reissue.place != REISSUE_NONE || !(again || (g->proc->threads_n > 1 && is_short(g->a, req))))
		return 0;
	g->slept_at = req->data.instruction_pointer;
	return answer_by_kernel(g->proc, req->id);
}

/* No sleep that home makes ends with this code. */
int sleep_stopped(struct guest_thread *g)
{
	struct regs regs;
	int r;

	if (!g->slept_at || g->t.stop != TRACEE_EVENT)
		return 0;
	r = tracee_get_regs(&g->t, &regs);
	if (r < 0 || (REG_CALL(&regs) != SYS_nanosleep && REG_CALL(&regs) != SYS_clock_nanosleep) ||
	    (int64_t)REG_RESULT(&regs) != -ERESTART_RESTARTBLOCK_)
		return r;
	REG_RESULT(&regs) = (uint64_t)-ERESTARTNOINTR_;
	return tracee_set_regs(&g->t, &regs);
}

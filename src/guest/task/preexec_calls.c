/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The calls that a young process makes without an agent of its own.
 * Promise: each has the result that it has at home. Must not: change the phase of the process, or end it.
 *
 * Home blocks all its signals. So its mask is kept here, and so is what it says to do at signals, as long as that makes
 * no difference to a program that it executes: execve(2) keeps only which of them are ignored. Both go home before
 * a signal acts. A signal that waits at home misses the states in between. So a process that has computed
 * for more than HARDLY_NS gets its own agent before it changes either.
 */
#include "preexec_calls.h"
#include "abilities.h"
#include "guest/answer/answer.h"
#include "guest/core/sigactions.h"
#include "guest/forward/forward.h"
#include "cputime.h"
#include "guest/core/link.h"
#include "guest/memory/access.h"
#include "guest/core/cpu_share.h"
#include "guest/signal/actions.h"

#include <errno.h>
#include <linux/sched.h>
#include <signal.h>
#include <sys/syscall.h>

#include "base/clock.h"

#define HARDLY_NS (5 * NSEC_PER_MSEC) /* of processor time */
#define WRITES_MOST 16 /* each is a trip; with an agent of its own it would write ahead */

/* 1: is answered. */
static int change_mask(struct guest_young *y, const struct seccomp_notif *req)
{
	const uint64_t *args = (const uint64_t *)req->data.args;
	struct guest_process *proc = &y->proc;
	uint64_t set = 0, old = y->mask;

	if (args[3] != sizeof(set) || (args[1] && args[0] > SIG_SETMASK) ||
	    (args[1] && agent_mem_read(proc, args[1], &set, sizeof(set)) < 0) ||
	    (args[2] && answer_write(proc, (struct answer_out){args[2], &old, sizeof(old)}) < 0))
		return 0;
	if (args[1])
		y->mask = args[0] == SIG_BLOCK ? old | set : args[0] == SIG_UNBLOCK ? old & ~set : set;
	y->mask &= ~NEVER_BLOCKED;
	return answer_value(proc, req->id, 0);
}

static int change_action(struct guest_young *y, const struct seccomp_notif *req)
{
	int r = action_change(young_thread(y), req);

	if (r == CALL_ANSWERED && action_may_change(req->data.args[0]))
		y->owed |= 1ULL << (req->data.args[0] - 1);
	return r;
}

/* The children of Go set each action without a look at it. Once their maker knows the old one, that needs no trip. */
static int call_action(struct guest_young *y, const struct seccomp_notif *req)
{
	struct seccomp_notif more = *req;
	__u64 *args = more.data.args;
	int r;

	y->asks_more = false;
	if (call_is(req) != SYSC_IS_SIGACTION || args[0] - 1 >= (uint64_t)SIGRTMAX)
		return 0;
	y->action_change = action_last_change(&y->proc, (unsigned)args[0]);
	if (!args[2] && !action_is_known(&y->proc, (unsigned)args[0]))
		args[2] = args[1];
	r = action_call(young_thread(y), &more);
	y->asks_more = r > 0 && args[2] != req->data.args[2];
	return r;
}

/* The kernel at home is about to look for the last time how much memory it had. */
static int tell_peak(const struct guest_young *y)
{
	struct wire_young_peak m = {.pid = y->fork.pid};

	if (y->fork.flags & CLONE_VM)
		return 0;
	m.bytes = agent_peak_of_young(&y->proc);
	return wire_young_peak_encode(&m, link_out(y->proc.a->link));
}

/* It waits in the call until YOUNG_GONE: a signal may have come first, for which it needs its memory. */
static int forward_exit(struct guest_young *y, const struct seccomp_notif *req)
{
	int r;

	buf_clear(&y->proc.segments); /* the answer to its last call */
	r = tell_peak(y);
	if (r == 0)
		r = agent_forward(young_thread(y), req);
	return r < 0 ? r : 1;
}

static int settle_action(struct guest_young *y, unsigned sig)
{
	const struct sigframe_action *x = action_of(&y->proc, sig);
	struct wire_young_action m = {y->fork.pid, sig, x->handler, x->flags, x->restorer, x->mask};

	y->owed &= ~(1ULL << (sig - 1));
	return wire_young_action_encode(&m, link_out(y->proc.a->link));
}

/* Its reader may answer by a signal. That must not be dropped by an action that home gets late. */
static int prepare_write(struct guest_young *y)
{
	int r = 0;

	for (unsigned sig = 1; r == 0 && sig <= (unsigned)SIGRTMAX; sig++)
		r = (y->owed >> (sig - 1) & 1) && action_discards(&y->proc, sig) ? settle_action(y, sig) : 0;
	return r;
}

static bool is_early(struct guest_young *y, unsigned nr, const uint64_t args[6])
{
	return sysc_is_early(nr, args) && (!sysc_transfer(nr).writes || ++y->writes <= WRITES_MOST);
}

static int forward_call(struct guest_young *y, const struct seccomp_notif *req)
{
	const struct sysc_memory mem = {agent_mem_read, nullptr, &y->proc, agent_mem_writable};
	const uint64_t *args = (const uint64_t *)req->data.args;
	unsigned nr = (unsigned)req->data.nr;
	bool begins = sysc_begins_program(nr, args);
	int r;

	buf_clear(&y->proc.segments);
	if ((!begins && !is_early(y, nr, args)) || sysc_request(nr, args, &mem, &y->proc.segments) != SYSC_FORWARD)
		return 0;
	r = begins ? young_encode_mask(y) : nr == SYS_write ? prepare_write(y) : 0;
	if (r == 0 && begins)
		r = tell_peak(y);
	if (r == 0)
		r = agent_forward(young_thread(y), req);
	return r < 0 ? r : 1;
}

/* Home would tell an old action, and might get the one that is owed after the new one. */
static bool changes_owed(const struct guest_young *y, const struct seccomp_notif *req)
{
	const __u64 *args = req->data.args;

	return call_is(req) == SYSC_IS_SIGACTION && args[1] && args[0] - 1 < (uint64_t)SIGRTMAX &&
	       (y->owed >> (args[0] - 1) & 1);
}

static bool changes_signals(const struct seccomp_notif *req)
{
	return (call_is(req) == SYSC_IS_SIGMASK || call_is(req) == SYSC_IS_SIGACTION) && req->data.args[1];
}

int preexec_serve(struct guest_young *y, const struct seccomp_notif *req)
{
	const struct sysc_row *row = sysc_row((unsigned)req->data.nr);
	int r = 0;

	if (row && row->cls == SYSC_EXIT)
		return forward_exit(y, req);
	if (changes_signals(req) && agent_cpu_clock(&y->proc) > HARDLY_NS)
		return 0;
	if (call_is(req) == SYSC_IS_SIGMASK)
		r = change_mask(y, req);
	if (call_is(req) == SYSC_IS_SIGACTION)
		r = change_action(y, req);
	if (r == 0 && changes_owed(y, req))
		r = settle_action(y, (unsigned)req->data.args[0]);
	if (r == 0)
		r = call_action(y, req);
	return r != 0 ? r : forward_call(y, req);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rt_sigaction(2) on the host. posix_spawn(3), shells and interpreters query all signals again and again.
 * Promise: a query is answered here only if home has given the answer before, and nothing can have changed it since.
 * A change goes home, unless it changes nothing or loan/signals.c answers it.
 * Must not: keep state; core/sigactions.c has the known actions.
 */
#include "actions.h"
#include "guest/answer/answer.h"
#include "guest/core/sigactions.h"
#include "guest/forward/forward.h"
#include "guest/memory/access.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/syscall.h>

/* The call's struct is read only once, as another thread may change the guest's memory meanwhile. */
struct given {
	struct guest_process *proc;
	uint64_t at;
	struct sigframe_action action;
};

static int read_given(void *ctx, uint64_t addr, void *p, size_t n)
{
	const struct given *v = ctx;

	if (addr != v->at || n != sizeof(v->action))
		return agent_mem_read(v->proc, addr, p, n);
	memcpy(p, &v->action, n);
	return 0;
}

static bool is_writable(void *ctx, uint64_t addr, size_t n)
{
	const struct given *v = ctx;

	return agent_mem_writable(v->proc, addr, n);
}

static bool has_valid_args(const uint64_t args[6])
{
	return args[0] >= 1 && args[0] <= (uint64_t)SIGRTMAX && args[3] == KERNEL_SIGSET_BYTES;
}

int action_change(struct guest_thread *g, const struct seccomp_notif *req)
{
	const uint64_t *args = call_args(req);
	unsigned sig = (unsigned)args[0];
	struct guest_process *proc = g->proc;
	struct sigframe_action new;

	if (!has_valid_args(args) || !args[1] || agent_mem_read(proc, args[1], &new, sizeof(new)) < 0)
		return CALL_PASSES;
	if (!action_may_change(sig))
		return answer_value(proc, req->id, -EINVAL);
	if (!action_can_wait(proc, sig, &new))
		return CALL_PASSES;
	if (args[2] && answer_write(proc, (struct answer_out){args[2], action_of(proc, sig), sizeof(new)}) < 0)
		return CALL_PASSES;
	(void)action_note(proc, sig, &new);
	return answer_value(proc, req->id, 0);
}

int action_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	const uint64_t *args = call_args(req);
	unsigned sig = (unsigned)args[0];
	struct guest_process *proc = g->proc;
	struct given v = {.proc = proc, .at = args[1]};
	const struct sysc_memory mem = {read_given, nullptr, &v, is_writable};
	int r;

	if (call_is(req) != SYSC_IS_SIGACTION || !has_valid_args(args))
		return CALL_PASSES;
	if (v.at && agent_mem_read(proc, v.at, &v.action, sizeof(v.action)) < 0)
		return CALL_PASSES;
	if (action_is_known(proc, sig) && (!v.at || action_is_unchanged(proc, sig, &v.action))) {
		const struct answer_out old = {args[2], action_of(proc, sig), args[2] ? sizeof(v.action) : 0};

		return answer_give(proc, req->id, &(struct answer){.out = old});
	}
	buf_clear(&proc->segments);
	if (sysc_request(SYS_rt_sigaction, args, &mem, &proc->segments) != SYSC_FORWARD)
		return CALL_PASSES;
	action_note_call(g, sig, &v.action, v.at != 0);
	r = agent_forward(g, req);
	return r < 0 ? r : CALL_WAITS;
}

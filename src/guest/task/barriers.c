/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * .NET asks for a barrier in all its threads at each garbage collection, and liburcu at each update. Only the host's
 * kernel can make one. Only home's knows whether the process has registered for that.
 * Promise: the first barrier of a stay gets home's answer; the others make no trip. Must not: let one succeed that
 * would fail at home.
 *
 * Every guest is registered here. That is free while it has one thread, and waits for other processors later. A child
 * inherits it, and only execve(2) undoes it: kernel/sched/membarrier.c.
 */
#include "barriers.h"
#include "guest/answer/answer.h"
#include "guest/forward/forward.h"
#include "guest/core/threads.h"

#include <linux/membarrier.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "wire/reasons.h"

static enum {
	BARRIERS_AT_HOME, /* the process has to go there for one */
	BARRIERS_ASKED, /* home says whether it has registered */
	BARRIERS_HERE, /* it has */
} barriers;

/* It fails only where barriers_begin() finds none. */
void barriers_register(void)
{
	(void)syscall(SYS_membarrier, MEMBARRIER_CMD_REGISTER_PRIVATE_EXPEDITED, 0, 0);
}

void barriers_begin(void)
{
	long kinds = syscall(SYS_membarrier, MEMBARRIER_CMD_QUERY, 0, 0);

	barriers = kinds > 0 && (kinds & MEMBARRIER_CMD_PRIVATE_EXPEDITED) ? BARRIERS_ASKED : BARRIERS_AT_HOME;
}

static bool is_barrier(uint64_t command, uint64_t flags)
{
	return (int)command == MEMBARRIER_CMD_PRIVATE_EXPEDITED && !(unsigned)flags;
}

int barriers_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	int r;

	if (barriers == BARRIERS_HERE && is_barrier(req->data.args[0], req->data.args[1]))
		return answer_by_kernel(g->proc, req->id);
	if (barriers == BARRIERS_AT_HOME)
		return CALL_PASSES;
	r = agent_forward(g, req);
	return r < 0 ? r : CALL_WAITS;
}

int barriers_replied(struct guest_thread *g, int64_t ret)
{
	if (ret != 0 || !is_barrier(g->call.args[0], g->call.args[1]))
		return answer_error(answer_value(g->proc, g->call.id, ret));
	barriers = BARRIERS_HERE;
	return answer_error(answer_by_kernel(g->proc, g->call.id));
}

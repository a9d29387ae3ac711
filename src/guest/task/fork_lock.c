/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A file is mapped, and a process is made, at home first and here later. So threads take turns at the two, and at
 * mapping files at the same place.
 * Promise: wherever a child has a file's range, its deputy has the same file; and so has its maker's deputy as long as
 * the child is young, as its pages come from there. Must not: let a call of one kind wait for later ones of the other.
 */
#include "fork_lock.h"
#include "guest/core/threads.h"
#include "preexec.h"

#include <sys/mman.h>
#include <sys/syscall.h>

static bool is_mapping(const struct seccomp_notif *req)
{
	return call_is(req) == SYSC_IS_MAP;
}

/* The place that we have chosen for the other's file is free here until home has answered, so anonymous memory may get
 * it, and be covered by a file in turn. Home keeps no order among the calls of a process that is stopped. */
static bool covers(const struct seccomp_notif *req, const struct agent_call *other)
{
	const __u64 *args = req->data.args;

	return other->phase == CALL_AT_HOME && other->is == SYSC_IS_MAP && (args[3] & MAP_FIXED) &&
	       args[0] < other->args[0] + other->args[1] && other->args[0] < args[0] + args[1];
}

/* The kernel counts the ids of notifications up: seccomp_next_notify_id() in kernel/seccomp.c. */
static bool goes_first(const struct guest_thread *other, const struct seccomp_notif *req)
{
	if (other->call.phase == CALL_DEFERRED)
		return is_mapping(&other->held) != is_mapping(req) && (int64_t)(other->held.id - req->id) < 0;
	if (is_mapping(req))
		return other->fork.active || covers(req, &other->call);
	return other->call.phase == CALL_AT_HOME && other->call.is == SYSC_IS_MAP;
}

int fork_lock_wait(struct guest_thread *g, const struct seccomp_notif *req)
{
	int waits = is_mapping(req) ? preexec_make_way(g->a) : 0;

	for (size_t i = 0; !waits && i < g->proc->threads_n; i++)
		waits = goes_first(g->proc->threads[i], req);
	if (waits > 0) {
		g->call.phase = CALL_DEFERRED;
		g->held = *req;
	}
	return waits;
}

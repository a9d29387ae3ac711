/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Shells ask for their signal mask before each line that they read, and libraries block what is blocked already.
 * Promise: a call is answered here only when home has said the mask before, and nothing can have changed it since. Must
 * not: answer a change, unless home has lent those signals (loan/signals.c). What it lets in comes before it returns,
 * and what it keeps out may be on its way here.
 */
#include "mask.h"
#include "guest/answer/answer.h"
#include "guest/memory/access.h"
#include "guest/core/threads.h"
#include "guest/loan/loans.h"
#include "guest/stub/windows.h"

#include <signal.h>
#include <sys/syscall.h>

/* Notes which bits the call keeps, and which it adds. False: home knows what becomes of such a call. */
static bool note_change(struct guest_thread *g, const __u64 *args)
{
	int how = args[1] ? (int)args[0] : SIG_BLOCK;
	uint64_t set = 0;

	if (args[3] != KERNEL_SIGSET_BYTES || (args[1] && agent_mem_read(g->proc, args[1], &set, sizeof(set)) < 0))
		return false;
	g->mask.keeps = how == SIG_BLOCK ? ~0ULL : how == SIG_UNBLOCK ? ~set : 0;
	g->mask.adds = how == SIG_UNBLOCK ? 0 : set & ~NEVER_BLOCKED;
	return how == SIG_BLOCK || how == SIG_UNBLOCK || how == SIG_SETMASK;
}

static uint64_t mask_after(const struct guest_thread *g)
{
	return (g->mask.set & g->mask.keeps) | g->mask.adds;
}

int mask_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	const __u64 *args = req->data.args;
	uint64_t mask = g->mask.set;
	int r;

	if (call_is(req) != SYSC_IS_SIGMASK)
		return 0;
	if (!note_change(g, args)) {
		g->mask.state = MASK_UNKNOWN;
		return 0;
	}
	if (g->mask.state != MASK_KNOWN || ((mask_after(g) ^ mask) & ~loans_signals(g->a))) {
		g->mask.state = g->mask.state == MASK_KNOWN || !g->mask.keeps ? MASK_SET
				: args[2]                                     ? MASK_ASKED
									      : MASK_UNKNOWN;
		return 0;
	}
	/* A shell asks for each line that it reads, and direct files bring no windows. */
	r = !args[1] && loans_have_direct(g->a) && g->proc->threads_n == 1 ? windows_prepare(g, req) : 0;
	if (r != 0)
		return r;
	if (args[2] && answer_write(g->proc, (struct answer_out){args[2], &mask, sizeof(mask)}) < 0)
		return 0;
	g->mask.set = mask_after(g);
	loans_show_signals(g, req, g->mask.set != mask);
	return answer_value(g->proc, req->id, 0);
}

void mask_replied(struct guest_thread *g, int64_t ret)
{
	if (g->call.is == SYSC_IS_SIGRETURN)
		g->mask.state = MASK_UNKNOWN;
	if (g->call.is != SYSC_IS_SIGMASK || g->mask.state == MASK_UNKNOWN)
		return;
	if (ret == 0 && g->mask.state == MASK_ASKED)
		ret = agent_mem_read(g->proc, g->call.args[2], &g->mask.set, sizeof(g->mask.set));
	g->mask.set = mask_after(g);
	g->mask.state = ret == 0 ? MASK_KNOWN : MASK_UNKNOWN;
}

void mask_forget(struct guest_thread *g)
{
	g->mask.state = MASK_UNKNOWN;
	(void)window_close_signals(g->a, nullptr);
}

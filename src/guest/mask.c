/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Shells ask for their signal mask before each line that they read.
 * Promise: a question is answered here only when home has said the answer before and nothing can have changed it since.
 * Must not: answer a change. What it lets in comes before it returns, and what it keeps out may be on its way here.
 */
#include "mask.h"
#include "calls.h"
#include "memory.h"
#include "threads.h"
#include "windows.h"

#include <sys/syscall.h>

#define KERNEL_SIGSET_BYTES 8

static bool only_asks(unsigned nr, const uint64_t *args)
{
	return nr == SYS_rt_sigprocmask && !args[1] && args[2] && args[3] == KERNEL_SIGSET_BYTES;
}

int mask_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	int r;

	if (!g->mask.known || !only_asks((unsigned)req->data.nr, (const uint64_t *)req->data.args) ||
	    agent_mem_write(g->a, req->data.args[2], &g->mask.set, sizeof(g->mask.set)) < 0)
		return 0;
	if (g->a->threads_n == 1 && !g->a->maker)
		(void)window_show_mask(g->a, req, g->mask.set);
	r = agent_answer(g->a, req->id, 0, 0);
	return r < 0 ? r : 1;
}

void mask_replied(struct guest_thread *g, int64_t ret)
{
	if (only_asks(g->call.nr, g->call.args))
		g->mask.known = ret == 0 &&
				agent_mem_read(g->a, g->call.args[2], &g->mask.set, sizeof(g->mask.set)) == 0;
	else if (g->call.nr == SYS_rt_sigprocmask || g->call.nr == SYS_rt_sigreturn)
		g->mask.known = false;
}

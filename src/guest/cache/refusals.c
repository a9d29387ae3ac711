/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Python's click asks for each line whether its output is a terminal, and CMake asks that of its input for each
 * command. An open file that is none never becomes one.
 * Promise: an error is repeated only until a call that may close or replace the descriptor. Must not: keep the
 * settings of a terminal, which others change.
 */
#include "refusals.h"
#include "guest/core/forward.h"
#include "guest/loan/lent.h"
#include "guest/core/memory.h"
#include "guest/core/threads.h"

#include <errno.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "syscalls/question.h"

static unsigned bit_of_question(unsigned nr, const uint64_t args[6])
{
	return sysc_asks_terminal(nr, args) && (uint32_t)args[0] <= STDERR_FILENO ? 1U << (uint32_t)args[0] : 0;
}

void refusals_note_call(struct agent *a, unsigned nr, const uint64_t args[6])
{
	struct files *all = a->files;

	for (int fd = 0; all->no_terminals >> fd; fd++) {
		if (sysc_leaves(nr, args, fd) == SYSC_LEAVES_NOTHING)
			all->no_terminals &= ~(1U << fd);
	}
}

int refusals_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	const uint64_t *args = (const uint64_t *)req->data.args;
	unsigned nr = (unsigned)req->data.nr, bit = bit_of_question(nr, args);
	int r;

	if (!(g->a->files->no_terminals & bit)) {
		g->fd_may_change = bit && lent_is_in_use(g->a, 0, (int)args[0], true);
		return 0;
	}
	r = agent_answer(g->a, req->id, -ENOTTY, 0);
	return r < 0 ? r : 1;
}

/* Another thread may have replaced the descriptor while the question was under way, by an earlier or a later call. */
void refusals_replied(struct guest_thread *g, int64_t ret)
{
	struct files *all = g->a->files;

	if (g->a->maker || g->fd_may_change || g->call.seq != g->a->seq)
		return;
	if (ret == -ENOTTY)
		all->no_terminals |= bit_of_question(g->call.nr, g->call.args);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Python's click asks for each line whether its output is a terminal, and CMake asks that of its input for each
 * command. An open file that is none never becomes one.
 * Promise: the answer is repeated only until a call that may close or replace the descriptor. Must not: keep the
 * settings of a terminal, which others change.
 */
#include "isatty.h"
#include "calls.h"
#include "lent.h"
#include "threads.h"

#include <errno.h>
#include <unistd.h>

#include "../syscalls/question.h"

static unsigned bit_of_question(unsigned nr, const uint64_t args[6])
{
	return sysc_asks_terminal(nr, args) && (uint32_t)args[0] <= STDERR_FILENO ? 1U << (uint32_t)args[0] : 0;
}

void isatty_note_call(struct agent *a, unsigned nr, const uint64_t args[6])
{
	for (int fd = 0; a->files->no_terminals >> fd; fd++) {
		if (sysc_leaves(nr, args, fd) == SYSC_LEAVES_NOTHING)
			a->files->no_terminals &= ~(1U << fd);
	}
}

int isatty_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	unsigned bit = bit_of_question((unsigned)req->data.nr, (const uint64_t *)req->data.args);
	int r;

	if (!(g->a->files->no_terminals & bit)) {
		g->terminal_may_change = bit && lent_is_in_use(g->a, 0, (int)req->data.args[0], true);
		return 0;
	}
	r = agent_answer(g->a, req->id, -ENOTTY, 0);
	return r < 0 ? r : 1;
}

/* Another thread may have replaced the descriptor while the question was under way, by an earlier or a later call. */
void isatty_replied(struct guest_thread *g, int64_t ret)
{
	if (ret == -ENOTTY && !g->a->maker && !g->terminal_may_change && g->call.seq == g->a->seq)
		g->a->files->no_terminals |= bit_of_question(g->call.nr, g->call.args);
}

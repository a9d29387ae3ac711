/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Interpreters and runtimes ask for the action of one signal after the other, when they start or end. So a deputy that
 * answers such a question at its mailbox asks its kernel about the next signals, too, and the host keeps the answers
 * (guest/signal/actions.c).
 * Promise: they are true when the call returns. Must not: do so for a process with threads, where another may change an
 * action meanwhile.
 */
#include "actions.h"
#include "home/core/mailbox.h"

#include <assert.h>
#include <signal.h>
#include <string.h>
#include <sys/syscall.h>

#include "image/sigframe.h"
#include "home/core/mailbox_code.h"

#define SIGNALS 64

static_assert(MAILBOX_ROWS <= SIGNALS, "those two and the questions, which lack the rows of the call and the end");

bool actions_are_wanted(const struct deputy *d)
{
	const struct wire_call *m = &d->call.m;

	return call_is(m) == SYSC_IS_SIGACTION && !m->args[1] && d->s->threads_n == 1;
}

/* Those above the call's own signal; 1 follows 64. Without the two whose action is always empty, all others fit into
 * one post. */
static uint32_t signal_of(const struct deputy *d, unsigned i)
{
	uint32_t sig = (uint32_t)d->call.m.args[0];

	for (unsigned n = 0; n <= i; n += sig != SIGKILL && sig != SIGSTOP)
		sig = sig % SIGNALS + 1;
	return sig;
}

/* In the mailbox's room, far behind the buffer of the call. */
static size_t place_of(unsigned i)
{
	return MAILBOX_BUFFER_BYTES - (i + 1) * sizeof(struct sigframe_action);
}

struct mailbox_row actions_question(const struct deputy *d, unsigned i)
{
	uint64_t room;

	(void)mailbox_buffer(d, &room);
	return (struct mailbox_row){.nr = SYS_rt_sigaction,
				    .args = {signal_of(d, i), 0, room + place_of(i), KERNEL_SIGSET_BYTES}};
}

int actions_tell(struct deputy *d)
{
	struct wire_signal_action all[SIGNALS] = {{.signo = SIGKILL}, {.signo = SIGSTOP}};
	struct wire_actions m = {.seq = d->call.m.seq, .actions = {.items = all, .count = 2}};
	unsigned n = mailbox_answered(d);
	uint64_t at;
	const uint8_t *room = mailbox_buffer(d, &at);

	for (unsigned i = 0; i < n; i++) {
		struct sigframe_action x;

		memcpy(&x, room + place_of(i), sizeof(x));
		all[m.actions.count++] = (struct wire_signal_action){signal_of(d, i), x.handler, x.flags, x.restorer,
								     x.mask};
	}
	return n ? wire_actions_encode(&m, link_out(d->s->link)) : 0;
}

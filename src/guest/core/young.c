/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See young.h. */
#include "young.h"
#include "link.h"
#include "sigactions.h"

#include <assert.h>
#include <signal.h>

struct guest_young *young_find(struct agent *a, pid_t pid)
{
	struct guest_young *y = a->guest.young;

	while (y && young_thread(y)->t.pid != pid)
		y = y->next;
	return y;
}

struct guest_young *young_of_home_pid(struct agent *a, int64_t pid)
{
	struct guest_young *y = a->guest.young;

	while (y && y->fork.pid != pid)
		y = y->next;
	return y;
}

int young_encode_mask(const struct guest_young *y)
{
	struct wire_young_mask m = {.pid = y->fork.pid, .mask = y->mask};

	return wire_young_mask_encode(&m, link_out(y->proc.a->link));
}

int young_request_agent(struct guest_young *y)
{
	struct wire_signal_action owed[_NSIG];
	struct wire_young_grows m = {.pid = y->fork.pid, .actions = {.items = owed}};
	int r;

	if (y->phase != YOUNG_LIVES)
		return 0;
	y->phase = YOUNG_GROWS;
	for (uint32_t sig = 1; sig <= (uint32_t)SIGRTMAX; sig++) {
		const struct sigframe_action *x = action_of(&y->proc, sig);

		if (y->owed >> (sig - 1) & 1)
			owed[m.actions.count++] = (struct wire_signal_action){sig, x->handler, x->flags, x->restorer,
									      x->mask};
	}
	r = young_encode_mask(y);
	if (r == 0)
		r = wire_young_grows_encode(&m, link_out(y->proc.a->link));
	return r < 0 ? r : agent_send(y->proc.a);
}

int young_needs_agent(struct guest_process *proc)
{
	struct guest_young *y = young_of_home_pid(proc->a, proc->home_pid);

	assert(process_is_young(proc));
	return y ? young_request_agent(y) : 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See bring_home.h. */
#include "bring_home.h"
#include "link.h"

int agent_bring_home(struct agent *a, struct guest_thread *g, unsigned reason, unsigned nr, const char *sentence)
{
	struct wire_bring_home m = {.reason = reason, .nr = (uint16_t)nr, .sentence = wire_str(sentence)};
	int r = 0;

	/* Home already has the image. Wherever the guest continues, it will run into the same reason again. */
	if (a->state == AGENT_FROZEN)
		return 0;
	if (g && g->t.stop == TRACEE_RUNNING)
		r = tracee_interrupt(&g->t);
	if (a->home_asked || r < 0)
		return r;
	a->home_asked = true;
	if (r == 0)
		r = wire_bring_home_encode(&m, link_out(a->link));
	return r < 0 ? r : agent_send(a);
}

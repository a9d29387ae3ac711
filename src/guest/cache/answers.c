/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Programs ask for their ids again and again, and only their own calls change them: credentials(7).
 * Promise: a call with the flag `fixed` gets what home gave the same thread for the same arguments, until that thread
 * makes one with the flag `unfixes`. Must not: keep an error.
 */
#include "answers.h"
#include "guest/core/forward.h"
#include "guest/core/memory.h"
#include "guest/core/threads.h"

#include <string.h>

/* Stands for an id that a user namespace does not map, which another process may still do: user_namespaces(7). */
static const uint32_t unmapped = 65534;

int answers_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	const struct sysc_memory mem = {agent_mem_read, agent_mem_write, g->a};
	unsigned nr = (unsigned)req->data.nr;

	for (const struct fixed_answer *x = g->fixed.v; x < g->fixed.v + ARRAY_SIZE(g->fixed.v); x++) {
		int r;

		if (!x->known || x->nr != nr ||
		    memcmp(x->args, req->data.args, sysc_nargs(nr) * sizeof(x->args[0])) != 0)
			continue;
		if (x->bytes && sysc_apply(x->segments, x->bytes, &mem) < 0)
			return 0;
		r = agent_answer(g->a, req->id, x->ret, 0);
		return r < 0 ? r : 1;
	}
	return 0;
}

void answers_replied(struct guest_thread *g, int64_t ret, const struct buf *segments)
{
	struct fixed_answer *x = &g->fixed.v[g->fixed.next];

	if (sysc_unfixes(g->call.nr))
		memset(&g->fixed, 0, sizeof(g->fixed));
	if (!sysc_is_fixed(g->call.nr, g->call.args) || ret < 0 || ret == unmapped ||
	    segments->len > sizeof(x->segments) ||
	    (segments->len && memmem(buf_head(segments), segments->len, &unmapped, sizeof(unmapped))))
		return;
	*x = (struct fixed_answer){
	    .ret = ret, .nr = (uint16_t)g->call.nr, .bytes = (uint16_t)segments->len, .known = true};
	memcpy(x->args, g->call.args, sizeof(x->args));
	if (segments->len)
		memcpy(x->segments, buf_head(segments), segments->len);
	g->fixed.next = (g->fixed.next + 1) % ARRAY_SIZE(g->fixed.v);
}

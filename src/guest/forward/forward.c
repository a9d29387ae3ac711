/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends a call home, or asks for the process to go there.
 * Promise: home makes the call after everything that the guest has done here. Must not: decide which calls go.
 */
#include "forward.h"
#include "registers.h"
#include "guest/answer/answer.h"
#include "guest/cache/cache.h"
#include "guest/core/bring_home.h"
#include "guest/core/epoch.h"
#include "guest/core/link.h"
#include "guest/loan/loans.h"
#include "guest/memory/postcopy.h"

#include <string.h>

#include "base/clock.h"

void agent_note_question(struct guest_thread *g)
{
	struct epoch *e = g->a->epoch;

	epoch_note(e, EPOCH_QUESTION);
	g->effects = e->effects;
}

static int settle_shortcuts(struct guest_thread *g, const struct seccomp_notif *req)
{
	int r = cache_before_trip(g, req);

	return r != 0 ? r : loans_before_trip(g->a, req);
}

/* Encodes all that must reach home before the call, and puts the call into CALL_AT_HOME. */
static int prepare_trip(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	uint64_t seq = ++g->proc->seq;
	int r = process_is_young(g->proc) ? 0 : settle_shortcuts(g, req);

	if (r < 0)
		return r;
	agent_note_question(g);
	/* The deputy uses some of the guest's addresses for its calls, and may still hold remapped pages there. */
	if (a->postcopy->moved && !a->postcopy->spills)
		postcopy_finish(a);
	g->call = (struct agent_call){.phase = CALL_AT_HOME,
				      .id = req->id,
				      .seq = seq,
				      .since_ns = clock_mono_ns(),
				      .since_boot_ns = clock_boot_ns(),
				      .nr = (unsigned)req->data.nr,
				      .is = call_is(req)};
	memcpy(g->call.args, req->data.args, sizeof(g->call.args));
	return 0;
}

bool agent_was_begun(const struct guest_thread *g, unsigned nr)
{
	return g->reissue.place == REISSUE_AT_HOME && g->reissue.nr == nr && g->reissue.code != -ERESTARTNOINTR_;
}

int agent_forward(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	struct wire_call m = {.nr = (uint16_t)req->data.nr, .tid = g->image->tid, .signals = g->signals_seen};
	const struct buf *segments = &g->proc->segments;
	bool around_fork;
	int r = prepare_trip(g, req);

	if (r < 0)
		return r;
	m.seq = g->call.seq;
	memcpy(m.args, g->call.args, sizeof(m.args));
	m.reissue = agent_was_begun(g, g->call.nr);
	if (call_is(req) == SYSC_IS_SIGSTACK) {
		m.sp = agent_stack_pointer(g); /* The result of sigaltstack(2) depends on the stack pointer. */
		if (m.args[0])
			g->stack_is = STACK_SET;
	}
	m.segments = (struct wire_bytes){segments->len ? buf_head(segments) : nullptr, segments->len};
	/* Around a fork, the child or its parent needs the processor on which the agent would poll for the reply. */
	around_fork = process_is_young(g->proc) || a->guest.young || g->call.is == SYSC_IS_CLONE;
	if (!around_fork)
		loop_expect(a->loop, AGENT_REPLY_NS);
	r = wire_call_encode(&m, link_out(a->link));
	return r < 0 ? r : agent_send(a);
}

int agent_forward_long(struct guest_thread *g, const struct seccomp_notif *req)
{
	bool accepted = false;
	int r = loans_accept_long(g, req, &accepted);

	if (!accepted)
		return r;
	r = prepare_trip(g, req);
	if (r == 0)
		r = loans_send_long(g, req);
	return r < 0 ? r : CALL_WAITS;
}

int agent_leave_to_home(struct guest_thread *g, const struct seccomp_notif *req, unsigned reason)
{
	int r = agent_bring_home(g->a, g, reason, (unsigned)req->data.nr, sysc_name((unsigned)req->data.nr));

	if (r == 0)
		r = agent_take_back(g, req->id);
	return r < 0 ? r : CALL_WAITS;
}

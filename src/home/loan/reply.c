/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends the answers to the guest's calls. What the host may then answer by itself travels ahead of them.
 * Must not: touch the deputy's task.
 */
#include "reply.h"
#include "home/core/child.h"
#include "home/core/deputy.h"
#include "home/memory/shared_objects.h"
#include "home/signal/signals.h"
#include "home/time/coarse_clock.h"
#include "home/transport/link.h"
#include "loans.h"

#include "base/clock.h"

/* Busy polling counts as load. So it is short, and mostly serves bursts. */
#define NEXT_CALL_NS (200 * NSEC_PER_USEC)

int call_send_answer(struct shepherd *s)
{
	if (!s->children) /* The deputies of children need the processor. */
		loop_expect(s->loop, NEXT_CALL_NS);
	return shepherd_send(s);
}

int call_before_answer(struct shepherd *s, int64_t tid)
{
	int r = 0;

	if (shared_objects_have_words(s, tid) && loans_are_allowed(s))
		r = shared_objects_tell(s, tid);
	return r == 0 ? loans_before_reply(s) : r;
}

int call_reply(struct shepherd *s, const struct wire_call *call, int64_t ret, struct wire_bytes segments)
{
	struct wire_reply m = {
	    .seq = call->seq, .tid = call->tid, .ret = ret, .home_mono_ns = clock_mono_ns(), .segments = segments};
	int r = coarse_clock_tell(s, call);

	if (r == 0)
		r = call_before_answer(s, call->tid);
	if (r == 0)
		r = wire_reply_encode(&m, link_out(s->link));
	return r < 0 ? r : call_send_answer(s);
}

int call_answer(struct deputy *d, int64_t ret)
{
	d->call.phase = CALL_NONE;
	signals_note_answer(d, ret);
	return call_reply(d->s, &d->call.m, ret, (struct wire_bytes){0});
}

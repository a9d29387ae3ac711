/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reports the process's figures, and the result of a move, to godwitd.
 * Promise: each order is answered at most once.
 */
#include "status.h"
#include "home/core/daemon.h"
#include "home/core/home_request.h"
#include "home/loan/loans.h"
#include "home/transport/stats.h"
#include "next_host.h"

#include "base/clock.h"
#include "base/log.h"

/* An order to come home is tried while it is postponed. If that fails, it is not carried out a second time. */
static void forget_answered(struct shepherd *s)
{
	struct buf *order = &s->orders->waiting[ORDER_PUT_OFF];
	struct wire_helper_move m;

	if (order->len && wire_helper_move_decode(&m, buf_head(order), order->len) == 0 && m.mig == s->orders->mig)
		buf_clear(order);
	if (next_host_order(s) == s->orders->mig)
		next_host_drop(s);
	s->orders->mig = 0;
}

void shepherd_say_moved(struct shepherd *s, const struct err *e, uint64_t freeze_ns)
{
	struct wire_refusal refusals[INSPECT_REASONS_MAX];
	struct wire_helper_moved m = {.mig = s->orders->mig,
				      .error = e->code,
				      .reason = e->reason,
				      .sentence = wire_str(e->text),
				      .host = wire_str(s->host),
				      .freeze_us = freeze_ns / NSEC_PER_USEC,
				      .total_us = (clock_mono_ns() - s->orders->started_ns) / NSEC_PER_USEC,
				      .bytes = s->move_bytes};
	struct buf b;

	if (!s->orders->mig)
		return;
	for (size_t i = 0; i < s->facts.n; i++)
		refusals[i] = (struct wire_refusal){.reason = s->facts.reasons[i].reason,
						    .sentence = wire_str(s->facts.reasons[i].sentence)};
	m.refusals = (struct wire_list){.items = refusals, .count = e->code ? (uint32_t)s->facts.n : 0};
	if (!e->code)
		m.sentence.len = 0;
	buf_init(&b, DAEMON_MESSAGE_MAX);
	if (wire_helper_moved_encode(&m, &b) < 0 || shepherd_say(s, &b) < 0)
		log_warn("the result of a move could not be reported");
	forget_answered(s);
}

void shepherd_say_status(struct shepherd *s)
{
	struct wire_call_count counts[ARRAY_SIZE(s->counts)];
	struct wire_served_count served[SERVED_CALLS];
	struct wire_helper_status m = {.pid = s->pid,
				       .host = wire_str(s->host),
				       .state = s->host[0] ? HELPER_AWAY : HELPER_HOME,
				       .stopped = s->host[0] && s->head.stopped,
				       .cpu_us = s->cpu_us,
				       .cpu_sys_us = s->cpu_sys_us,
				       .rss = s->rss,
				       .calls = s->calls,
				       .bytes_in = s->bytes_in,
				       .bytes_out = s->bytes_out,
				       .last_home_reason = s->request->last_reason};
	uint32_t n = 0;
	struct buf b;

	for (size_t i = 0; i < ARRAY_SIZE(s->counts); i++) {
		if (s->counts[i].forwarded || s->counts[i].brought_home)
			counts[n++] = (struct wire_call_count){.nr = (uint16_t)i,
							       .forwarded = s->counts[i].forwarded,
							       .brought_home = s->counts[i].brought_home};
	}
	m.counts = (struct wire_list){.items = counts, .count = n};
	stats_fill_status(s, &m, served);
	loans_say_channels(s);
	buf_init(&b, DAEMON_MESSAGE_MAX);
	s->status_due = wire_helper_status_encode(&m, &b) == 0 && !shepherd_try_say(s, &b);
	buf_release(&b);
}

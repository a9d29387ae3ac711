/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See status.h. */
#include "status.h"
#include "cputime.h"
#include "guest/core/daemon.h"
#include "guest/core/stats.h"
#include "guest/loan/loans.h"
#include "guest/memory/postcopy.h"

#include <sys/param.h>

#include "base/clock.h"
#include "base/log.h"
#include "wire/reasons.h"

static constexpr uint64_t TRIP_BYTES = 16U << 10; /* This many bytes travel in the time of one forwarded call. */
static constexpr uint64_t GROWTH_BYTES = 4ULL << 20; /* godwitd is told at once of this much new memory. */
static constexpr uint64_t GROWTH_POLL_NS = 10 * NSEC_PER_MSEC;

/* A guest's calls do not count against its stay while the files that it reads here would cost more at home. */
static uint8_t treat_here(struct agent *a)
{
	bool gains_by_files = loans_direct_bytes(a) / TRIP_BYTES > a->answered;

	return gains_by_files && a->treat == TREAT_AUTO ? TREAT_CPU : a->treat;
}

static unsigned status_reason(const struct agent *a)
{
	if (a->daemon->unwanted)
		return REASON_EVICTED;
	return a->postcopy->spills ? REASON_SPILLS : REASON_NONE;
}

void status_report(struct agent *a)
{
	uint64_t call_us;
	struct agent_use use;
	struct buf b;

	if (daemon_socket(a) < 0 || a->state < AGENT_RUNNING)
		return;
	if (a->answered)
		a->daemon->call_us = a->answered_ns / a->answered / NSEC_PER_USEC;
	call_us = stats_call_us(a, a->daemon->call_us);
	struct wire_helper_status m = {.pid = a->guest.home_pid,
				       .host = wire_str(a->daemon->node),
				       .state = HELPER_AWAY,
				       .calls = a->guest.seq - a->spins.calls + stats_as_calls(a, call_us),
				       .call_us = call_us,
				       .spin_us = a->spins.ns / NSEC_PER_USEC,
				       .last_home_reason = status_reason(a),
				       .treat = treat_here(a),
				       .stopped = a->b.head.stopped};

	a->answered_ns = a->answered = 0;
	use = agent_use(a);
	m.cpu_us = use.cpu_us;
	m.rss = use.rss;
	buf_init(&b, DAEMON_MESSAGE_MAX);
	if (wire_helper_status_encode(&m, &b) < 0 || daemon_send(a, &b) < 0)
		log_debug("godwitd does not take the figures");
	buf_release(&b);
}

/* godwitd reserves memory for the pages that have yet to arrive, by the size that it was last told. It cannot see
 * which pages are new. */
static void poll_growth(void *arg)
{
	struct agent *a = arg;
	uint64_t size;

	if (!postcopy_is_arriving(a))
		return;
	size = agent_use(a).rss;
	if (size >= MAX(a->postcopy->reported, a->b.head.bytes) + GROWTH_BYTES) {
		a->postcopy->reported = size;
		status_report(a);
	}
	status_watch_growth(a);
}

void status_watch_growth(struct agent *a)
{
	if (postcopy_is_arriving(a))
		(void)!loop_add_timer(a->loop, clock_mono_ns() + GROWTH_POLL_NS, poll_growth, a);
}

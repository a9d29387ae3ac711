/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * LINK_PING brings home's clocks, and LINK_PONG takes the guest's resource usage home.
 * Promise: the guest ends if home is silent for longer than the link's timeout (core/link.h).
 * Must not: wait for a page, as LINK_PING is also answered during such a wait.
 */
#include "heartbeat.h"
#include "orders.h"
#include "guest/core/link.h"
#include "guest/core/stats.h"
#include "guest/loan/loans.h"
#include "guest/memory/exclusive_shm.h"
#include "guest/memory/postcopy.h"
#include "guest/memory/unmapped.h"
#include "guest/stub/windows.h"
#include "guest/task/cputime.h"
#include "guest/task/nice.h"
#include "guest/task/status.h"
#include "guest/time/clock.h"
#include "guest/time/futex_timeout.h"

#include <errno.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/prompt.h"

static constexpr uint64_t CHECK_NS = 2 * NSEC_PER_SEC;

struct heartbeat {
	struct loop_watch *watchdog;
};

struct heartbeat *heartbeat_new(void)
{
	return calloc(1, sizeof(struct heartbeat));
}

void heartbeat_forget(struct agent *a)
{
	a->heartbeat->watchdog = nullptr;
}

/* Returns true if home may ping less often. A thread that waits by home's clocks needs fresh samples, and post-copy is
 * paced by the pings. */
static bool is_calm(const struct agent *a)
{
	if (a->postcopy->watch)
		return false;
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		if (a->guest.threads[i]->call.phase == CALL_WAITS_HERE || a->guest.threads[i]->until.active)
			return false;
	}
	return true;
}

int agent_tell_used(struct agent *a, uint64_t id)
{
	struct agent_use use = agent_use(a);
	struct wire_link_pong m = {.id = id, .cpu_us = use.cpu_us, .calm = is_calm(a)};
	int r = agent_tell_peak(a);

	m.cpu_sys_us = a->b.head.used.sys / NSEC_PER_USEC;
	m.rss = use.rss - MIN(use.rss, windows_resident(a)); /* The windows would not move home. */
	if (id && use.size) /* Otherwise the guest is about to exit. */
		unmapped_note_size(a, use.size);
	return r < 0 ? r : wire_link_pong_encode(&m, link_out(a->link));
}

int heartbeat_answer(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_link_ping m;
	bool moving;
	int r = wire_link_ping_decode(&m, body, n);

	if (r < 0)
		return r;
	agent_clock_sample(a, m.home_mono_ns, m.home_real_ns, m.home_boot_ns);
	loans_note_home(a, m.home_mono_ns);
	futex_timeout_look(a);
	nice_look(a);
	a->treat = m.treat;
	r = loans_event(a, LOANS_PING);
	if (r == 0)
		r = stats_tell(a);
	if (r == 0 && a->state == AGENT_RUNNING)
		r = exclusive_shm_tell(a);
	if (r >= 0)
		r = agent_tell_used(a, m.id);
	if (r == 0)
		r = agent_send(a);
	status_report(a);
	orders_check_signals(a);
	postcopy_go_on(a);
	moving = a->state == AGENT_FROZEN || a->postcopy->watch || a->precopy.maps.n;
	prompt_hurry(&a->relaxed, moving);
	return r;
}

/* Home sends LINK_PING every few seconds, so a long silence means that home is lost. */
static void on_watchdog(void *arg)
{
	struct agent *a = arg;
	uint64_t now = clock_mono_ns(), timeout = agent_link_current_timeout_ns(a), next;
	uint64_t deadline = agent_link_extend(a, a->link_heard_ns + timeout);
	char words[CLOCK_WORDS_MAX];

	if (now > deadline)
		agent_end(a, 1, "nothing was heard from %s for %s", a->home, clock_words(words, timeout));
	if (a->state == AGENT_RUNNING)
		loans_log_term(a);
	(void)link_look(a->link); /* agent_next() finds any message that this brings. */
	next = now + (link_searches(a->link) ? link_search_ns(a->link) : CHECK_NS);
	if (deadline <= next)
		next = deadline > now ? deadline : now + NSEC_PER_SEC;
	a->heartbeat->watchdog = loop_add_timer(a->loop, next, on_watchdog, a);
	if (!a->heartbeat->watchdog)
		agent_end(a, 1, "out of memory");
}

static void restart_watchdog(struct agent *a, uint64_t timeout_ns)
{
	agent_link_set_timeout(a, timeout_ns);
	loop_remove(take_ptr(a->heartbeat->watchdog));
	on_watchdog(a);
}

int heartbeat_set_patience(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_link_patience m;
	int r = wire_link_patience_decode(&m, body, n);

	if (r < 0 || m.seconds < PATIENCE_MIN || m.seconds > PATIENCE_MAX)
		return -EPROTO;
	restart_watchdog(a, m.seconds * NSEC_PER_SEC);
	return 0;
}

void heartbeat_start(struct agent *a)
{
	restart_watchdog(a, LINK_PATIENCE_NS);
}

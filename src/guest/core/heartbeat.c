/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * LINK_PING and LINK_PONG: home's clocks come, and the guest's figures go home.
 * Promise: a home that is silent for longer than its patience ends the guest; a frozen one waits at least five minutes.
 * A shepherd that only stands still, as for a stalled disk, is waited for as long as its daemon vouches for it.
 * Must not: wait for a page, as LINK_PING is answered while another one is waited for.
 */
#include "heartbeat.h"
#include "guest/loan/loans.h"
#include "guest/memory/exclusive_shm.h"
#include "guest/time/clock.h"
#include "guest/time/cputime.h"
#include "guest/time/futex_timeout.h"
#include "link.h"
#include "guest/task/nice.h"
#include "guest/orders.h"
#include "guest/move/postcopy.h"
#include "stats.h"
#include "threads.h"
#include "guest/memory/unmapped.h"
#include "guest/stub/windows.h"

#include <errno.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/prompt.h"

#define LOOK_NS (2 * NSEC_PER_SEC)

struct heartbeat {
	struct loop_watch *silence;
	uint64_t patience_ns; /* so long it waits when nothing comes any more */
	uint64_t logged_ns; /* the silence that began then is in the log */
	uint64_t peak_told; /* GUEST_PEAK */
};

struct heartbeat *heartbeat_new(void)
{
	return calloc(1, sizeof(struct heartbeat));
}

void heartbeat_forget(struct agent *a)
{
	*a->heartbeat = (struct heartbeat){.patience_ns = a->heartbeat->patience_ns};
}

uint64_t heartbeat_patience_ns(const struct agent *a)
{
	return a->heartbeat->patience_ns;
}

/* In a move, home may be waiting for the next host. */
static uint64_t patience_now(const struct agent *a)
{
	return a->state == AGENT_FROZEN ? heartbeat_frozen_ns(a) : a->heartbeat->patience_ns;
}

uint64_t heartbeat_deadline(const struct agent *a)
{
	return clock_mono_ns() + patience_now(a);
}

uint64_t heartbeat_prolong(struct agent *a, uint64_t deadline_ns)
{
	uint64_t vouched = link_vouched_ns(a->link);

	if (vouched <= a->link_heard_ns)
		return deadline_ns;
	if (a->heartbeat->logged_ns != a->link_heard_ns)
		log_info("guest %d waits for its shepherd on %s, which stands still", a->home_pid, a->home);
	a->heartbeat->logged_ns = a->link_heard_ns;
	return MAX(deadline_ns, vouched + patience_now(a));
}

/* Home's clocks are wanted by those that wait by them, and its rhythm is that of memory which is still to come. */
static bool is_calm(const struct agent *a)
{
	bool calm = !a->postcopy->watch;

	for (size_t i = 0; calm && i < a->threads_n; i++)
		calm = a->threads[i]->call.phase != CALL_WAITS_HERE && !a->threads[i]->until.active;
	return calm;
}

int agent_tell_peak(struct agent *a)
{
	struct wire_guest_peak m = {.bytes = agent_peak(a)};

	if (m.bytes <= a->heartbeat->peak_told)
		return 0;
	a->heartbeat->peak_told = m.bytes;
	return wire_guest_peak_encode(&m, link_out(a->link));
}

int agent_tell_used(struct agent *a, uint64_t id)
{
	struct agent_use use = agent_use(a);
	struct wire_link_pong m = {.id = id, .cpu_us = use.cpu_us, .calm = is_calm(a)};
	int r = agent_tell_peak(a);

	m.cpu_sys_us = a->b.head.used.sys / NSEC_PER_USEC;
	m.rss = use.rss - MIN(use.rss, windows_resident(a)); /* they would not come home */
	if (id && use.size) /* else it is about to end */
		unmapped_note_size(a, use.size);
	return r < 0 ? r : wire_link_pong_encode(&m, link_out(a->link));
}

int heartbeat_answer(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_link_ping m;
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
	agent_say_status(a);
	orders_look_for_signal(a);
	postcopy_go_on(a);
	prompt_hurry(&a->relaxed, a->state == AGENT_FROZEN || a->postcopy->watch || a->precopy.maps.n);
	return r;
}

uint64_t heartbeat_frozen_ns(const struct agent *a)
{
	uint64_t ns = heartbeat_patience_ns(a);

	return ns < LINK_PATIENCE_NS ? LINK_PATIENCE_NS : ns;
}

static void on_silence(void *arg)
{
	struct agent *a = arg;
	uint64_t now = clock_mono_ns(), patience = patience_now(a), look;
	uint64_t next = heartbeat_prolong(a, a->link_heard_ns + patience);
	char words[CLOCK_WORDS_MAX];

	if (now > next) /* it sends LINK_PING every few seconds */
		agent_end(a, 1, "nothing was heard from %s for %s", a->home, clock_words(words, patience));
	if (a->state == AGENT_RUNNING)
		loans_log_term(a);
	(void)link_look(a->link); /* what comes of it is found by agent_next() */
	look = now + (link_searches(a->link) ? link_search_ns(a->link) : LOOK_NS);
	a->heartbeat->silence = loop_add_timer(a->loop,
					       next > look  ? look
					       : next > now ? next
							    : now + NSEC_PER_SEC,
					       on_silence, a);
	if (!a->heartbeat->silence)
		agent_end(a, 1, "out of memory");
}

static void be_patient(struct agent *a, uint64_t ns)
{
	a->heartbeat->patience_ns = ns;
	link_be_patient(a->link, ns);
	loop_remove(take_ptr(a->heartbeat->silence));
	on_silence(a);
}

int heartbeat_set_patience(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_link_patience m;
	int r = wire_link_patience_decode(&m, body, n);

	if (r < 0 || m.seconds < PATIENCE_MIN || m.seconds > PATIENCE_MAX)
		return -EPROTO;
	be_patient(a, m.seconds * NSEC_PER_SEC);
	return 0;
}

void heartbeat_begin(struct agent *a)
{
	be_patient(a, LINK_PATIENCE_NS);
}

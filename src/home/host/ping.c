/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * LINK_PING and LINK_PONG: home's clocks go to the host, and the guest's figures come back. Each ping also drives the
 * shepherd's periodic work. transport/heartbeat.c has the timer.
 * Must not: wake a host often whose guest only computes.
 *
 * LINK_PING is sent each second. After ten that have changed nothing, it is sent every four seconds, until the guest
 * makes a call or waits by a clock. One is sent at once when the wall clock is set. REPLY and SIGNAL carry the time
 * too, so a guest's clock is never earlier than an event that it has seen.
 */
#include "ping.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/core/transfer.h"
#include "home/loan/deferred.h"
#include "home/loan/loans.h"
#include "home/memory/postcopy.h"
#include "home/memory/unmapped.h"
#include "home/task/limit.h"
#include "home/task/maxrss.h"
#include "home/transport/heartbeat.h"
#include "home/transport/link.h"
#include "next_host.h"
#include "room.h"
#include "status.h"

#include <errno.h>
#include <linux/ioprio.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"

#define FIRST_BEAT_NS (300 * NSEC_PER_MSEC) /* Early pings let both daemons learn soon what the guest's calls cost. */
#define FIRST_BEATS 3

/* The daemon computes rates from two reports, so it needs the same figures once more to see that the process is
 * idle. */
static void tell_daemon(struct shepherd *s)
{
	bool news = s->status_due;

	if (news || s->heartbeat->told_change)
		shepherd_say_status(s);
	s->heartbeat->told_change = news;
}

int ping_answered(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_link_pong m;
	uint64_t earlier_us = s->cpu_us;
	int r = wire_link_pong_decode(&m, body, n);

	s->heartbeat->slept_ns = clock_slept_ns();
	s->heartbeat->stalled_ns = 0;
	/* The process keeps its size, however little of its memory the host has so far. */
	if (r == 0 && postcopy_under_way(s) && m.rss < s->rss)
		m.rss = s->rss;
	s->heartbeat->guest_calm = r == 0 && m.calm &&
				   m.rss <= s->rss + s->rss / 16; /* A guest that grows may have to be moved soon. */
	if (r == 0 && (m.cpu_us != s->cpu_us || m.rss != s->rss)) {
		s->cpu_us = m.cpu_us;
		s->cpu_sys_us = m.cpu_sys_us < m.cpu_us ? m.cpu_sys_us : m.cpu_us;
		s->rss = m.rss;
		s->status_due = true;
	}
	if (r == 0)
		r = room_measured(s, m.id);
	if (fate_is_pending(s))
		return -ECANCELED;
	limit_look(s, earlier_us);
	tell_daemon(s);
	if (r < 0 || !m.id) /* A pong without an id precedes a call, which has the peak counted. */
		return r;
	maxrss_look(s);
	return maxrss_count_soon(s);
}

/* A host owes its guests no more than its own users, so a negative nice value counts as 0. While the shepherd drives a
 * deputy step by step, the deputy has the shepherd's value. */
static int tell_nice(struct shepherd *s)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];
		int nice = getpriority(PRIO_PROCESS, (id_t)d->t.pid);

		nice = nice < 0 ? 0 : nice; /* This also covers the error for a thread that has just ended. */
		if (nice == d->nice_told || d->prompt.raised || d->awaits_guest)
			continue;
		d->nice_told = nice;
		if (wire_nice_encode(&(struct wire_nice){.tid = d->t.pid, .nice = (uint8_t)nice}, link_out(s->link)) <
		    0)
			return deputy_lost(s, "out of memory");
	}
	return 0;
}

/* The shepherd reads and writes files in the process's place. It cannot take a class that only root may choose. */
static void take_io_priority(struct shepherd *s)
{
	long priority = syscall(SYS_ioprio_get, IOPRIO_WHO_PROCESS, s->pid);

	if (priority >= 0 && priority != s->heartbeat->io_priority)
		(void)syscall(SYS_ioprio_set, IOPRIO_WHO_PROCESS, 0, priority);
	s->heartbeat->io_priority = priority;
}

/* Compression explains why a helper needs more CPU time than on a fast network. */
static void log_compression(struct shepherd *s)
{
	bool compresses = link_has_compressed(s->link);

	if (compresses && !s->heartbeat->compresses)
		log_info("the link of process %d to %s compresses, as the network is slow", s->pid, s->host);
	s->heartbeat->compresses = compresses;
}

static void on_search(void *arg);

/* Checks the connections of both links, and reconnects those that have failed. */
static int check_connections(struct shepherd *s)
{
	uint64_t ns;
	int searches;

	s->heartbeat->search = nullptr;
	(void)link_look(s->link); /* shepherd_next() finds the outcome. */
	searches = postcopy_check_link(s);
	if (searches < 0)
		return searches;
	ns = searches ? link_search_ns(s->postcopy->from) : UINT64_MAX;
	if (link_searches(s->link))
		ns = MIN(ns, link_search_ns(s->link));
	if (ns != UINT64_MAX)
		s->heartbeat->search = loop_add_timer(s->loop, clock_mono_ns() + ns, on_search, s);
	return 0;
}

static void on_search(void *arg)
{
	(void)check_connections(arg);
}

static uint64_t interval_ns(const struct heartbeat *h, uint64_t ping_id)
{
	if (ping_id <= FIRST_BEATS)
		return FIRST_BEAT_NS;
	return h->calm > CALM_AFTER ? CALM_NS : BEAT_NS;
}

static bool is_in_move(const struct shepherd *s)
{
	return shepherd_moves(s) || postcopy_under_way(s) || s->precopy->state != PRECOPY_NONE || next_host_order(s);
}

/* A home may have thousands of guests elsewhere, most of which only compute. So calm guests get fewer pings. */
int ping_send(struct shepherd *s)
{
	struct wire_link_ping m = {.id = ++s->heartbeat->ping_id, .treat = s->heartbeat->treat};
	uint64_t now = clock_mono_ns();
	bool calm = s->heartbeat->guest_calm && s->calls == s->heartbeat->calls &&
		    s->heard_ns > s->heartbeat->sent_ns && !s->postcopy->drop;

	s->heartbeat->timer = nullptr;
	s->mail = true; /* A deputy may have lost the right to signal the shepherd. */
	s->heartbeat->calm = calm ? s->heartbeat->calm + 1 : 0;
	s->heartbeat->calls = s->calls;
	s->heartbeat->sent_ns = now;
	heartbeat_note_stall(s, now);
	if (now > s->heard_ns + heartbeat_wait_ns(s))
		return heartbeat_give_up(s);
	heartbeat_report_silence(s);
	if (!s->heartbeat->search && check_connections(s) < 0)
		return -ECANCELED;
	shepherd_clocks(&m.home_mono_ns, &m.home_real_ns, &m.home_boot_ns);
	if (wire_link_ping_encode(&m, link_out(s->link)) < 0 || loans_review(s) < 0)
		return deputy_lost(s, "out of memory");
	if (tell_nice(s) < 0)
		return -ECANCELED;
	take_io_priority(s);
	log_compression(s);
	if (shepherd_send(s) < 0)
		return -ECANCELED;
	if (deferred_make_soon(s) < 0 || unmapped_drop_soon(s) < 0)
		return deputy_lost(s, "the deputy cannot close or unmap a file");
	prompt_hurry(&s->relaxed, is_in_move(s));
	heartbeat_schedule(s, interval_ns(s->heartbeat, m.id));
	if (postcopy_drop(s) < 0)
		return deputy_lost(s, "the deputy cannot be resumed");
	return 0;
}

void ping_on_timer(void *arg)
{
	(void)ping_send(arg);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * LINK_PING and LINK_PONG: home's clocks go to the host, and the guest's figures come back.
 * Promise: a host that is silent for longer than the process's patience is lost. Must not: wake a host often
 * whose guest only computes.
 *
 * LINK_PING goes each second. After ten that have changed nothing it goes every four seconds, until the guest makes a
 * call or waits by a clock. One goes at once when the wall clock is set. REPLY and SIGNAL carry the time, too, so that
 * a guest's clock is never earlier than what has happened to it.
 */
#include "heartbeat.h"
#include "deputy.h"
#include "home/loan/deferred.h"
#include "home/loan/loans.h"
#include "home/task/limit.h"
#include "link.h"
#include "home/move/next_host.h"
#include "home/task/maxrss.h"
#include "home/orders.h"
#include "home/move/postcopy.h"
#include "home/move/precopy.h"
#include "home/step.h"
#include "tty_notice.h"
#include "home/memory/unmapped.h"
#include "undo.h"

#include <linux/ioprio.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/freezer.h"
#include "base/log.h"
#include "wire/reasons.h"

#define BEAT_NS NSEC_PER_SEC
#define FIRST_BEAT_NS (300 * NSEC_PER_MSEC) /* both daemons learn soon what its calls cost */
#define FIRST_BEATS 3
#define CALM_NS (4 * NSEC_PER_SEC)
#define SILENT_NS (CALM_NS + 2 * BEAT_NS)
#define OWNER_NS (SILENT_NS + 2 * BEAT_NS) /* by then a link that has only changed its way is back */
#define CALM_AFTER 10 /* beats that have changed nothing */

struct heartbeat {
	struct loop_watch *timer, *clock;
	struct loop_watch *search; /* while a link has no connection that works; else NULL */
	int clock_fd; /* tells when somebody sets the wall clock; open as long as it is watched */
	bool compresses; /* the link, as logged */
	bool told_news; /* to the daemon, after the last answer */
	bool told_silence; /* to the daemon */
	bool told_owner; /* of the silence */
	uint64_t ping_id, sent_ns, calls; /* of the last one; when it went, and the number of calls by then */
	unsigned calm; /* that many of them in a row changed nothing for the guest */
	bool guest_calm; /* as it says */
	uint64_t due_ns; /* of the next LINK_PING; 0: none */
	uint64_t slept_ns; /* clock_slept_ns() at the last LINK_PONG */
	uint64_t stood_ns; /* for how long we have stood still since that */
	long io_priority; /* of the process, as ioprio_get(2) has last said */
	uint32_t patience; /* seconds, as godwitd says; 0: it has not */
	uint8_t treat; /* enum process_treat, as godwitd says; LINK_PING carries it on */
};

struct heartbeat *heartbeat_new(void)
{
	return calloc(1, sizeof(struct heartbeat));
}

void shepherd_clocks(uint64_t *mono, uint64_t *real, uint64_t *boot)
{
	*mono = clock_mono_ns();
	*real = clock_real_ns();
	*boot = clock_boot_ns();
}

/* Both ends wait for the same time. */
uint64_t heartbeat_patience_ns(const struct shepherd *s)
{
	return s->heartbeat->patience ? s->heartbeat->patience * NSEC_PER_SEC : LINK_PATIENCE_NS;
}

uint64_t heartbeat_wait_ns(const struct shepherd *s)
{
	uint64_t patience_ns = heartbeat_patience_ns(s);

	return undo_holds(s) ? rollback_wait_ns(patience_ns, s->undo->taken_ns, s->heard_ns) : patience_ns;
}

int heartbeat_say_patience(struct shepherd *s, struct link *to)
{
	struct wire_link_patience m = {.seconds = s->heartbeat->patience};

	if (!s->heartbeat->patience)
		return 0;
	link_be_patient(to, m.seconds * NSEC_PER_SEC);
	return wire_link_patience_encode(&m, link_out(to));
}

/* A host that is asked nothing says nothing, so the time in which we have stood still does not count against it. */
static void note_standstill(struct shepherd *s, uint64_t until_ns)
{
	struct heartbeat *h = s->heartbeat;

	if (!h->due_ns || until_ns < h->due_ns + BEAT_NS || shepherd_moves(s))
		return;
	h->stood_ns += until_ns - h->due_ns;
	s->heard_ns = MIN(clock_mono_ns(), s->heard_ns + until_ns - h->due_ns);
	h->due_ns = until_ns;
}

void heartbeat_awaits_host(struct shepherd *s, uint64_t since_ns)
{
	note_standstill(s, since_ns);
	if (s->heartbeat->due_ns)
		s->heartbeat->due_ns = MAX(s->heartbeat->due_ns, clock_mono_ns());
}

/* The host counts from the last LINK_PING. */
void heartbeat_blame_home(struct shepherd *s)
{
	uint64_t now = clock_slept_ns(), slept = now - MIN(now, s->heartbeat->slept_ns);
	char text[200], words[CLOCK_WORDS_MAX];

	note_standstill(s, clock_mono_ns());
	if (slept + s->heartbeat->stood_ns + CALM_NS < heartbeat_patience_ns(s))
		return;
	(void)snprintf(text, sizeof(text), "%s, and the host has failed or given up after %s (godwit run --patience)",
		       slept > s->heartbeat->stood_ns ? "this machine has slept"
						      : "this machine or a disk of it has stood still",
		       clock_words(words, heartbeat_patience_ns(s)));
	host_lost(s, REASON_LINK_LOST, text);
}

void heartbeat_give_up(struct shepherd *s)
{
	char text[100], words[CLOCK_WORDS_MAX];

	heartbeat_blame_home(s);
	(void)snprintf(text, sizeof(text), "nothing was heard from the host for %s",
		       clock_words(words, heartbeat_wait_ns(s)));
	host_lost(s, REASON_LINK_LOST, text);
}

/* The daemon takes its rates from two reports, so the same figures once more tell it that the process rests. */
static void tell_daemon(struct shepherd *s)
{
	bool news = s->status_due;

	if (news || s->heartbeat->told_news)
		shepherd_say_status(s);
	s->heartbeat->told_news = news;
}

/* The daemons may hear each other although this link is silent. */
static void tell_silence(struct shepherd *s)
{
	uint64_t ns = clock_mono_ns() - s->heard_ns;
	bool silent = ns > SILENT_NS;

	if ((silent || s->heartbeat->told_silence) && shepherd_say_silence(s, silent ? ns : 0) == 0)
		s->heartbeat->told_silence = silent;
	if (ns > OWNER_NS && !s->heartbeat->told_owner) {
		s->heartbeat->told_owner = true;
		tty_notice_silent(s, ns, heartbeat_wait_ns(s));
	}
}

void heartbeat_heard_nothing(struct shepherd *s, uint64_t since_ns)
{
	if (clock_mono_ns() > since_ns + SILENT_NS)
		tell_silence(s);
}

void heartbeat_heard(struct shepherd *s)
{
	s->heard_ns = clock_mono_ns();
	if (s->heartbeat->told_silence)
		tell_silence(s);
	if (s->heartbeat->told_owner)
		tty_notice_heard_again(s);
	s->heartbeat->told_owner = false;
}

int heartbeat_answered(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_link_pong m;
	uint64_t earlier_us = s->cpu_us;
	int r = wire_link_pong_decode(&m, body, n);

	s->heartbeat->slept_ns = clock_slept_ns();
	s->heartbeat->stood_ns = 0;
	/* It is as big as it was, whatever of it the host has by now. */
	if (r == 0 && postcopy_under_way(s) && m.rss < s->rss)
		m.rss = s->rss;
	s->heartbeat->guest_calm = r == 0 && m.calm &&
				   m.rss <= s->rss + s->rss / 16; /* who grows may have to be moved soon */
	if (r == 0 && (m.cpu_us != s->cpu_us || m.rss != s->rss)) {
		s->cpu_us = m.cpu_us;
		s->cpu_sys_us = m.cpu_sys_us < m.cpu_us ? m.cpu_sys_us : m.cpu_us;
		s->rss = m.rss;
		s->status_due = true;
	}
	if (r == 0)
		room_measured(s, m.id);
	limit_look(s, earlier_us);
	tell_daemon(s);
	if (r < 0 || !m.id) /* no answer of a LINK_PING: the call that follows has the peak counted */
		return r;
	maxrss_look(s);
	return maxrss_count_soon(s);
}

/* A host owes its guests no more than its own users, so that a negative value is none. While we drive a deputy by
 * steps, its value is ours. */
static void tell_nice(struct shepherd *s)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];
		int nice = getpriority(PRIO_PROCESS, (id_t)d->t.pid);

		nice = nice < 0 ? 0 : nice; /* also when it has just ended */
		if (nice == d->nice_told || d->prompt.raised || d->unborn)
			continue;
		d->nice_told = nice;
		if (wire_nice_encode(&(struct wire_nice){.tid = d->t.pid, .nice = (uint8_t)nice}, link_out(s->link)) <
		    0)
			deputy_lost(s, "out of memory");
	}
}

/* We read and write its files in its place. A class that only root may choose stays the process's alone. */
static void take_io_priority(struct shepherd *s)
{
	long priority = syscall(SYS_ioprio_get, IOPRIO_WHO_PROCESS, s->pid);

	if (priority >= 0 && priority != s->heartbeat->io_priority)
		(void)syscall(SYS_ioprio_set, IOPRIO_WHO_PROCESS, 0, priority);
	s->heartbeat->io_priority = priority;
}

/* It explains why a helper needs more CPU time than on a fast network. */
static void log_compression(struct shepherd *s)
{
	bool compresses = link_has_compressed(s->link);

	if (compresses && !s->heartbeat->compresses)
		log_info("the link of process %d to %s compresses, as the network is slow", s->pid, s->host);
	s->heartbeat->compresses = compresses;
}

static void send_ping(void *arg);

static void beat_after(struct shepherd *s, uint64_t ns)
{
	if (shepherd_on_disk(s))
		return;
	loop_remove(s->heartbeat->timer);
	s->heartbeat->due_ns = clock_mono_ns() + ns;
	s->heartbeat->timer = loop_add_timer(s->loop, s->heartbeat->due_ns, send_ping, s);
	if (!s->heartbeat->timer)
		deputy_lost(s, "out of memory");
}

/* Looks after the connections of the links, which are made anew where they have failed. */
static void check_connections(void *arg)
{
	struct shepherd *s = arg;
	uint64_t ns;

	s->heartbeat->search = NULL;
	(void)link_look(s->link); /* what comes of it is found by shepherd_next() */
	ns = postcopy_look(s) ? link_search_ns(s->postcopy->from) : UINT64_MAX;
	if (link_searches(s->link))
		ns = MIN(ns, link_search_ns(s->link));
	if (ns != UINT64_MAX)
		s->heartbeat->search = loop_add_timer(s->loop, clock_mono_ns() + ns, check_connections, s);
}

/* A home may have thousands of guests elsewhere, most of which only compute. */
static void send_ping(void *arg)
{
	struct shepherd *s = arg;
	struct wire_link_ping m = {.id = ++s->heartbeat->ping_id, .treat = s->heartbeat->treat};
	uint64_t now = clock_mono_ns();
	bool calm = s->heartbeat->guest_calm && s->calls == s->heartbeat->calls &&
		    s->heard_ns > s->heartbeat->sent_ns && !s->postcopy->drop;

	s->heartbeat->timer = NULL;
	s->mail = true; /* a deputy may have lost the right to tell us */
	s->heartbeat->calm = calm ? s->heartbeat->calm + 1 : 0;
	s->heartbeat->calls = s->calls;
	s->heartbeat->sent_ns = now;
	note_standstill(s, now);
	if (now > s->heard_ns + heartbeat_wait_ns(s))
		heartbeat_give_up(s);
	tell_silence(s);
	if (!s->heartbeat->search)
		check_connections(s);
	shepherd_clocks(&m.home_mono_ns, &m.home_real_ns, &m.home_boot_ns);
	if (wire_link_ping_encode(&m, link_out(s->link)) < 0 || loans_review(s) < 0)
		deputy_lost(s, "out of memory");
	tell_nice(s);
	take_io_priority(s);
	log_compression(s);
	(void)!shepherd_send(s);
	if (deferred_make_soon(s) < 0 || unmapped_drop_soon(s) < 0)
		deputy_lost(s, "the deputy cannot close or unmap a file");
	prompt_hurry(&s->relaxed, shepherd_moves(s) || postcopy_under_way(s) || s->precopy->state != PRECOPY_NONE ||
				      next_host_order(s));
	beat_after(s, m.id <= FIRST_BEATS ? FIRST_BEAT_NS : s->heartbeat->calm > CALM_AFTER ? CALM_NS : BEAT_NS);
	if (postcopy_drop(s) < 0)
		deputy_lost(s, "the deputy cannot be resumed");
}

void heartbeat_soon(struct shepherd *s)
{
	if (s->heartbeat->calm <= CALM_AFTER)
		return;
	s->heartbeat->calm = 0;
	beat_after(s, BEAT_NS);
}

uint64_t heartbeat_at_once(struct shepherd *s)
{
	beat_after(s, 0);
	return s->heartbeat->ping_id + 1;
}

/* The guest's wall clock is to be set as soon as home's. */
static void on_clock(void *arg, int fd, uint32_t events)
{
	struct shepherd *s = arg;
	uint64_t n;

	(void)!read(fd, &n, sizeof(n)); /* ECANCELED */
	s->heartbeat->calm = 0;
	beat_after(s, 0);
}

/* timerfd_create(2): a timer that is never due, but cancelled when somebody sets the clock. Without it the guest hears
 * of that by the next LINK_PING. */
static void watch_clock(struct shepherd *s)
{
	static const struct itimerspec never = {.it_value.tv_sec = INT64_MAX / (int64_t)NSEC_PER_SEC};
	int fd = timerfd_create(CLOCK_REALTIME, TFD_CLOEXEC | TFD_NONBLOCK);

	if (fd < 0)
		return;
	if (timerfd_settime(fd, TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET, &never, NULL) == 0)
		s->heartbeat->clock = loop_add_fd(s->loop, fd, EPOLLIN, on_clock, s);
	if (s->heartbeat->clock)
		s->heartbeat->clock_fd = fd;
	else
		(void)close(fd);
}

void heartbeat_forget(struct shepherd *s)
{
	if (s->heartbeat->clock)
		(void)close(s->heartbeat->clock_fd);
	*s->heartbeat = (struct heartbeat){
	    .patience = s->heartbeat->patience, .treat = s->heartbeat->treat, .io_priority = s->heartbeat->io_priority};
}

void heartbeat_end(struct shepherd *s)
{
	if (s->heartbeat->told_silence)
		(void)!shepherd_say_silence(s, 0);
	loop_remove(s->heartbeat->timer);
	loop_remove(s->heartbeat->search);
	loop_remove(s->heartbeat->clock);
	heartbeat_forget(s);
}

/* A deputy whose control group is frozen takes no step, so a call or a move waits for the thaw. The host of a running
 * guest hears from us meanwhile, but no LINK_PING: that would let it keep lent files, whose writers we do not hear. In
 * a move it may be unable to listen, and waits because our daemon vouches for us. */
static bool awaits_thaw(void *arg, pid_t pid)
{
	struct shepherd *s = arg;
	struct wire_nice m = {0};
	struct err e;

	if (s->state == SHEPHERD_ENDS || !s->link || !freezer_holds(pid))
		return false;
	s->heard_ns = s->heartbeat->due_ns = clock_mono_ns(); /* what the host says is read afterwards */
	if (shepherd_moves(s))
		return true;
	(void)link_look(s->link);
	if (wire_nice_encode(&m, link_out(s->link)) == 0) /* of no thread */
		(void)!link_flush(s->link, &e);
	return true;
}

void heartbeat_wait_for_thaws(struct shepherd *s)
{
	tracee_set_excuse(awaits_thaw, s);
}

void heartbeat_begin(struct shepherd *s)
{
	heartbeat_wait_for_thaws(s);
	s->heartbeat->slept_ns = clock_slept_ns();
	watch_clock(s);
	send_ping(s);
}

int heartbeat_configure(struct shepherd *s, const struct wire_helper_settings *m)
{
	s->heartbeat->treat = m->treat;
	s->heartbeat->patience = m->patience;
	heartbeat_soon(s);
	return s->link ? heartbeat_say_patience(s, s->link) : 0;
}

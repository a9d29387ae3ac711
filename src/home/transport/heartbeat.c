/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Times the pings that host/ping.c sends, and accounts for the host's silence.
 * Promise: a host that is silent for longer than the process's patience is lost. Must not: count the time against the
 * host in which the shepherd itself was stalled.
 */
#include "heartbeat.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/daemon.h"
#include "home/core/fate.h"
#include "home/core/tty_notice.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/freezer.h"
#include "wire/reasons.h"

#define SILENT_NS (CALM_NS + 2 * BEAT_NS)
#define OWNER_NS (SILENT_NS + 2 * BEAT_NS) /* By then, a link that has only changed its route is back. */

struct heartbeat *heartbeat_new(void (*ping)(void *shepherd))
{
	struct heartbeat *h = calloc(1, sizeof(*h));

	assert(ping);
	if (h)
		h->ping = ping;
	return h;
}

void shepherd_clocks(uint64_t *mono, uint64_t *real, uint64_t *boot)
{
	*mono = clock_mono_ns();
	*real = clock_real_ns();
	*boot = clock_boot_ns();
}

/* Both ends of the link wait for the same time. */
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

/* A host that is asked nothing says nothing, so a stall of the shepherd does not count against it. */
void heartbeat_note_stall(struct shepherd *s, uint64_t until_ns)
{
	struct heartbeat *h = s->heartbeat;

	if (!h->due_ns || until_ns < h->due_ns + BEAT_NS || shepherd_moves(s))
		return;
	h->stalled_ns += until_ns - h->due_ns;
	s->heard_ns = MIN(clock_mono_ns(), s->heard_ns + until_ns - h->due_ns);
	h->due_ns = until_ns;
}

void heartbeat_awaits_host(struct shepherd *s, uint64_t since_ns)
{
	heartbeat_note_stall(s, since_ns);
	if (s->heartbeat->due_ns)
		s->heartbeat->due_ns = MAX(s->heartbeat->due_ns, clock_mono_ns());
}

/* The host counts its timeout from the last LINK_PING. */
int heartbeat_blame_home(struct shepherd *s)
{
	uint64_t now = clock_slept_ns(), slept = now - MIN(now, s->heartbeat->slept_ns);
	char text[200], words[CLOCK_WORDS_MAX];

	heartbeat_note_stall(s, clock_mono_ns());
	if (slept + s->heartbeat->stalled_ns + CALM_NS < heartbeat_patience_ns(s))
		return 0;
	(void)snprintf(text, sizeof(text), "%s, and the host has failed or given up after %s (godwit run --patience)",
		       slept > s->heartbeat->stalled_ns ? "this machine has slept"
							: "this machine or a disk of it has stood still",
		       clock_words(words, heartbeat_patience_ns(s)));
	return host_lost(s, REASON_LINK_LOST, text);
}

int heartbeat_give_up(struct shepherd *s)
{
	char text[100], words[CLOCK_WORDS_MAX];

	if (heartbeat_blame_home(s) < 0)
		return -ECANCELED;
	(void)snprintf(text, sizeof(text), "nothing was heard from the host for %s",
		       clock_words(words, heartbeat_wait_ns(s)));
	return host_lost(s, REASON_LINK_LOST, text);
}

/* The daemons may hear each other although this link is silent. */
void heartbeat_report_silence(struct shepherd *s)
{
	uint64_t ns = clock_mono_ns() - s->heard_ns;
	bool silent = ns > SILENT_NS;

	if ((silent || s->heartbeat->told_silence) && shepherd_say_silence(s, silent ? ns : 0) == 0)
		s->heartbeat->told_silence = silent;
	if (ns > OWNER_NS && !s->heartbeat->told_owner) {
		s->heartbeat->told_owner = true;
		tty_notice_silent(s, ns, heartbeat_wait_ns(s), undo_holds(s));
	}
}

void heartbeat_heard_nothing(struct shepherd *s, uint64_t since_ns)
{
	if (clock_mono_ns() > since_ns + SILENT_NS)
		heartbeat_report_silence(s);
}

void heartbeat_heard(struct shepherd *s)
{
	s->heard_ns = clock_mono_ns();
	if (s->heartbeat->told_silence)
		heartbeat_report_silence(s);
	if (s->heartbeat->told_owner)
		tty_notice_heard_again(s);
	s->heartbeat->told_owner = false;
}

void heartbeat_schedule(struct shepherd *s, uint64_t ns)
{
	if (shepherd_on_disk(s))
		return;
	loop_remove(s->heartbeat->timer);
	s->heartbeat->due_ns = clock_mono_ns() + ns;
	s->heartbeat->timer = loop_add_timer(s->loop, s->heartbeat->due_ns, s->heartbeat->ping, s);
	if (!s->heartbeat->timer)
		(void)deputy_lost(s, "out of memory");
}

void heartbeat_soon(struct shepherd *s)
{
	if (s->heartbeat->calm <= CALM_AFTER)
		return;
	s->heartbeat->calm = 0;
	heartbeat_schedule(s, BEAT_NS);
}

uint64_t heartbeat_at_once(struct shepherd *s)
{
	heartbeat_schedule(s, 0);
	return s->heartbeat->ping_id + 1;
}

/* The guest's wall clock must be set as soon as home's is. */
static void on_clock(void *arg, int fd, uint32_t events)
{
	struct shepherd *s = arg;
	uint64_t n;

	(void)!read(fd, &n, sizeof(n)); /* This read fails with ECANCELED. */
	s->heartbeat->calm = 0;
	heartbeat_schedule(s, 0);
}

/* This timer never expires, but is cancelled when the clock is set: timerfd_create(2). Without it, the guest learns of
 * that from the next LINK_PING. */
static void watch_clock(struct shepherd *s)
{
	static const struct itimerspec never = {.it_value.tv_sec = INT64_MAX / (int64_t)NSEC_PER_SEC};
	int fd = timerfd_create(CLOCK_REALTIME, TFD_CLOEXEC | TFD_NONBLOCK);

	if (fd < 0)
		return;
	if (timerfd_settime(fd, TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET, &never, nullptr) == 0)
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
	*s->heartbeat = (struct heartbeat){.ping = s->heartbeat->ping,
					   .patience = s->heartbeat->patience,
					   .treat = s->heartbeat->treat,
					   .io_priority = s->heartbeat->io_priority};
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

/* A deputy whose control group is frozen makes no progress, so a call or a move waits for the thaw. Meanwhile the host
 * of a running guest gets messages, but no LINK_PING. That would let it keep lent files, whose writers the shepherd
 * cannot notice now. During a move the host may be unable to listen, and waits because home's daemon vouches for the
 * shepherd. */
static bool awaits_thaw(void *arg, pid_t pid)
{
	struct shepherd *s = arg;
	struct wire_nice m = {0};
	struct err e;

	if (s->state == SHEPHERD_ENDS || !s->link || !freezer_holds(pid))
		return false;
	s->heard_ns = s->heartbeat->due_ns = clock_mono_ns(); /* The host's messages are read after the thaw. */
	if (shepherd_moves(s))
		return true;
	(void)link_look(s->link);
	if (wire_nice_encode(&m, link_out(s->link)) == 0) /* This message names no thread. */
		(void)!link_flush(s->link, &e);
	return true;
}

void heartbeat_wait_for_thaws(struct shepherd *s)
{
	tracee_set_excuse(awaits_thaw, s);
}

void heartbeat_start(struct shepherd *s)
{
	heartbeat_wait_for_thaws(s);
	s->heartbeat->slept_ns = clock_slept_ns();
	watch_clock(s);
}

int heartbeat_configure(struct shepherd *s, const struct wire_helper_settings *m)
{
	s->heartbeat->treat = m->treat;
	s->heartbeat->patience = m->patience;
	heartbeat_soon(s);
	return s->link ? heartbeat_say_patience(s, s->link) : 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Waits for a futex until a point in time: made by this host's kernel, in a time namespace whose CLOCK_MONOTONIC is
 * nearly home's.
 * Promise: no such wait ends before the clock that the guest reads has come to that point; it ends late by LAG and a
 * message's way, at most LATEST. Must not: touch CLOCK_REALTIME, which no namespace has: futex_realtime.c.
 *
 * The offset of a time namespace can be set only until the first task is in it, and by nobody without privilege: so it
 * comes from the daemon, which had it from the offer, before anything of a peer is read. It stays as it was while
 * home's clock and this host's drift apart. Therefore the namespace is made a little late, each wait is looked at when
 * it begins and each second of its duration (as often as home sends LINK_PING while there is one), and one that might
 * end early, or too late, is made in the way of futex_realtime.c. The kernel itself turns a point in time of the
 * namespace into one of the host: kernel/futex/syscalls.c, futex_init_timeout(). After a move the wait is made again
 * with the same point in time, which is home's.
 */
#include "futex_timeout.h"
#include "clock.h"
#include "futex_realtime.h"
#include "guest/core/threads.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"

/* The namespace is made so much later than home: the clock that the guest reads is late, too, by the way of home's
 * messages, which is more on a busy machine, and by 122 us for each second without one (clock.c). */
#define LAG (4 * (int64_t)NSEC_PER_MSEC)
#define LATEST (50 * (int64_t)NSEC_PER_MSEC)
/* From one look to the next, the two clocks come nearer by less: by 1 ms in 4 s, when one goes 122 ppm slower and they
 * drift apart by 100. */
#define MARGIN ((int64_t)NSEC_PER_MSEC)

#define FARTHEST (INT64_MAX / 4)
#define SYS_futex_wait_ 455 /* 6.7 */
#define OFFSETS "/proc/self/timens_offsets"

/* Offsets count from the machine's own clock. We may be in such a namespace ourselves, in a container. */
static int our_offset(int64_t *ret_ns)
{
	long long s, ns;
	char text[200];
	ssize_t n = file_read_small(OFFSETS, text, sizeof(text));

	if (n < 0)
		return (int)n;
	if (sscanf(text, "monotonic %lld %lld", &s, &ns) != 2)
		return -EINVAL;
	*ret_ns = s * (int64_t)NSEC_PER_SEC + ns;
	return 0;
}

/* Of the namespace that our children will be in. */
static int set_offset(int64_t ahead_ns)
{
	int64_t offset = 0, s;
	char text[80];
	int r = our_offset(&offset);

	if (r < 0)
		return r;
	offset += ahead_ns;
	s = offset / (int64_t)NSEC_PER_SEC - (offset < 0);
	(void)snprintf(text, sizeof(text), "monotonic %lld %lld\n", (long long)s,
		       (long long)(offset - s * (int64_t)NSEC_PER_SEC));
	return file_write(OFFSETS, text, strlen(text));
}

static int enter_our_namespace(void)
{
	_cleanup_close_ int ours = open("/proc/self/ns/time", O_RDONLY | O_CLOEXEC);

	return ours < 0 || setns(ours, CLONE_NEWTIME) < 0 ? -errno : 0;
}

int futex_timeout_prepare(struct agent *a)
{
	struct agent_waits *w = a->waits;
	int r;

	if (w->ahead_ns > FARTHEST || w->ahead_ns < -FARTHEST)
		return -ERANGE;
	w->ahead_ns -= LAG;
	/* Root of a container may leave the machine's namespace, but not return to it. */
	r = enter_our_namespace();
	if (r < 0)
		return r;
	if (unshare(CLONE_NEWTIME) < 0)
		return -errno;
	r = set_offset(w->ahead_ns);
	if (r < 0)
		(void)enter_our_namespace();
	w->usable = r == 0;
	return r;
}

int futex_timeout_leave(const struct agent *a)
{
	return a->waits->usable ? enter_our_namespace() : 0;
}

int64_t futex_timeout_now(const struct agent *a)
{
	return (int64_t)clock_mono_ns() + (a->waits->usable ? a->waits->ahead_ns : 0);
}

/* Would a wait end in time, if the clocks went on alike? */
static bool in_time(const struct agent *a)
{
	int64_t guest = agent_clock_now(a, CLOCK_MONOTONIC), late = guest - futex_timeout_now(a);

	return a->waits->usable && guest >= 0 && late >= MARGIN && late <= LATEST;
}

static bool is_wait(unsigned nr)
{
	return nr == SYS_futex || nr == SYS_futex_waitv || nr == SYS_futex_wait_;
}

bool futex_timeout_native(struct guest_thread *g, unsigned nr, const uint64_t args[6])
{
	bool native = futex_realtime_clock(nr, args) == CLOCK_MONOTONIC && in_time(g->a);

	g->call.phase = native ? CALL_WAITS_HERE : CALL_NONE;
	return native;
}

enum doing { DOING_WAIT, DOING_OTHER_CALL, DOING_NO_CALL };

static enum doing doing_of(const struct guest_thread *g)
{
	char text[256];

	if (file_read_small(proc_path(g->t.pid, "syscall"), text, sizeof(text)) <= 0 ||
	    is_wait((unsigned)strtol(text, nullptr, 10)))
		return DOING_WAIT;
	return strncmp(text, "running", 7) == 0 ? DOING_NO_CALL : DOING_OTHER_CALL;
}

bool futex_timeout_sleeps(const struct guest_thread *g)
{
	return doing_of(g) == DOING_WAIT;
}

/* Nobody tells us when a wait is over. But after this machine has slept, a thread that runs may only be going back into
 * its wait. So such a one counts a last time. */
static bool may_still_wait(struct guest_thread *g)
{
	enum doing doing = doing_of(g);

	if (doing != DOING_WAIT)
		g->call.phase = CALL_NONE;
	return doing != DOING_OTHER_CALL;
}

void futex_timeout_look(struct agent *a)
{
	bool right = in_time(a);

	if (a->state != AGENT_RUNNING || a->freeze || a->home_asked || a->b.head.stopped)
		return;
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		struct guest_thread *g = a->guest.threads[i];
		bool astray = !right && g->call.phase == CALL_WAITS_HERE && may_still_wait(g);

		/* It makes its call again. One that has ended meanwhile is no matter. */
		if (g->t.stop == TRACEE_RUNNING && (astray || futex_realtime_astray(g)))
			(void)!tracee_interrupt(&g->t);
	}
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Restarts timed waits that a move, an ignored signal or an injected call has interrupted.
 * Promise: their timeout keeps running. Must not: let a new call inherit anything from an earlier one.
 *
 * For a sleep or a poll(), the kernel leaves a restart block in the deputy, and restart_syscall(2) continues the call.
 * The waits of epoll just fail with EINTR, so the shepherd keeps their deadline.
 *
 * Some timeouts do start again: that of epoll_wait() on leaving home, that of epoll_pwait2() in both directions, and
 * that of poll() or nanosleep() on coming home if its buffer lies in memory that was mapped or made writable on a host.
 */
#include "restart.h"
#include "home/core/buffers.h"

#include <string.h>
#include <sys/syscall.h>
#include <time.h>

#include "base/clock.h"

#define CLOCK_IDS 16 /* This is MAX_CLOCKS in linux/time.h. */
/* A program that is not position-independent starts here. No count of poll() is this large. */
#define LOWEST_DATA 0x400000

/* Guesses which call restart_syscall() continues. The kernel does not tell, but the arguments are still the original
 * ones. In doubt, the result is restart_syscall(). */
static unsigned true_call(struct deputy *d, const uint64_t args[6])
{
	struct timespec asked;

	if (inspect_may_be_futex(SYS_restart_syscall, args))
		return SYS_restart_syscall;
	if (args[1] && args[0] >= IMAGE_PAGE)
		return args[1] < LOWEST_DATA && sysc_row(SYS_poll) ? SYS_poll : SYS_nanosleep;
	/* poll(nullptr, 0, ms) looks the same, except for the size of its third argument. */
	if (!args[1] && args[0] < CLOCK_IDS && args[2] > UINT32_MAX &&
	    tracee_read(&d->t, args[2], &asked, sizeof(asked)) == 0)
		return SYS_clock_nanosleep;
	return SYS_restart_syscall;
}

/* The host must know the call to send its buffers: the array of a poll(), or the remaining time of a sleep. */
void restart_name_call(struct deputy *d)
{
	struct regs *g = &d->image->regs;

	if (REG_CALL(g) == SYS_restart_syscall && (int64_t)REG_RESULT(g) == -ERESTART_RESTARTBLOCK_)
		REG_CALL(g) = true_call(d, (const uint64_t[])REG_ARGS(g));
}

void restart_leave(struct deputy *d)
{
	const struct regs *g = &d->image->regs;

	d->restart.live = (int64_t)REG_CALL(g) >= 0 && (int64_t)REG_RESULT(g) == -ERESTART_RESTARTBLOCK_;
	d->restart.nr = (unsigned)REG_CALL(g);
	d->restart.in_scratch = false;
	memcpy(d->restart.args, (uint64_t[])REG_ARGS(g), sizeof(d->restart.args));
}

bool restart_is_timed(unsigned nr)
{
	return nr == SYS_epoll_wait || nr == SYS_epoll_pwait || nr == SYS_epoll_pwait2;
}

/* Returns 0 if the call has no timeout, or one that can never expire. */
static uint64_t timeout_ns(struct deputy *d)
{
	int ms = (int)d->call.args[3];
	struct timespec t;

	if (!restart_is_timed(d->call.m.nr))
		return 0;
	if (d->call.m.nr != SYS_epoll_pwait2)
		return ms > 0 ? (uint64_t)ms * NSEC_PER_MSEC : 0;
	if (!buffers_peek(d, 3, &t, sizeof(t)) || (uint64_t)t.tv_sec > UINT32_MAX ||
	    (uint64_t)t.tv_nsec >= NSEC_PER_SEC)
		return 0;
	return (uint64_t)t.tv_sec * NSEC_PER_SEC + (uint64_t)t.tv_nsec;
}

static uint64_t ns_left(const struct deputy *d)
{
	uint64_t now = clock_mono_ns();

	return d->timed.end_ns > now ? d->timed.end_ns - now : 0;
}

static uint64_t ms_left(const struct deputy *d)
{
	return (ns_left(d) + NSEC_PER_MSEC - 1) / NSEC_PER_MSEC;
}

int restart_shorten(struct deputy *d)
{
	uint64_t ns = ns_left(d);
	const struct timespec t = {.tv_sec = (time_t)(ns / NSEC_PER_SEC), .tv_nsec = (long)(ns % NSEC_PER_SEC)};

	if (!d->timed.end_ns)
		return 0;
	if (d->call.m.nr == SYS_epoll_pwait2)
		return tracee_write(&d->t, d->call.args[3], &t, sizeof(t));
	d->call.args[3] = ms_left(d);
	return 0;
}

int restart_prepare(struct deputy *d)
{
	const struct wire_call *m = &d->call.m;
	uint64_t ns = timeout_ns(d);

	d->call.resumed = m->reissue && d->restart.live && d->restart.nr == m->nr &&
			  buffers_are_those_of(d, d->restart.args);
	d->restart.live = false;
	if (ns && m->reissue && d->timed.end_ns && d->timed.nr == m->nr)
		return restart_shorten(d);
	d->timed.nr = m->nr;
	d->timed.end_ns = ns ? clock_mono_ns() + ns : 0;
	return 0;
}

void restart_note_answer(struct deputy *d, int64_t ret)
{
	if (!image_is_restart(ret))
		d->timed.end_ns = 0;
	if (ret != -ERESTART_RESTARTBLOCK_)
		return;
	d->restart.live = true;
	d->restart.nr = d->call.m.nr;
	d->restart.in_scratch = !d->call.in_place && d->call.m.segments.len;
	memcpy(d->restart.args, d->call.args, sizeof(d->restart.args));
}

void restart_come_home(const struct deputy *d, struct regs *regs)
{
	/* The timeout of epoll_pwait2() lies in memory that only the program may write. */
	if (d->timed.end_ns && REG_CALL(regs) == d->timed.nr && d->timed.nr != SYS_epoll_pwait2 &&
	    image_is_restart((int64_t)REG_RESULT(regs)))
		REG_ARG3(regs) = ms_left(d);
	/* A restart block may point into the scratch memory, which is gone. */
	if ((int64_t)REG_CALL(regs) >= 0 && (int64_t)REG_RESULT(regs) == -ERESTART_RESTARTBLOCK_ &&
	    (!d->restart.live || d->restart.in_scratch))
		REG_RESULT(regs) = (uint64_t)-ERESTARTNOINTR_;
}

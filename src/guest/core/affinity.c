/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Guest and agent take turns during a call, so each wakes the other on its own processor (Linux 6.6). While the guest
 * reads or writes a fast stream, both have work at the same time, and need a processor each.
 * Promise: only speed depends on this. Must not: change the processors on which the guest may run.
 *
 * Linux seldom separates the two by itself. A timer wakes the agent where it has slept, and the search for an idle
 * processor gets shorter as the machine gets busier: SIS_UTIL in kernel/sched/fair.c. So the agent migrates itself.
 */
#include "affinity.h"

#include <errno.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/cpu_numbers.h"
#include "base/file.h"

#define NOTIF_SET_FLAGS_ _IOW('!', 4, uint64_t)
#define FD_SYNC_WAKE_UP_ 1ULL
#define NS_PER_BYTE 10 /* A stream is fast above 100 MB/s. */
/* The guest's processor is checked after this long without a call, and then at this interval. */
#define CHECK_NS (4 * NSEC_PER_MSEC)

static struct stream {
	uint64_t until_ns; /* The stream ends then, unless more data follow. This is 0 without a stream. */
	uint64_t check_ns; /* The guest's processor is checked next at this time. */
	pid_t thread; /* This thread has made the last call. */
} stream;

static void wake_in_place(const struct agent *a, bool on)
{
	/* An older kernel refuses the flag, which only costs speed. */
	(void)ioctl(a->notify, NOTIF_SET_FLAGS_, on ? FD_SYNC_WAKE_UP_ : 0);
}

static void end_stream(struct agent *a)
{
	stream.until_ns = 0;
	loop_wake_near(a->loop, a->notify);
}

void affinity_start(struct agent *a)
{
	wake_in_place(a, true);
	end_stream(a);
}

static bool guest_waits_for_processor(void)
{
	struct proc_stat st;

	return proc_read_thread_stat(stream.thread, stream.thread, &st) == 0 && st.state == 'R' &&
	       st.processor == sched_getcpu();
}

void affinity_note_speed(struct agent *a, uint64_t bytes, uint64_t ns)
{
	uint64_t now = clock_mono_ns();

	if (bytes * NS_PER_BYTE <= ns)
		return;
	if (now > stream.until_ns)
		stream.check_ns = now + CHECK_NS;
	stream.until_ns = MAX(stream.until_ns, now + ns + CHECK_NS / 2);
	loop_wake_near(a->loop, -1);
	if (now < stream.check_ns)
		return;
	stream.check_ns = now + CHECK_NS;
	if (guest_waits_for_processor())
		cpu_numbers_leave();
}

void affinity_note_call(struct agent *a, pid_t thread)
{
	uint64_t now;

	stream.thread = thread;
	if (!stream.until_ns)
		return;
	now = clock_mono_ns();
	stream.check_ns = now + CHECK_NS;
	if (now > stream.until_ns)
		end_stream(a);
}

/* The agents of a family share the listener, so its flag is turned off only briefly. */
int affinity_answer(const struct agent *a, struct seccomp_notif_resp *resp)
{
	int r;

	if (stream.until_ns)
		wake_in_place(a, false);
	r = ioctl(a->notify, SECCOMP_IOCTL_NOTIF_SEND, resp) < 0 ? -errno : 0;
	if (stream.until_ns)
		wake_in_place(a, true);
	return r;
}

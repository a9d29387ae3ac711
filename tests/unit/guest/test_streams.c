/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When the agent leaves its guest's processor, and when it fetches. The test stands in for the clock and the kernel. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <cmocka.h>

#include "base/cpu_numbers.h"
#include "base/file.h"
#include "guest/stub/pace.h"
#include "guest/core/affinity.h"

#define MS NSEC_PER_MSEC
#define FAST (400 << 10) /* bytes in a millisecond */
#define SLOW (40 << 10)
#define OURS 3
#define LISTENER 900 /* is not open */

static struct agent agent = {.notify = LISTENER};
static struct proc_stat guest;
static uint64_t now = NSEC_PER_SEC, due;
static int left, near_fd;

uint64_t clock_mono_ns(void)
{
	return now;
}

int ioctl(int fd, unsigned long request, ...)
{
	assert_int_equal(fd, LISTENER);
	return 0;
}

int sched_getcpu(void)
{
	return OURS;
}

void cpu_numbers_leave(void)
{
	left++;
	guest.processor = OURS + 1;
}

int proc_read_thread_stat(pid_t pid, pid_t tid, struct proc_stat *ret)
{
	*ret = guest;
	return 0;
}

void loop_wake_near(struct loop *l, int fd)
{
	near_fd = fd;
}

void loop_set_deadline(struct loop_watch *timer, uint64_t deadline_ns)
{
	due = deadline_ns;
}

struct loop_watch *loop_add_timer(struct loop *l, uint64_t deadline_ns, loop_timer_fn fn, void *arg)
{
	due = deadline_ns;
	return (struct loop_watch *)&due;
}

void loop_remove(struct loop_watch *w)
{
}

/* How often the agent leaves in 50 ms. */
static int stream(uint64_t bytes, char state, int call_every_ms)
{
	guest = (struct proc_stat){.state = state, .processor = OURS};
	left = 0;
	affinity_start(&agent);
	for (int ms = 0; ms < 50; ms++, now += MS) {
		if (ms % call_every_ms == 0)
			affinity_note_call(&agent, 77);
		affinity_note_speed(&agent, bytes, MS);
	}
	return left;
}

static void it_leaves_only_a_guest_that_streams_and_computes(void **state)
{
	assert_int_equal(stream(FAST, 'R', 100), 1);
	assert_int_equal(stream(SLOW, 'R', 100), 0);
	assert_int_equal(stream(FAST, 'S', 100), 0);
	assert_int_equal(stream(FAST, 'R', 2), 0);
}

static void it_comes_back_for_calls_when_the_stream_is_over(void **state)
{
	(void)stream(FAST, 'R', 2);
	assert_int_equal(near_fd, -1);
	now += 10 * MS;
	affinity_note_call(&agent, 77);
	assert_int_equal(near_fd, LISTENER);
}

static void trips_shift_the_next_fetch_within_a_bound(void **state)
{
	struct pace p = {0};
	uint64_t begun = now;

	assert_true(pace_set(&p, nullptr, 5 * MS, nullptr, nullptr));
	pace_shift(&p);
	assert_int_equal(due, begun + MS);
	for (int i = 0; i < 100; i++, now += MS / 2)
		pace_shift(&p);
	assert_int_equal(due, begun + 10 * MS);
	assert_int_equal(p.every_ns, 10 * MS);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(it_leaves_only_a_guest_that_streams_and_computes),
	    cmocka_unit_test(it_comes_back_for_calls_when_the_stream_is_over),
	    cmocka_unit_test(trips_shift_the_next_fetch_within_a_bound),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

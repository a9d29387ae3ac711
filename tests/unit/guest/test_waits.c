/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which waits until a point in time this host's kernel may make, and what becomes of them when the clocks drift apart.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>
#include <linux/futex.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "guest/time/clock.h"
#include "guest/time/futex_realtime.h"
#include "guest/time/futex_timeout.h"
#include "guest/core/threads.h"

#define US ((int64_t)NSEC_PER_USEC)
#define MS ((int64_t)NSEC_PER_MSEC)

static int64_t ahead; /* home's clock, of ours */
static unsigned interrupted;

int64_t agent_clock_now(const struct agent *a, clockid_t id)
{
	assert_int_equal(id, CLOCK_MONOTONIC);
	return a->clock->known ? (int64_t)clock_mono_ns() + ahead : -1;
}

clockid_t futex_realtime_clock(unsigned nr, const uint64_t args[6])
{
	return nr == SYS_futex || nr == SYS_futex_waitv || nr == 455 ? (clockid_t)args[0] : -1;
}

bool futex_realtime_astray(const struct guest_thread *g)
{
	return g->until.active;
}

int tracee_interrupt(struct tracee *t)
{
	(void)t;
	interrupted++;
	return 0;
}

static const uint64_t by_mono[6] = {CLOCK_MONOTONIC}, by_real[6] = {CLOCK_REALTIME};

struct guest {
	struct agent a;
	struct agent_clock clock;
	struct agent_waits waits;
	struct guest_thread g, *list[1];
};

static void a_guest(struct guest *g, pid_t pid)
{
	*g = (struct guest){.g = {.a = &g->a, .proc = &g->a.guest, .t = {.pid = pid}}};
	g->list[0] = &g->g;
	g->a.state = AGENT_RUNNING;
	g->a.guest.threads = g->list;
	g->a.guest.threads_n = 1;
	g->a.clock = &g->clock;
	g->a.waits = &g->waits;
	g->clock.known = true;
	g->waits = (struct agent_waits){.usable = true, .ahead_ns = -4 * MS};
	ahead = 0;
	interrupted = 0;
}

static void only_near_and_behind_home(void **state)
{
	struct guest g;

	(void)state;
	a_guest(&g, getpid());
	assert_true(futex_timeout_native(&g.g, SYS_futex, by_mono) && g.g.call.phase == CALL_WAITS_HERE);
	assert_true(futex_timeout_native(&g.g, SYS_futex_waitv, by_mono) && futex_timeout_native(&g.g, 455, by_mono));
	/* The other calls that are the agent's. */
	assert_false(futex_timeout_native(&g.g, SYS_clone, by_mono) || futex_timeout_native(&g.g, SYS_clone3, by_mono));
	assert_false(futex_timeout_native(&g.g, SYS_clock_gettime, by_mono) || g.g.call.phase == CALL_WAITS_HERE);
	ahead = -3 * MS - 1 * US; /* it would end 999 us after the guest's clock */
	assert_false(futex_timeout_native(&g.g, SYS_futex, by_mono) || g.g.call.phase == CALL_WAITS_HERE);
	ahead = -10 * MS;
	assert_false(futex_timeout_native(&g.g, SYS_futex, by_mono));
	ahead = 46 * MS - 100 * US;
	assert_true(futex_timeout_native(&g.g, SYS_futex, by_mono));
	ahead = 46 * MS + 100 * US;
	assert_false(futex_timeout_native(&g.g, SYS_futex, by_mono));
	ahead = 0;
	g.clock.known = false;
	assert_false(futex_timeout_native(&g.g, SYS_futex, by_mono));
	g.clock.known = true;
	g.waits.usable = false;
	assert_false(futex_timeout_native(&g.g, SYS_futex, by_mono));
}

/* A child that waits for a futex, or for a signal. */
static pid_t waiting(bool futex)
{
	static uint32_t word;
	pid_t pid = fork();

	if (pid == 0) {
		for (;;)
			(void)(futex ? syscall(SYS_futex, &word, FUTEX_WAIT, 0, nullptr, nullptr, 0) : pause());
	}
	return pid;
}

static void in_call(pid_t pid, const char *begins)
{
	char path[60], text[100];

	(void)snprintf(path, sizeof(path), "/proc/%d/syscall", pid);
	for (uint64_t end = clock_mono_ns() + 10 * NSEC_PER_SEC; clock_mono_ns() < end;) {
		if (file_read_small(path, text, sizeof(text)) > 0 && !strncmp(text, begins, strlen(begins)))
			return;
	}
	fail_msg("process %d is not in call %s", pid, begins);
}

static void drift_interrupts_those_that_wait(void **state)
{
	struct guest g;
	pid_t pid = waiting(true), other = waiting(false);

	(void)state;
	in_call(pid, "202 ");
	in_call(other, "34 ");
	a_guest(&g, pid);
	ahead = -4 * MS;
	futex_timeout_look(&g.a);
	assert_int_equal(interrupted, 0); /* it waits without a limit */
	ahead = 0;
	assert_true(futex_timeout_native(&g.g, SYS_futex, by_mono));
	futex_timeout_look(&g.a);
	assert_int_equal(interrupted, 0);
	ahead = -4 * MS;
	g.a.freeze = FREEZE_WHOLE;
	futex_timeout_look(&g.a);
	g.a.freeze = 0;
	g.a.b.head.stopped = true;
	futex_timeout_look(&g.a);
	g.a.b.head.stopped = false;
	assert_int_equal(interrupted, 0);
	futex_timeout_look(&g.a);
	assert_int_equal(interrupted, 1);
	ahead = 60 * MS;
	futex_timeout_look(&g.a);
	assert_int_equal(interrupted, 2); /* this host has stood still for a while */
	a_guest(&g, other);
	assert_true(futex_timeout_native(&g.g, SYS_futex, by_mono));
	ahead = -4 * MS;
	futex_timeout_look(&g.a);
	assert_int_equal(interrupted, 0); /* its wait is over */
	assert_false(g.g.call.phase == CALL_WAITS_HERE);
	assert_int_equal(kill(pid, SIGKILL) | kill(other, SIGKILL), 0);
	assert_int_equal(waitpid(pid, nullptr, 0), pid);
	assert_int_equal(waitpid(other, nullptr, 0), other);
}

/* It may just have been thawed, and be going back into its wait. */
static void one_that_runs_is_interrupted_once(void **state)
{
	struct guest g;
	pid_t pid = fork();

	(void)state;
	if (pid == 0) {
		(void)alarm(30);
		for (;;)
			;
	}
	in_call(pid, "running");
	a_guest(&g, pid);
	ahead = 0;
	assert_true(futex_timeout_native(&g.g, SYS_futex, by_mono));
	ahead = 60 * MS;
	futex_timeout_look(&g.a);
	futex_timeout_look(&g.a);
	assert_int_equal(kill(pid, SIGKILL), 0);
	assert_int_equal(waitpid(pid, nullptr, 0), pid);
	assert_int_equal(interrupted, 1);
}

/* Whatever the namespace's clock is. */
static void a_clock_that_was_set_interrupts(void **state)
{
	struct guest g;

	(void)state;
	a_guest(&g, getpid());
	assert_false(futex_timeout_native(&g.g, SYS_futex, by_real));
	futex_timeout_look(&g.a);
	assert_int_equal(interrupted, 0);
	g.g.until.active = true;
	g.g.t.stop = TRACEE_EVENT;
	futex_timeout_look(&g.a);
	assert_int_equal(interrupted, 0); /* it stands already */
	g.g.t.stop = TRACEE_RUNNING;
	futex_timeout_look(&g.a);
	assert_int_equal(interrupted, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(only_near_and_behind_home),
	    cmocka_unit_test(drift_interrupts_those_that_wait),
	    cmocka_unit_test(one_that_runs_is_interrupted_once),
	    cmocka_unit_test(a_clock_that_was_set_interrupts),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

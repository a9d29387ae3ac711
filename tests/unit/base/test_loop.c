/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The loop: order of timers, watches that are removed or added by callbacks, signals. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/loop.h"

struct world {
	struct loop *loop;
	int pipes[2][2];
	struct loop_watch *watches[2];
	unsigned fired, late;
	int signo;
	uint64_t at_ns;
};

/* So that a mistake ends the test instead of hanging it. */
static void too_late(void *arg)
{
	struct world *w = arg;

	w->late++;
	loop_stop(w->loop, -ETIMEDOUT);
}

static int setup(void **state)
{
	static struct world w;

	w = (struct world){0};
	for (int i = 0; i < 2; i++)
		assert_int_equal(pipe2(w.pipes[i], O_CLOEXEC | O_NONBLOCK), 0);
	assert_int_equal(loop_new(&w.loop), 0);
	assert_non_null(loop_add_timer(w.loop, clock_mono_ns() + 10 * NSEC_PER_SEC, too_late, &w));
	*state = &w;
	return 0;
}

static int teardown(void **state)
{
	struct world *w = *state;

	loop_free(w->loop);
	for (int i = 0; i < 4; i++)
		(void)close(w->pipes[i / 2][i % 2]);
	return w->late ? -1 : 0;
}

static void on_bytes(void *arg, int fd, uint32_t events)
{
	struct world *w = arg;
	char c[8];

	assert_true(events & EPOLLIN);
	assert_true(read(fd, c, sizeof(c)) > 0);
	w->fired++;
	loop_stop(w->loop, 42);
}

static void on_time(void *arg)
{
	struct world *w = arg;

	loop_stop(w->loop, 0);
}

/* On a busy machine any one of them may be late. */
static void near_deadlines_are_not_rounded_up(void **state)
{
	struct world *w = *state;
	uint64_t took;

	do {
		uint64_t begun = clock_mono_ns();

		loop_set_deadline(loop_add_timer(w->loop, UINT64_MAX, on_time, w), begun + 300 * NSEC_PER_USEC);
		assert_int_equal(loop_run(w->loop), 0);
		took = clock_mono_ns() - begun;
		assert_true(took >= 300 * NSEC_PER_USEC);
	} while (took >= NSEC_PER_MSEC);
}

static void descriptors_are_served(void **state)
{
	struct world *w = *state;
	struct loop_watch *watch = loop_add_fd(w->loop, w->pipes[0][0], EPOLLIN, on_bytes, w);

	assert_non_null(watch);
	assert_null(loop_add_fd(w->loop, -5, EPOLLIN, on_bytes, w));
	assert_int_equal(write(w->pipes[0][1], "x", 1), 1);
	assert_int_equal(loop_run(w->loop), 42);
	assert_int_equal(w->fired, 1);
	assert_int_equal(loop_set_events(watch, 0), 0); /* nothing is wanted now */
	assert_int_equal(write(w->pipes[0][1], "x", 1), 1);
	assert_int_equal(loop_once(w->loop, 0), 0);
	assert_int_equal(w->fired, 1);
	assert_int_equal(loop_set_events(watch, EPOLLIN), 0);
	assert_int_equal(loop_once(w->loop, 0), 0);
	assert_int_equal(w->fired, 2);
	loop_remove(watch);
	loop_remove(nullptr);
}

/* Both are ready; whichever is called first removes both. */
static void on_remove_all(void *arg, int fd, uint32_t events)
{
	struct world *w = arg;

	(void)fd;
	(void)events;
	w->fired++;
	loop_remove(w->watches[0]);
	loop_remove(w->watches[1]);
}

static void a_removed_watch_is_never_called(void **state)
{
	struct world *w = *state;

	for (int i = 0; i < 2; i++) {
		w->watches[i] = loop_add_fd(w->loop, w->pipes[i][0], EPOLLIN, on_remove_all, w);
		assert_non_null(w->watches[i]);
		assert_int_equal(write(w->pipes[i][1], "x", 1), 1);
	}
	assert_int_equal(loop_once(w->loop, 1000), 0);
	assert_int_equal(loop_once(w->loop, 0), 0);
	assert_int_equal(w->fired, 1);
}

static void on_chain(void *arg)
{
	struct world *w = arg;

	assert_true(clock_mono_ns() >= w->at_ns);
	if (++w->fired == 5) {
		loop_stop(w->loop, 0);
		return;
	}
	w->at_ns = clock_mono_ns() + NSEC_PER_MSEC;
	assert_non_null(loop_add_timer(w->loop, w->at_ns, on_chain, w));
}

static void timers_fire_once_and_not_early(void **state)
{
	struct world *w = *state;

	w->at_ns = clock_mono_ns() + 2 * NSEC_PER_MSEC;
	assert_non_null(loop_add_timer(w->loop, w->at_ns, on_chain, w));
	assert_int_equal(loop_run(w->loop), 0);
	assert_int_equal(w->fired, 5);
	assert_int_equal(loop_once(w->loop, 0), 0);
	assert_int_equal(w->fired, 5);
}

static void assert_sleeps(struct world *w)
{
	uint64_t begun = clock_mono_ns();

	assert_int_equal(loop_once(w->loop, 2), 0);
	assert_true(clock_mono_ns() - begun >= 2 * NSEC_PER_MSEC);
}

static void it_stays_awake_only_while_events_come_in_time(void **state)
{
	struct world *w = *state;

	loop_expect(w->loop, 60 * NSEC_PER_SEC);
	assert_sleeps(w); /* none has come yet */
	loop_arrived(w->loop, 0);
	assert_sleeps(w); /* none is expected */
	loop_expect(w->loop, 60 * NSEC_PER_SEC);
	assert_int_equal(loop_once(w->loop, -1), 0);
	assert_int_equal(w->late, 0);
	loop_expect(w->loop, 0);
	assert_sleeps(w); /* it is overdue */
	loop_arrived(w->loop, 0);
	loop_expect(w->loop, 60 * NSEC_PER_SEC);
	assert_sleeps(w); /* the last one was late */
	for (int i = 0; i < 3; i++) {
		loop_expect(w->loop, i < 2 ? 60 * NSEC_PER_SEC : 0);
		loop_arrived(w->loop, 0);
	}
	loop_expect(w->loop, 60 * NSEC_PER_SEC);
	assert_int_equal(loop_once(w->loop, -1), 0); /* one pause between two bursts */
	assert_int_equal(w->late, 0);
}

static void it_sleeps_if_events_come_as_soon_as_it_gives_up(void **state)
{
	struct world *w = *state;

	for (int i = 0; i < 20; i++) {
		loop_expect(w->loop, 60 * NSEC_PER_SEC);
		loop_arrived(w->loop, 0);
		loop_expect(w->loop, 60 * NSEC_PER_SEC);
		assert_int_equal(loop_once(w->loop, 1), 0);
		loop_expect(w->loop, 0);
		loop_arrived(w->loop, 0);
	}
	loop_expect(w->loop, 60 * NSEC_PER_SEC);
	loop_arrived(w->loop, 0);
	loop_expect(w->loop, 60 * NSEC_PER_SEC);
	assert_sleeps(w);
}

static void on_slow_event(void *arg, int fd, uint32_t events)
{
	const struct world *w = arg;

	while (!loop_turn_is_over(w->loop))
		;
}

static void work_without_end(void *arg)
{
	struct world *w = arg;

	w->fired += !loop_turn_is_over(w->loop);
	loop_come_back(w->loop);
}

static void unfinished_work_goes_on_between_slow_events(void **state)
{
	struct world *w = *state;
	int always = eventfd(1, EFD_CLOEXEC);

	assert_non_null(loop_add_fd(w->loop, always, EPOLLIN, on_slow_event, w));
	loop_after_each(w->loop, work_without_end, w);
	for (int i = 0; i < 100 && !w->fired; i++)
		assert_int_equal(loop_once(w->loop, -1), 0);
	assert_int_equal(w->fired, 1);
	assert_int_equal(close(always), 0);
}

static void on_second(void *arg)
{
	struct world *w = arg;

	w->fired += 100;
}

static void on_first(void *arg)
{
	struct world *w = arg;

	w->fired++;
	loop_remove(w->watches[0]);
	loop_remove(w->watches[1]);
}

static void a_timer_may_remove_another_that_is_due(void **state)
{
	struct world *w = *state;

	w->watches[1] = loop_add_timer(w->loop, 1, on_second, w);
	w->watches[0] = loop_add_timer(w->loop, 1, on_first, w); /* the newest is looked at first */
	assert_int_equal(loop_once(w->loop, 0), 0);
	assert_true(w->fired == 1 || w->fired == 101);
	w->fired = 0;
	assert_int_equal(loop_once(w->loop, 0), 0);
	assert_int_equal(w->fired, 0);
}

static void on_deadline(void *arg)
{
	struct world *w = arg;

	w->fired++;
	if (!loop_read_first(w->loop, w->pipes[0][0]))
		loop_stop(w->loop, 0);
}

static void on_byte(void *arg, int fd, uint32_t events)
{
	char byte;

	assert_int_equal(read(fd, &byte, 1), 1);
}

static void a_deadline_waits_for_unread_input_but_not_for_ever(void **state)
{
	struct world *w = *state;

	assert_int_equal(write(w->pipes[0][1], "abc", 3), 3);
	assert_non_null(loop_add_timer(w->loop, 1, on_deadline, w));
	assert_int_equal(loop_run(w->loop), 0);
	assert_int_equal(w->fired, 1001);
	w->fired = 0;
	assert_non_null(loop_add_fd(w->loop, w->pipes[0][0], EPOLLIN, on_byte, w));
	assert_non_null(loop_add_timer(w->loop, 1, on_deadline, w));
	assert_int_equal(loop_run(w->loop), 0);
	assert_int_equal(w->fired, 3);
}

static void on_answer(void *arg, int fd, uint32_t events)
{
	struct world *w = arg;

	w->fired++;
	loop_remove(take_ptr(w->watches[1]));
}

/* While it runs, the answer comes and its deadline passes. */
static void on_stall(void *arg, int fd, uint32_t events)
{
	struct world *w = arg;

	loop_remove(take_ptr(w->watches[0]));
	assert_int_equal(write(w->pipes[1][1], "x", 1), 1);
	w->watches[1] = loop_add_timer(w->loop, clock_mono_ns(), too_late, w);
}

static void a_slow_callback_makes_no_answer_late(void **state)
{
	struct world *w = *state;

	w->watches[0] = loop_add_fd(w->loop, w->pipes[0][1], EPOLLOUT, on_stall, w);
	assert_non_null(loop_add_fd(w->loop, w->pipes[1][0], EPOLLIN, on_answer, w));
	while (!w->fired)
		assert_int_equal(loop_once(w->loop, -1), 0);
	assert_int_equal(w->late, 0);
}

static void on_signal(void *arg, int signo)
{
	struct world *w = arg;

	w->signo = signo;
	loop_stop(w->loop, 1);
}

static void signals_arrive_in_the_loop(void **state)
{
	struct world *w = *state;
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGUSR1);
	assert_int_equal(loop_add_signals(w->loop, &set, on_signal, w), 0);
	assert_int_equal(loop_add_signals(w->loop, &set, on_signal, w), -EBUSY);
	assert_int_equal(raise(SIGUSR1), 0);
	assert_int_equal(loop_run(w->loop), 1);
	assert_int_equal(w->signo, SIGUSR1);
}

static void on_ready(void *arg, int fd, uint32_t events)
{
	struct world *w = arg;

	(void)fd;
	(void)events;
	assert_int_equal(w->fired % 10, 0); /* what the one before has noted is done */
	w->fired++;
}

static void act(void *arg)
{
	struct world *w = arg;

	w->fired += 9;
}

static void what_a_callback_notes_is_done_before_the_next(void **state)
{
	struct world *w = *state;

	loop_after_each(w->loop, act, w);
	for (int i = 0; i < 2; i++) {
		assert_non_null(loop_add_fd(w->loop, w->pipes[i][0], EPOLLIN, on_ready, w));
		assert_int_equal(write(w->pipes[i][1], "x", 1), 1);
	}
	assert_int_equal(loop_once(w->loop, 1000), 0);
	assert_int_equal(w->fired, 20);
}

/* The CPU time of the cheapest of many batches of rounds, in each of which a timer ends. */
static uint64_t cost_of_rounds(struct world *w)
{
	uint64_t least = UINT64_MAX;

	for (int batch = 0; batch < 20; batch++) {
		uint64_t begun = clock_cpu_ns(), took;

		for (int i = 0; i < 50; i++) {
			assert_non_null(loop_add_timer(w->loop, 1, on_time, w));
			assert_int_equal(loop_once(w->loop, 0), 0);
		}
		took = clock_cpu_ns() - begun;
		least = MIN(least, took);
	}
	return least;
}

static void silent_descriptors_cost_nothing(void **state)
{
	struct world *w = *state;
	uint64_t alone = cost_of_rounds(w), beside;
	struct rlimit files;
	int fds[4000];

	assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
	files.rlim_cur = ARRAY_SIZE(fds) + 50;
	if (setrlimit(RLIMIT_NOFILE, &files) < 0) {
		print_message("so many files may not be open here\n");
		skip();
	}
	for (size_t i = 0; i < ARRAY_SIZE(fds); i++) {
		fds[i] = eventfd(0, EFD_CLOEXEC);
		assert_non_null(loop_add_fd(w->loop, fds[i], EPOLLIN, on_bytes, w));
	}
	beside = cost_of_rounds(w);
	for (size_t i = 0; i < ARRAY_SIZE(fds); i++)
		assert_int_equal(close(fds[i]), 0);
	assert_in_range(beside, 0, 5 * alone);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(descriptors_are_served, setup, teardown),
	    cmocka_unit_test_setup_teardown(near_deadlines_are_not_rounded_up, setup, teardown),
	    cmocka_unit_test_setup_teardown(a_removed_watch_is_never_called, setup, teardown),
	    cmocka_unit_test_setup_teardown(timers_fire_once_and_not_early, setup, teardown),
	    cmocka_unit_test_setup_teardown(a_deadline_waits_for_unread_input_but_not_for_ever, setup, teardown),
	    cmocka_unit_test_setup_teardown(a_timer_may_remove_another_that_is_due, setup, teardown),
	    cmocka_unit_test_setup_teardown(a_slow_callback_makes_no_answer_late, setup, teardown),
	    cmocka_unit_test_setup_teardown(it_stays_awake_only_while_events_come_in_time, setup, teardown),
	    cmocka_unit_test_setup_teardown(it_sleeps_if_events_come_as_soon_as_it_gives_up, setup, teardown),
	    cmocka_unit_test_setup_teardown(unfinished_work_goes_on_between_slow_events, setup, teardown),
	    cmocka_unit_test_setup_teardown(silent_descriptors_cost_nothing, setup, teardown),
	    cmocka_unit_test_setup_teardown(signals_arrive_in_the_loop, setup, teardown),
	    cmocka_unit_test_setup_teardown(what_a_callback_notes_is_done_before_the_next, setup, teardown),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

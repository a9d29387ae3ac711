/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When a program's start is over, and how its placement follows from that. Its CPU time and its reads are made up. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/wait.h>
#include "lib/daemon.h"
#include <cmocka.h>
#include "node/report/explain.h"

#define MS 1000 /* in us of CPU time */
#define COSTLY 50000 /* trips in a second */
#define CHEAP 10

static pid_t child;
static struct tracked run;
static struct helper shepherd;
static struct policy_io counted;
static struct away_totals told;

static int setup(void **state)
{
	daemon_up();
	child = fork();
	if (child == 0) {
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		for (;;)
			(void)getppid();
	}
	return 0;
}

static int teardown(void **state)
{
	daemon_down();
	(void)kill(child, SIGKILL);
	(void)waitpid(child, NULL, 0);
	return 0;
}

static int forget_habits(void **state)
{
	memset(me.habits, 0, sizeof(*me.habits));
	return 0;
}

static void another_stay(void)
{
	shepherd = (struct helper){0};
	told = (struct away_totals){.ns = 1};
	call_rate_note_away(&run, &told);
}

/* A run of one script. */
static void begins(char argument)
{
	char line[] = "python3\0job.py\0?";

	line[sizeof(line) - 2] = argument;
	run = (struct tracked){.node = &me, .shepherd = &shepherd, .program = program_of(0, line, sizeof(line))};
	counted = (struct policy_io){.reads = 0};
	another_stay();
}

static void at_home(unsigned ms, unsigned reads, bool input_open)
{
	struct policy_io before = counted;

	run.host[0] = '\0';
	run.looked_us += (uint64_t)ms * MS;
	counted = (struct policy_io){.reads = before.reads + reads, .reads_files = input_open};
	start_note_reads(&run, &before, &counted, ms * NSEC_PER_MSEC, 0);
	start_note_home(&run);
}

static void away(unsigned wall_ms, unsigned ms, unsigned trips)
{
	strcpy(run.host, "n2");
	run.looked_us += (uint64_t)ms * MS;
	told.ns += wall_ms * NSEC_PER_MSEC;
	told.cpu_us += (uint64_t)ms * MS;
	told.calls += trips;
	call_rate_note_away(&run, &told);
}

static void second_away(unsigned ms, unsigned trips)
{
	away(1000, ms, trips);
}

/* Returns the trips that a second of its work took. */
static uint64_t ends(void)
{
	uint64_t trips = 0;
	bool away = call_rate_of_stays(&run, &trips);

	call_rate_remember(&run);
	return away ? trips : 0;
}

static void modules_are_many_reads_without_an_input(void **state)
{
	begins('a');
	at_home(10, 9, false);
	assert_false(start_goes_on(&run));
	at_home(10, 30, false);
	assert_true(start_goes_on(&run));
	at_home(100, 10, false); /* a large library */
	assert_true(start_goes_on(&run));
	at_home(10, 30, true); /* caught with one open */
	assert_true(start_goes_on(&run));
	at_home(100, 9, false);
	assert_false(start_goes_on(&run));
}

static void a_reader_of_one_file_loads_nothing(void **state)
{
	begins('a');
	at_home(10, 300, true); /* that may yet be a module */
	assert_true(start_goes_on(&run));
	at_home(10, 300, true);
	assert_false(start_goes_on(&run));
	at_home(10, 30, false);
	at_home(10, 300, true);
	at_home(10, 300, true); /* its work has begun */
	assert_false(start_goes_on(&run));
}

static void with_a_pipe(uint64_t read_bytes, uint64_t grown)
{
	struct policy_io before = counted;

	run.looked_us += 10ULL * MS;
	counted = (struct policy_io){.reads = before.reads + 30,
				     .read_bytes = before.read_bytes + read_bytes,
				     .reads_others = true,
				     .reads_files = true};
	start_note_reads(&run, &before, &counted, 10 * NSEC_PER_MSEC, run.start.rss + grown);
}

static void a_worker_loads_while_it_grows_by_what_it_reads(void **state)
{
	begins('a');
	for (int i = 0; i < 20; i++)
		with_a_pipe(200000, 500000);
	assert_true(start_goes_on(&run));
	with_a_pipe(200000, 4096); /* a filter */
	assert_false(start_goes_on(&run));
	assert_true(start_was_long(&run));
}

static bool like_loses(void)
{
	return estimates_like_loses(me.habits, run.family, &run.program, clock_mono_ns());
}

static void its_like_learns_from_its_work_but_not_from_its_start(void **state)
{
	begins('a');
	run.balanced = true;
	away(300, 100, COSTLY / 3);
	call_rate_note_end(&run);
	at_home(0, 0, false);
	assert_true(start_was_cut(&run));
	assert_false(like_loses());
	at_home(4000, 0, false);
	another_stay();
	second_away(300, COSTLY);
	begins('b');
	assert_true(like_loses());
}

static void who_talks_much_is_past_its_start(void **state)
{
	begins('a');
	run.balanced = true;
	told.polls += COSTLY / 3;
	second_away(300, COSTLY);
	assert_true(like_loses());
}

static void a_spin_costs_nothing(void **state)
{
	begins('a');
	told.polls += COSTLY;
	second_away(500, COSTLY + 100);
	assert_int_equal(ends(), 2 * (100 + 4 * 100));
}

static void who_keeps_coming_home_for_one_reason_stays(void **state)
{
	begins('a');
	run.balanced = true;
	for (int i = 0; i < 3; i++) /* as a runtime sets itself up */
		returns_note(&run, REASON_CALL_HOME, NSEC_PER_SEC);
	at_home(1000, 0, false);
	returns_note(&run, REASON_CALL_HOME, NSEC_PER_SEC);
	returns_note(&run, REASON_CALL_HOME, 60 * NSEC_PER_SEC);
	returns_note(&run, REASON_CALL_HOME, NSEC_PER_SEC);
	returns_note(&run, REASON_SHARED_MEMORY, NSEC_PER_SEC);
	returns_note(&run, REASON_REQUESTED, NSEC_PER_SEC);
	assert_false(returns_keep_home(&run) || like_loses());
	returns_note(&run, REASON_SHARED_MEMORY, NSEC_PER_SEC);
	assert_true(returns_keep_home(&run) && like_loses());
}

static void reading_file_after_file_for_ever_is_work(void **state)
{
	begins('a');
	at_home(2990, 9000, false);
	assert_true(start_goes_on(&run));
	at_home(10, 30, false);
	assert_false(start_goes_on(&run));
}

static void costly_start(void)
{
	begins('a');
	run.balanced = true;
	second_away(300, COSTLY);
	second_away(300, COSTLY);
	second_away(1000, CHEAP);
}

static void a_costly_start_keeps_later_runs_at_home_for_as_long(void **state)
{
	costly_start();
	assert_int_equal(ends(), CHEAP);
	begins('b');
	at_home(599, 0, false);
	assert_true(start_goes_on(&run));
	at_home(1, 0, false);
	assert_false(start_goes_on(&run));
	second_away(1000, CHEAP);
	(void)ends();
	assert_int_equal(estimates_start(me.habits, &run.program), 600 * MS * 7 / 8);
}

static void later_calls_are_work(void **state)
{
	costly_start();
	second_away(1000, COSTLY);
	assert_int_equal(ends(), (CHEAP + COSTLY) / 2);
	assert_int_equal(estimates_start(me.habits, &run.program), 600 * MS);
}

static void a_stay_by_order_is_no_start(void **state)
{
	begins('a');
	second_away(500, COSTLY);
	second_away(500, COSTLY);
	second_away(1000, CHEAP);
	second_away(1000, CHEAP);
	assert_true(ends() > COSTLY / 2);
	assert_int_equal(estimates_start(me.habits, &run.program), 0);
}

static void one_costly_second_counts_only_if_it_came_home(void **state)
{
	for (int home = 0; home < 2; home++) {
		begins('a');
		run.balanced = true;
		second_away(300, COSTLY);
		if (home)
			at_home(100, 0, false);
		assert_true(start_goes_on(&run));
		second_away(1000, CHEAP);
		(void)ends();
		assert_int_equal(estimates_start(me.habits, &run.program), home ? 400 * MS : 0);
	}
}

static void the_last_figures_of_a_stay_count(void **state)
{
	begins('a');
	second_away(1000, CHEAP);
	away(300, 100, COSTLY);
	assert_int_equal(tracked_calls(&run, 1000), CHEAP);
	call_rate_note_end(&run);
	assert_int_equal(tracked_calls(&run, 1000), (CHEAP + COSTLY) * 10 / 11);
	assert_int_equal(run.stays.seconds, 2);
}

static void a_burst_of_calls_keeps_nobody_at_home(void **state)
{
	begins('a');
	for (int i = 0; i < 20; i++)
		second_away(1000, 0);
	second_away(20, 8000);
	assert_in_range(tracked_calls(&run, 1000), 390, 400);
	another_stay();
	second_away(20, 8000);
	assert_int_equal(tracked_calls(&run, 1000), 400000);
}

static void it_is_tried_again_ever_more_rarely(void **state)
{
	unsigned tries = 0;

	begins('a');
	while (tracked_age_us(&run) < 100000 * MS) {
		at_home(1000, 0, false);
		if (tracked_calls(&run, 1000))
			continue;
		another_stay();
		second_away(20, 8000);
		tries++;
	}
	assert_int_equal(tries, 4); /* after 1, 8, 25 and 76 s */
}

static void calls_count_with_the_cpu_time_between_them(void **state)
{
	begins('a');
	away(950, 0, CHEAP); /* somebody has asked about it, just before its host reports */
	away(50, 1000, 0);
	assert_int_equal(tracked_calls(&run, 1000), CHEAP);
	assert_int_equal(run.stays.seconds, 1);
}

/* It leaves as soon as it may, and is soon sent home. Returns whether it has left. */
static bool costly_throughout(char argument, unsigned ms)
{
	bool leaves;

	begins(argument);
	run.balanced = true;
	while (tracked_age_us(&run) < ms * MS && call_rate_cost_more(&run))
		at_home(10, 0, false);
	leaves = tracked_age_us(&run) < ms * MS;
	if (leaves) {
		away(300, 20, 3000);
		call_rate_note_end(&run);
		at_home(ms - (unsigned)(tracked_age_us(&run) / MS), 0, false);
	}
	(void)ends();
	return leaves;
}

static void two_runs_show_that_calls_are_no_start(void **state)
{
	assert_true(costly_throughout('a', 2000));
	assert_true(costly_throughout('a', 2500));
	assert_false(costly_throughout('a', 2000));
	assert_false(costly_throughout('b', 2000));
}

static void one_early_try_does_not_judge_a_long_run(void **state)
{
	assert_true(costly_throughout('a', 2000));
	assert_true(costly_throughout('b', 100000));
	assert_true(costly_throughout('b', 100000));
}

static void waits_for_the_network_are_no_start_and_are_forgotten(void **state)
{
	struct habit *habit;

	begins('a');
	run.balanced = true;
	for (int i = 0; i < 3; i++) {
		told.cost_us += 800 * MS;
		second_away(200, 70);
	}
	at_home(3000, 0, false);
	assert_int_equal(ends(), 40000);
	begins('a');
	assert_false(start_is_remembered(&run));
	assert_int_equal(tracked_calls(&run, 1000), 40000);
	habit = &me.habits->table[run.program.all % HABITS_MAX];
	assert_in_range(habit->trips_until_ns - clock_mono_ns(), 1, 120 * NSEC_PER_SEC);
	habit->trips_until_ns = 1;
	assert_int_equal(tracked_calls(&run, 1000), 0);
	second_away(1000, CHEAP);
	(void)ends();
	begins('a');
	assert_int_equal(tracked_calls(&run, 1000), CHEAP);
	assert_int_equal(habit->trips_until_ns, 0);
}

static void only_an_early_call_belongs_to_the_start(void **state)
{
	begins('a');
	at_home(100, 0, false);
	assert_true(start_note_call(&run));
	assert_true(start_goes_on(&run));
	at_home(250, 0, false);
	assert_false(start_note_call(&run));
	assert_false(start_goes_on(&run));
}

static struct tracked *tracked_child(void)
{
	struct err e = {0};
	struct tracked *t = tracked_get(&me, child, &e);

	assert_non_null(t);
	(void)tracked_look(t, 0);
	return t;
}

/* A script often executes the same interpreter once more, which leaves the process its name. */
static void another_program_has_a_start_of_its_own(void **state)
{
	struct tracked *t = tracked_child();

	assert_true(start_note_call(t));
	t->program.all++;
	assert_true(tracked_look(t, 0));
	assert_false(start_goes_on(t));
}

/* How often it was looked at before it was sent there. The launcher never answers, so it gets no further. */
static unsigned looks_until_it_leaves(struct tracked *t)
{
	uint64_t deadline = clock_mono_ns() + 20 * NSEC_PER_SEC;
	unsigned looks;

	strcpy(t->comm, "godwit");
	placement_begin(t, "n2", true);
	while (!t->move && clock_mono_ns() < deadline) {
		daemon_knows_n2();
		assert_int_equal(loop_once(me.loop, 100), 0);
	}
	assert_non_null(t->move);
	looks = t->placement.look.tries;
	moves_free(&me);
	return looks;
}

static void a_named_node_gets_one_with_an_endless_start_too(void **state)
{
	struct tracked *t = tracked_child();

	assert_in_range(looks_until_it_leaves(t), 1, 99);
	estimates_note(me.habits, &t->program, 1, NULL);
	estimates_note_start(me.habits, &t->program, 100000 * MS);
	assert_int_equal(looks_until_it_leaves(t), 100);
}

static uint64_t child_cpu_us(void)
{
	struct timespec ts;
	clockid_t clock;

	assert_int_equal(clock_getcpuclockid(child, &clock), 0);
	assert_int_equal(clock_gettime(clock, &ts), 0);
	return (uint64_t)ts.tv_sec * 1000000 + (uint64_t)ts.tv_nsec / 1000;
}

/* As the launcher does for a program that reads a device every 5 us, but only after so much more of its CPU time. */
static void answer_next_question(struct tracked *t, unsigned late_ms)
{
	uint64_t deadline = clock_mono_ns() + 20 * NSEC_PER_SEC, due;
	const struct placement_look *look = &t->placement.look;

	while (look->counted_ns == look->run_ns && clock_mono_ns() < deadline)
		assert_int_equal(loop_once(me.loop, 100), 0);
	for (due = child_cpu_us() + (uint64_t)late_ms * MS; child_cpu_us() < due && clock_mono_ns() < deadline;)
		;
	assert_true(clock_mono_ns() < deadline);
	placement_counted(t, &(struct policy_io){.reads = child_cpu_us() / 5, .reads_others = true});
}

static void a_late_count_hides_no_calls(void **state)
{
	struct tracked *t = tracked_child();

	strcpy(t->comm, "godwit");
	placement_begin(t, "best", true);
	answer_next_question(t, 200);
	answer_next_question(t, 0);
	assert_true(t->placement.look.calls_bound);
	placement_forget(t);
}

static const char *why_not_n2(void)
{
	static char text[300];
	const struct policy_reason r = {.why = POLICY_WHY_NODE_LOADED, .node = "n2"};

	explain_why(&me, &r, text, sizeof(text));
	return text;
}

static void a_placed_program_counts_at_its_host_until_it_leaves(void **state)
{
	struct tracked *t = tracked_child();
	struct policy_event ev = {.type = POLICY_EV_PLACE, .place = {.token = (uint64_t)child, .not_here = true}};
	struct policy_verdict v = {0};

	daemon_knows_n2();
	assert_ptr_equal(strstr(why_not_n2(), "it has 0"), why_not_n2());
	ev.now_ns = clock_mono_ns();
	assert_int_equal(policy_event(&me, &ev, &v), 0);
	assert_string_equal(v.to, "n2");
	strcpy(t->placement.counted_at, "n2");
	moves_place(t, wire_str("n2"), REASON_BALANCED);
	assert_non_null(strstr(why_not_n2(), "with those on their way, it has 1"));
	moves_place(t, wire_str(""), REASON_CALL_HOME);
	assert_ptr_equal(strstr(why_not_n2(), "it has 0"), why_not_n2());
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(modules_are_many_reads_without_an_input, forget_habits),
	    cmocka_unit_test_setup(a_reader_of_one_file_loads_nothing, forget_habits),
	    cmocka_unit_test_setup(reading_file_after_file_for_ever_is_work, forget_habits),
	    cmocka_unit_test_setup(a_worker_loads_while_it_grows_by_what_it_reads, forget_habits),
	    cmocka_unit_test_setup(its_like_learns_from_its_work_but_not_from_its_start, forget_habits),
	    cmocka_unit_test_setup(who_talks_much_is_past_its_start, forget_habits),
	    cmocka_unit_test_setup(a_spin_costs_nothing, forget_habits),
	    cmocka_unit_test_setup(who_keeps_coming_home_for_one_reason_stays, forget_habits),
	    cmocka_unit_test_setup(a_costly_start_keeps_later_runs_at_home_for_as_long, forget_habits),
	    cmocka_unit_test_setup(later_calls_are_work, forget_habits),
	    cmocka_unit_test_setup(a_stay_by_order_is_no_start, forget_habits),
	    cmocka_unit_test_setup(one_costly_second_counts_only_if_it_came_home, forget_habits),
	    cmocka_unit_test_setup(the_last_figures_of_a_stay_count, forget_habits),
	    cmocka_unit_test_setup(a_burst_of_calls_keeps_nobody_at_home, forget_habits),
	    cmocka_unit_test_setup(it_is_tried_again_ever_more_rarely, forget_habits),
	    cmocka_unit_test_setup(one_early_try_does_not_judge_a_long_run, forget_habits),
	    cmocka_unit_test_setup(calls_count_with_the_cpu_time_between_them, forget_habits),
	    cmocka_unit_test_setup(two_runs_show_that_calls_are_no_start, forget_habits),
	    cmocka_unit_test_setup(waits_for_the_network_are_no_start_and_are_forgotten, forget_habits),
	    cmocka_unit_test_setup(only_an_early_call_belongs_to_the_start, forget_habits),
	    cmocka_unit_test_setup(another_program_has_a_start_of_its_own, forget_habits),
	    /* Before the loop runs: n2 never answers, and in time the daemon gives it up. */
	    cmocka_unit_test_setup(a_placed_program_counts_at_its_host_until_it_leaves, forget_habits),
	    cmocka_unit_test_setup(a_named_node_gets_one_with_an_endless_start_too, forget_habits),
	    cmocka_unit_test_setup(a_late_count_hides_no_calls, forget_habits),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}

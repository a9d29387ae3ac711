/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The whole planner in virtual time: a few stories, and seeded mixes of jobs, machines and faults, which are held to
 * the invariants of docs/policy.md. A failure prints its scenario, for `godwit sim`.
 */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>
#include "sim/internal.h"

constexpr unsigned MIXES = 250; /* for each test */

static char text[8192];
static size_t length;
static uint64_t seed;
static struct luck luck;

[[gnu::format(printf, 1, 2)]] static void add(const char *format, ...)
{
	va_list args;

	va_start(args, format);
	length += (size_t)vsnprintf(text + length, sizeof(text) - length, format, args);
	va_end(args);
	assert_true(length < sizeof(text));
}

static void begin(uint64_t with_seed)
{
	seed = with_seed;
	luck = luck_of(seed, 99);
	length = 0;
	add("[run]\nduration_s = 60\nlimit_s = 20000\n");
}

static struct sim_result run(const char *strategy)
{
	static struct sim_scenario scenario;
	struct sim_result r = {0};
	struct err e = {0};

	if (sim_scenario_parse("test", text, &scenario, &e) < 0 ||
	    sim_run(&scenario, sim_strategy_find(strategy), seed, &r, &e) < 0)
		fail_msg("%s\n%s", e.text, text);
	sim_result_release(&r);
	return r;
}

#define expect(condition, value)                                                                            \
	do {                                                                                                \
		if (!(condition))                                                                           \
			fail_msg("%s does not hold: %g, with --seed %llu\n%s", #condition, (double)(value), \
				 (unsigned long long)seed, text);                                           \
	} while (0)

static double gain(void)
{
	return run("none").makespan_s / run("policy").makespan_s;
}

/* ---- stories --------------------------------------------------------------------------------------------------- */

static void on_a_pair(const char *job)
{
	begin(1);
	add("[nodes]\ncount = 2\n[jobs]\nhome = 1\n%s", job);
}

static void two_workers_use_two_nodes(void **state)
{
	on_a_pair("tasks = 2\nwork = 10\n");
	expect(gain() > 1.9, gain());
	expect(run("policy").moves < 0.4, run("policy").moves);
}

static void tasks_of_a_second_use_two_nodes(void **state)
{
	on_a_pair("tasks = 30\nwork = 1\n");
	expect(gain() > 1.7, gain());
}

static void the_only_worker_stays(void **state)
{
	on_a_pair("tasks = 5\nparallel = 1\nwork = 3\n");
	expect(run("policy").moves == 0, run("policy").moves);
}

static void a_short_task_stays_if_its_move_takes_longer(void **state)
{
	on_a_pair("tasks = 40\nwork = 0.2\nmemory = 60M\ngrowth = 100G\n");
	expect(run("policy").moves == 0, run("policy").moves);
}

static void calls_that_home_cannot_count_cost_one_experiment(void **state)
{
	on_a_pair("tasks = 40\nwork = 2\ncalls = 40000\nhidden = 1\n");
	expect(gain() > 0.97, gain());
}

/* The calls take a fifth of the guest's time, which is better than half a processor but worse than a whole one. */
static void a_guest_that_makes_calls_returns_when_home_is_free(void **state)
{
	on_a_pair("work = 100\ncalls = 2000\n[jobs]\nhome = 1\nwork = 10\nconfined_percent = 100\n");
	expect(run("policy").makespan_s < 106, run("policy").makespan_s);
	expect(run("policy").mean_time_s < 59, run("policy").mean_time_s);
}

static void a_process_with_threads_leaves_for_a_larger_node(void **state)
{
	begin(1);
	add("[nodes]\n[nodes]\ncpus = 8\n[jobs]\nhome = 1\nthreads = 8\nwork = 80\n");
	expect(gain() > 6, gain());
}

/* 1,024 tasks of 10 MiB take 102 s to pass a port of 100 MiB/s. */
static void one_home_fills_a_lab_as_fast_as_its_port_allows(void **state)
{
	begin(1);
	add("[nodes]\ncount = 17\ncpus = 64\nmemory = 256G\n[jobs]\nhome = 1\ntasks = 1088\nparallel = 1088\nwork = "
	    "300\n");
	expect(run("policy").makespan_s < 300 + 1.15 * 102, run("policy").makespan_s);
}

/* The jobs that stay on home's own processors must not hold up the rest. The port takes 35 s for those. */
static void a_burst_of_jobs_starts_as_fast_as_they_can_leave(void **state)
{
	begin(1);
	add("[nodes]\ncount = 64\ncpus = 8\n[jobs]\nhome = 1\narrive = once 360\nwork = 120\n");
	expect(run("policy").makespan_s < 120 + 1.3 * 35, run("policy").makespan_s);
}

/* ---- seeded mixes ---------------------------------------------------------------------------------------------- */

static double between(double low, double high)
{
	return low * pow(high / low, luck_part(&luck));
}

static bool one_in(uint32_t n)
{
	return !luck_below(&luck, n);
}

static unsigned add_machines(void)
{
	unsigned nodes = 2 + luck_below(&luck, 4);

	for (unsigned i = 0; i < nodes; i++)
		add("[nodes]\ncpus = %u\nspeed = %.0f\nmemory = %uG\n", 1U << luck_below(&luck, 3),
		    between(7000, 14000), 4U << luck_below(&luck, 3));
	add("[model]\nbandwidth_mib = %.0f\ntrip_us = %.0f\n", between(50, 1000), between(20, 500));
	return nodes;
}

static void add_restarts(unsigned nodes)
{
	while (one_in(2) && length < sizeof(text) / 2)
		add("[event]\nat_s = %.2f\nrestart = %u\n", between(1, 60), 1 + luck_below(&luck, nodes));
}

static void add_arrivals(unsigned nodes)
{
	add("[jobs]\nhome = %u\nuser = %u\n", 1 + luck_below(&luck, one_in(2) ? 1 : nodes), 1 + luck_below(&luck, 3));
	add("from_s = %.2f\narrive = once %.0f\n", between(0.1, 40), between(1, 10));
	add("work = uniform 1 %.1f\n", between(2, 30));
}

static void jobs_that_keep_to_their_declared_memory_fill_no_node(void **state)
{
	for (uint64_t i = 0; i < MIXES; i++) {
		struct sim_result r;
		unsigned nodes;

		begin(i);
		nodes = add_machines();
		add_restarts(nodes);
		for (unsigned n = 1 + luck_below(&luck, 3); n--;) {
			add_arrivals(nodes);
			add("memory = %.0fM\ngrowth = %.0fM\n", between(300, 3000), between(100, 2000));
			add("declared_percent = 100\nconfined_percent = %u\n", one_in(3) ? 50 : 0);
		}
		r = run("policy");
		expect(r.fullest <= 100, r.fullest);
		expect(r.ended == r.jobs, r.jobs - r.ended);
	}
}

/* The jobs leave while they are small, and declare too little or nothing. */
static void guests_that_outgrow_their_host_leave_before_it_is_full(void **state)
{
	unsigned mixes_with_evictions = 0;

	for (uint64_t i = 0; i < MIXES; i++) {
		struct sim_result r;
		unsigned nodes;

		begin(5000 + i);
		nodes = add_machines();
		add_restarts(nodes);
		for (unsigned n = 1 + luck_below(&luck, 3); n--;) {
			add_arrivals(nodes);
			add("memory = uniform 1G %.0fM\ngrowth = %.0fM\n", between(2000, 3500), between(200, 2000));
			add("declared_percent = %.0f\nwaits = %d\n", one_in(2) ? 0 : between(5, 50), one_in(2));
		}
		r = run("policy");
		expect(r.fullest_host <= 100, r.fullest_host);
		expect(r.unfinished == 0, r.unfinished);
		mixes_with_evictions += r.evicted > 0;
	}
	assert_true(mixes_with_evictions >= MIXES / 10);
}

static void every_job_ends_or_is_refused(void **state)
{
	for (uint64_t i = 0; i < MIXES; i++) {
		struct sim_result r;
		unsigned nodes;

		begin(1000 + i);
		nodes = add_machines();
		add_restarts(nodes);
		if (one_in(3))
			add("[event]\nat_s = %.2f\ndie = %u\n", between(1, 60), 1 + luck_below(&luck, nodes));
		for (unsigned n = 1 + luck_below(&luck, 3); n--;) {
			add_arrivals(nodes);
			add("memory = uniform 10M %.0fM\ngrowth = %.0fM\n", between(20, 3500), between(100, 2000));
			add("declared_percent = %.0f\n", one_in(2) ? 0 : between(30, 300));
			add("confined_percent = %u\ncpus = %u\n", one_in(3) ? 50 : 0,
			    one_in(3) ? 1 + luck_below(&luck, 4) : 0);
			add("waits = %d\nthreads = %u\n", !one_in(5), one_in(4) ? 3 : 1);
		}
		r = run("policy");
		expect(r.unfinished == 0, r.unfinished);
	}
}

static void no_processor_idles_for_long(void **state)
{
	for (uint64_t i = 0; i < MIXES; i++) {
		struct sim_result r;
		unsigned nodes;

		begin(2000 + i);
		nodes = add_machines();
		add_restarts(nodes);
		for (unsigned n = 1 + luck_below(&luck, 3); n--;) {
			add_arrivals(nodes);
			add("memory = %.0fM\n", between(2, 100));
			if (one_in(3))
				add("tasks = %.0f\nparallel = %.0f\n", between(2, 10), between(2, 8));
		}
		r = run("policy");
		expect(r.idle_s <= 10, r.idle_s);
	}
}

static void add_any_job(double scale)
{
	double work = between(0.1, 20), tasks = ceil(between(30, 60) / work);

	add("[jobs]\nhome = 1\ntasks = %.0f\nparallel = %.0f\nwork = %g\n", tasks, between(1, 12), work * scale);
	add("memory = %.0fM\ngrowth = %.0fM\n", between(2, 200), between(100, 2000) / scale);
	add("calls = %g\nhidden = %d\n", one_in(2) ? between(100, 100000) / scale : 0, one_in(2));
	add("stream = %.0f\n", one_in(3) ? between(1e6, 1e9) / scale : 0);
}

/* The job's first experiment may cost it a stay of two periods and the moves there and back. */
static void no_job_takes_longer_than_at_home(void **state)
{
	for (uint64_t i = 0; i < MIXES; i++) {
		double alone_s;

		begin(3000 + i);
		(void)add_machines();
		add_any_job(1);
		alone_s = run("none").makespan_s;
		expect(run("policy").makespan_s <= 1.05 * alone_s + 3, run("policy").makespan_s / alone_s);
	}
}

static double gain_at_scale(uint64_t with_seed, double scale)
{
	begin(with_seed);
	add("[nodes]\ncount = 2\n[model]\ncall_us = %g\nmove_ms = %g\ncarry_us = %g\nbandwidth_mib = %g\n", 100 * scale,
	    50 * scale, 2000 * scale, 100 / scale);
	add("[jobs]\nhome = 1\ntasks = 40\nwork = %g\n", between(0.3, 5) * scale);
	add("memory = %.0fM\ngrowth = %.0fM\n", between(2, 30), 1000 / scale);
	return gain();
}

/* Samples and gossip keep their period of a second, so the stories are alike but not the same. */
static void a_machine_four_times_slower_gains_as_much(void **state)
{
	for (uint64_t i = 0; i < 20; i++) {
		double fast = gain_at_scale(4000 + i, 1), slow = gain_at_scale(4000 + i, 4);

		expect(fabs(slow / fast - 1) < 0.1, slow / fast);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(two_workers_use_two_nodes),
	    cmocka_unit_test(tasks_of_a_second_use_two_nodes),
	    cmocka_unit_test(the_only_worker_stays),
	    cmocka_unit_test(a_short_task_stays_if_its_move_takes_longer),
	    cmocka_unit_test(calls_that_home_cannot_count_cost_one_experiment),
	    cmocka_unit_test(a_guest_that_makes_calls_returns_when_home_is_free),
	    cmocka_unit_test(a_process_with_threads_leaves_for_a_larger_node),
	    cmocka_unit_test(one_home_fills_a_lab_as_fast_as_its_port_allows),
	    cmocka_unit_test(a_burst_of_jobs_starts_as_fast_as_they_can_leave),
	    cmocka_unit_test(jobs_that_keep_to_their_declared_memory_fill_no_node),
	    cmocka_unit_test(guests_that_outgrow_their_host_leave_before_it_is_full),
	    cmocka_unit_test(every_job_ends_or_is_refused),
	    cmocka_unit_test(no_processor_idles_for_long),
	    cmocka_unit_test(no_job_takes_longer_than_at_home),
	    cmocka_unit_test(a_machine_four_times_slower_gains_as_much),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

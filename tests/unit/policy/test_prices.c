/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What links, moves and an idle home are worth to the policy. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>
#include "cluster.h"

static void measure_link(struct cluster *c, const char *name, uint32_t trip_us, uint32_t mib)
{
	struct policy_event trip = {.type = POLICY_EV_TRIP, .trip.us = trip_us};
	struct policy_event speed = {.type = POLICY_EV_SPEED, .speed.mib = mib};

	snprintf(trip.trip.name, sizeof(trip.trip.name), "%s", name);
	snprintf(speed.speed.name, sizeof(speed.speed.name), "%s", name);
	cluster_event(c, 0, &trip);
	cluster_event(c, 0, &speed);
}

static void a_caller_takes_the_short_link(void **state)
{
	for (unsigned near = 1; near <= 2; near++) {
		struct cluster *c = cluster_new();
		unsigned caller;

		for (unsigned i = 0; i < 3; i++)
			(void)cluster_node(c, 1000, 10000);
		cluster_start(c);
		measure_link(c, "n1", near == 1 ? 10 : 300, 100);
		measure_link(c, "n2", near == 2 ? 10 : 300, 100);
		assert_int_equal(policy_call_us(c->node[0].policy, near == 1 ? "n2" : "n1"), 400);
		c->proc[cluster_proc(c, 0)].flags = 0;
		caller = cluster_proc(c, 0);
		c->proc[caller].calls = 2000; /* on half a CPU */
		cluster_run(c, 5000);
		assert_int_equal(c->proc[caller].node, near);
		cluster_free(c);
	}
}

static void check_stream(struct cluster *c)
{
	struct policy_event flow = {.type = POLICY_EV_FLOW, .flow.kib = 300 << 10};
	unsigned streams;

	c->proc[cluster_proc(c, 0)].flags = 0;
	streams = cluster_proc(c, 0);
	c->proc[streams].flags |= POLICY_PROC_PINNED;
	cluster_run(c, 10000);
	flow.flow.id = cluster_id(c, streams, 0);
	cluster_event(c, 0, &flow);
	measure_link(c, "n1", 300, 110);
	assert_true(cluster_has_reason(c, streams, POLICY_WHY_NO_GAIN, "n1"));
	measure_link(c, "n1", 300, 1100);
	assert_false(cluster_has_reason(c, streams, POLICY_WHY_NO_GAIN, "n1"));
	cluster_free(c);
}

static void a_stream_needs_a_link_that_carries_it(void **state)
{
	check_stream(cluster_pair());
}

static void a_node_under_a_quota_drives_its_link_only_while_it_runs(void **state)
{
	check_stream(cluster_pair_of(250));
}

static void a_large_worker_leaves_with_the_small_ones(void **state)
{
	unsigned ms[2] = {0};

	for (unsigned large = 0; large < 2; large++) {
		struct cluster *c = cluster_pair();
		struct sim_proc *goes = &c->proc[cluster_proc(c, 0)];

		c->proc[cluster_proc(c, 0)].flags = 0;
		goes->rss = large ? 110 * MIB : MIB;
		for (; !goes->moving && !goes->node && ms[large] < 60000; ms[large] += 100)
			cluster_run(c, 100);
		cluster_free(c);
	}
	assert_in_range(ms[0], 100, 3000);
	assert_int_equal(ms[1], ms[0]);
}

/* Of a process with two threads, whose home has one CPU. */
static unsigned node_of_lone_one(uint32_t cpus_milli, uint32_t speed)
{
	struct cluster *c = cluster_new();
	unsigned lone, node;

	(void)cluster_node(c, 1000, 10000);
	(void)cluster_node(c, cpus_milli, speed);
	cluster_start(c);
	lone = cluster_proc(c, 0);
	c->proc[lone].demand_milli = 900;
	cluster_run(c, 5000);
	c->proc[lone].demand_milli = 2000;
	cluster_run(c, 30000);
	node = c->proc[lone].node;
	assert_true(node || cluster_has_reason(c, lone, POLICY_WHY_ALONE, "n1"));
	cluster_free(c);
	return node;
}

static void a_lone_process_leaves_only_for_a_much_better_node(void **state)
{
	assert_int_equal(node_of_lone_one(1000, 10000), 0);
	assert_int_equal(node_of_lone_one(1000, 12000), 0);
	assert_int_equal(node_of_lone_one(4000, 10000), 1);
}

static void what_has_lost_before_stays(void **state)
{
	static const struct {
		uint32_t flag;
		unsigned why;
	} cases[] = {{POLICY_PROC_LOST, POLICY_WHY_LOST}, {POLICY_PROC_REGRET, POLICY_WHY_REGRET}};

	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		struct cluster *c = cluster_pair();
		unsigned kept = cluster_proc(c, 0);

		c->proc[cluster_proc(c, 0)].flags = 0;
		c->proc[kept].flags |= cases[i].flag;
		cluster_run(c, 20000);
		assert_int_equal(cluster_moves(c), 0);
		assert_true(cluster_has_reason(c, kept, cases[i].why, ""));
		c->proc[kept].flags |= POLICY_PROC_CPU; /* its user knows better */
		cluster_run(c, 3000);
		assert_int_equal(c->proc[kept].node, 1);
		cluster_free(c);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_caller_takes_the_short_link),
	    cmocka_unit_test(a_stream_needs_a_link_that_carries_it),
	    cmocka_unit_test(a_node_under_a_quota_drives_its_link_only_while_it_runs),
	    cmocka_unit_test(a_large_worker_leaves_with_the_small_ones),
	    cmocka_unit_test(a_lone_process_leaves_only_for_a_much_better_node),
	    cmocka_unit_test(what_has_lost_before_stays),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

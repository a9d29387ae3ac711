/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The rules on forwarded calls: which process stays at home for them, and when a guest returns. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>
#include "cluster.h"

static void forwarded_calls_keep_a_process_home(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned a = cluster_proc(c, 0), b = cluster_proc(c, 0);

	/* half a CPU each; 10000 calls a second would cost 1 s a second away */
	c->proc[a].calls = c->proc[b].calls = 10000;
	cluster_run(c, 60000);
	assert_int_equal(cluster_moves(c), 0);
	assert_true(cluster_has_reason(c, a, POLICY_WHY_NO_GAIN, "n1"));
	c->proc[b].calls = 100; /* it has changed its ways */
	cluster_run(c, 30000);
	assert_int_equal(c->proc[a].node, 0);
	assert_int_equal(c->proc[b].node, 1);
	cluster_free(c);
}

static void a_process_is_treated_as_its_user_says(void **state)
{
	struct cluster *c = cluster_new();
	unsigned a, b;

	(void)cluster_node(c, 1000, 10000);
	(void)cluster_node(c, 1000, 10000);
	c->node[0].config.mem_total = 1 * GIB;
	cluster_start(c);
	a = cluster_proc(c, 0);
	b = cluster_proc(c, 0);
	/* the calls of one that is said to compute do not count */
	c->proc[a].calls = c->proc[b].calls = 10000;
	c->proc[b].flags |= POLICY_PROC_CPU;
	cluster_run(c, 30000);
	assert_int_equal(c->proc[a].node, 0);
	assert_int_equal(c->proc[b].node, 1);
	/* one that is said to be I/O-bound goes home, also to a busier node, and stays there */
	c->proc[b].calls = 0;
	c->proc[b].flags ^= POLICY_PROC_CPU | POLICY_PROC_IO;
	cluster_run(c, 10000);
	assert_int_equal(c->proc[b].node, 0);
	c->proc[a].flags |= POLICY_PROC_PINNED;
	cluster_run(c, 60000);
	assert_int_equal(c->proc[b].node, 0);
	assert_int_equal(c->proc[b].moves, 2);
	assert_true(cluster_has_reason(c, b, POLICY_WHY_IO_BOUND, ""));
	/* until its node is short of memory */
	c->proc[a].rss = 620 * MIB;
	c->proc[b].rss = 400 * MIB;
	cluster_run(c, 60000);
	assert_int_equal(c->proc[b].node, 1);
	assert_int_equal(c->proc[b].moves, 3);
	cluster_free(c);
}

static void slow_calls_count_for_more(void **state)
{
	struct policy_params par = {.call_us = 100};

	assert_int_equal(policy_calls_counted(&par, 100, 0), 100); /* not measured */
	assert_int_equal(policy_calls_counted(&par, 100, 40), 100);
	assert_int_equal(policy_calls_counted(&par, 100, 10000), 10000);
	assert_int_equal(policy_calls_counted(&par, UINT32_MAX, 10000), UINT32_MAX);
	par.call_us = 0; /* the administrator says that they cost nothing */
	assert_int_equal(policy_calls_counted(&par, 100, 10000), 100);
}

/* Serving its calls can be what keeps home busy, so no free CPU there is waited for. */
static void a_call_bound_guest_returns_to_a_busy_home(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned i, stays[3], goes;

	for (i = 0; i < 3; i++) {
		stays[i] = cluster_proc(c, 0);
		c->proc[stays[i]].flags = 0;
	}
	goes = cluster_proc(c, 0);
	cluster_run(c, 20000);
	assert_int_equal(c->proc[goes].node, 1);
	c->proc[goes].calls = 12000; /* a little more than it computes: not yet worth two moves */
	cluster_run(c, 60000);
	assert_int_equal(c->proc[goes].node, 1);
	c->proc[goes].calls = 20000;
	cluster_run(c, 10000);
	assert_int_equal(c->proc[goes].node, 0);
	cluster_run(c, 300000);
	assert_int_equal(c->proc[goes].moves, 2);
	assert_true(cluster_has_reason(c, goes, POLICY_WHY_CALL_BOUND, ""));
	cluster_free(c);
}

/* Its first stay, if it makes so many calls there. */
static uint64_t stay_on_ms(struct cluster *c, uint32_t calls, uint64_t rss, uint32_t flags)
{
	unsigned stays = cluster_proc(c, 0);
	struct sim_proc *goes = &c->proc[cluster_proc(c, 0)];
	uint64_t ms = 0;

	c->proc[stays].flags = 0;
	goes->rss = rss;
	for (unsigned i = 0; i < 600 && goes->node == 0; i++)
		cluster_run(c, 100);
	assert_int_equal(goes->node, 1);
	goes->calls = calls;
	goes->flags |= flags;
	for (; !goes->moving && ms < 60000; ms += 100)
		cluster_run(c, 100);
	cluster_free(c);
	return ms;
}

static uint64_t stay_ms(uint32_t calls, uint64_t rss, uint32_t flags)
{
	return stay_on_ms(cluster_pair(), calls, rss, flags);
}

static void a_guest_gets_as_much_processor_time_for_its_start_under_a_quota(void **state)
{
	assert_in_range(stay_on_ms(cluster_pair_of(250), 5000, MIB, POLICY_PROC_CHOSEN), 2000, 3000);
}

static uint32_t wait_factor(uint32_t cpus_milli, unsigned processes_at_home)
{
	struct cluster *c = cluster_pair_of(cpus_milli);
	uint32_t factor;

	while (processes_at_home--)
		c->proc[cluster_proc(c, 0)].flags = 0;
	cluster_run(c, 5000);
	factor = policy_wait_factor(c->node[1].policy, "n0");
	cluster_free(c);
	return factor;
}

static void waits_for_a_crowded_or_throttled_node_are_no_cost_of_calls(void **state)
{
	assert_int_equal(wait_factor(1000, 1), 1);
	assert_int_equal(wait_factor(1000, 4), 3);
	assert_int_equal(wait_factor(4000, 4), 1);
	assert_int_equal(wait_factor(250, 1), 4);
	assert_int_equal(wait_factor(250, 4), 12);
}

static void a_guest_that_loses_need_not_stay_its_time(void **state)
{
	assert_in_range(stay_ms(50000, MIB, POLICY_PROC_CHOSEN), 100, 1500);
	assert_in_range(stay_ms(50000, MIB, 0), 2900, 4500); /* its user has sent it */
	assert_in_range(stay_ms(20000, MIB, POLICY_PROC_CHOSEN), 500, 1500);
	/* Its memory may be why its calls are slow. */
	assert_in_range(stay_ms(50000, 256 * MIB, POLICY_PROC_CHOSEN), 2900, 4500);
}

static void a_later_stay_that_loses_is_no_longer_than_the_first(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned stays = cluster_proc(c, 0);
	struct sim_proc *goes = &c->proc[cluster_proc(c, 0)];

	c->proc[stays].flags = 0;
	goes->flags |= POLICY_PROC_CHOSEN;
	for (int stay = 0; stay < 3; stay++) {
		goes->calls = 0;
		for (unsigned i = 0; i < 600 && goes->node == 0; i++)
			cluster_run(c, 100);
		assert_int_equal(goes->node, 1);
		goes->calls = 20000;
		cluster_run(c, 5000);
		assert_int_equal(goes->node, 0);
	}
	cluster_free(c);
}

/* It computed, and now does nothing but call: what the smoothed figures say of it is true no more. */
static void a_guest_that_begins_to_call_goes_home_soon(void **state)
{
	struct policy_limits limits = {.nodes = 4, .processes = 4};
	struct policy_config config = {
	    .name = "n0", .cpus_milli = 1000, .speed = 10000, .mem_total = GIB, .mem_free = GIB, .incarnation = 1};
	static struct policy_actions ret;
	struct policy *p;
	unsigned second, called = 0, i = 0;

	policy_params_init(&config.params);
	assert_int_equal(policy_new(&limits, &config, 0, &p), 0);
	for (second = 1; second < 20 && called < 5; second++) {
		struct policy_event ev = {.type = POLICY_EV_ENTRY, .now_ns = second * 1000000000ULL, .direct = true};

		ev.entry = (struct policy_node){.name = "n1",
						.state = POLICY_UP,
						.incarnation = 1,
						.seq = second,
						.cpus_milli = 1000,
						.speed = 10000,
						.export_milli = 3000,
						.mem_total = GIB,
						.mem_free = GIB};
		assert_int_equal(policy_step(p, &ev, &ret), 0);
		ev.type = POLICY_EV_SAMPLE;
		ev.sample = (struct policy_sample){.dt_ns = 1000000000, .runnable_milli = 1000, .mem_free = GIB};
		assert_int_equal(policy_step(p, &ev, &ret), 0);
		called += second > 10;
		ev.type = POLICY_EV_PROCESS;
		ev.process = (struct policy_process){.id = {.home = "n1", .pid = 7},
						     .flags = POLICY_PROC_FAMILY,
						     .cpu_milli = called ? 20 : 1000,
						     .demand_milli = called ? 20 : 1000,
						     .cpu_age_us = 10000000,
						     .arrived_ns = 1,
						     .calls = called ? 1000 : 0};
		assert_int_equal(policy_step(p, &ev, &ret), 0);
		ev.type = POLICY_EV_TICK;
		assert_int_equal(policy_step(p, &ev, &ret), 0);
		for (i = 0; i < ret.n && ret.a[i].type != POLICY_DO_MOVE; i++)
			;
		if (i < ret.n)
			break;
	}
	assert_int_equal(called, 2);
	assert_true(ret.a[i].move.home);
	policy_free(p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(forwarded_calls_keep_a_process_home),
	    cmocka_unit_test(a_process_is_treated_as_its_user_says),
	    cmocka_unit_test(slow_calls_count_for_more),
	    cmocka_unit_test(a_call_bound_guest_returns_to_a_busy_home),
	    cmocka_unit_test(a_guest_gets_as_much_processor_time_for_its_start_under_a_quota),
	    cmocka_unit_test(waits_for_a_crowded_or_throttled_node_are_no_cost_of_calls),
	    cmocka_unit_test(a_guest_that_loses_need_not_stay_its_time),
	    cmocka_unit_test(a_later_stay_that_loses_is_no_longer_than_the_first),
	    cmocka_unit_test(a_guest_that_begins_to_call_goes_home_soon),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

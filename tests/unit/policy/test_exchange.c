/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Processes that stream: others leave first, and one that is away changes places with one that only computes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include "cluster.h"

static const struct policy_away reader = {
    .host = "n1", .bytes_per_s = 200 * MIB, .expected_us = 2000000, .rss = 4 * MIB, .cpu_milli = 1000};

/* Process 0 computes on n0, and process 1 keeps n1 busy in the reader's stead. */
static struct cluster *busy_pair(uint32_t cpus_milli)
{
	struct cluster *c = cluster_new();

	(void)cluster_node(c, cpus_milli, 10000);
	(void)cluster_node(c, cpus_milli, 10000);
	cluster_start(c);
	(void)cluster_proc(c, 0);
	(void)cluster_proc(c, 1);
	cluster_run(c, 10000);
	return c;
}

static bool has_stand_in(struct cluster *c, struct policy_away a)
{
	struct policy_id id;

	if (!policy_stand_in(c->node[0].policy, &a, &id))
		return false;
	assert_int_equal(id.pid, cluster_id(c, 0, 0).pid);
	return true;
}

static void one_that_streams_leaves_last(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned old = cluster_proc(c, 0), young;

	c->proc[old].flags |= POLICY_PROC_STREAMS;
	cluster_run(c, 20000);
	young = cluster_proc(c, 0);
	c->proc[young].arrived = 0;
	c->proc[young].cpu_us = 2000000;
	cluster_run(c, 10000);
	assert_int_equal(c->proc[old].node, 0);
	assert_int_equal(c->proc[young].node, 1);
	cluster_free(c);
}

static void those_that_stream_spread_if_there_are_no_others(void **state)
{
	struct cluster *c = cluster_pair();

	for (unsigned i = 0; i < 4; i++)
		c->proc[cluster_proc(c, 0)].flags |= POLICY_PROC_STREAMS;
	cluster_run(c, 20000);
	assert_int_equal(cluster_at(c, 1), 2);
	cluster_free(c);
}

static void an_exchange_must_pay_for_both_moves(void **state)
{
	struct cluster *c = busy_pair(1000);
	struct policy_away a = reader;

	assert_true(has_stand_in(c, a));
	a.bytes_per_s = 40 * MIB;
	a.expected_us *= 1000;
	assert_false(has_stand_in(c, a));
	a = reader;
	a.expected_us = 200000;
	assert_false(has_stand_in(c, a));
	a = reader;
	a.rss = 200 * MIB;
	assert_false(has_stand_in(c, a));
	c->proc[0].rss = 200 * MIB;
	cluster_run(c, 2000);
	assert_false(has_stand_in(c, reader));
	a.expected_us *= 10;
	assert_true(has_stand_in(c, a));
	a.expected_us = UINT64_MAX;
	a.bytes_per_s = UINT64_MAX;
	assert_true(has_stand_in(c, a));
	a.rss = c->node[0].config.mem_total; /* home could not take it */
	assert_false(has_stand_in(c, a));
	cluster_free(c);
}

static void helpers_on_free_cpus_cost_nothing(void **state)
{
	struct cluster *c = busy_pair(2000);

	assert_false(has_stand_in(c, reader));
	cluster_free(c);
}

static void an_exchange_keeps_the_loads(void **state)
{
	struct cluster *c = busy_pair(1000);
	struct policy_away a = reader;

	a.cpu_milli = 250;
	assert_false(has_stand_in(c, a));
	for (unsigned i = 0; i < 3; i++)
		c->proc[cluster_proc(c, 1)].flags = 0;
	c->proc[1].flags = 0;
	cluster_run(c, 5000);
	assert_true(has_stand_in(c, a)); /* it wants a whole CPU there */
	cluster_free(c);
}

static void a_stand_in_is_one_that_the_balancer_could_send(void **state)
{
	static const uint32_t against[] = {POLICY_PROC_STREAMS, POLICY_PROC_PINNED, POLICY_PROC_IO, POLICY_PROC_BUSY,
					   POLICY_PROC_STARTING};
	struct cluster *c = busy_pair(1000);

	for (size_t i = 0; i < sizeof(against) / sizeof(*against); i++) {
		c->proc[0].flags = POLICY_PROC_FAMILY | against[i];
		cluster_run(c, 2000);
		assert_false(has_stand_in(c, reader));
	}
	c->proc[0].flags = POLICY_PROC_FAMILY;
	c->proc[0].calls = 2000;
	cluster_run(c, 5000);
	assert_false(has_stand_in(c, reader));
	c->proc[0].calls = 0;
	cluster_run(c, 10000);
	assert_true(has_stand_in(c, reader));
	cluster_free(c);
}

static void an_administrator_stops_exchanges(void **state)
{
	for (unsigned node = 0; node < 2; node++) {
		struct policy_event ev = {.type = POLICY_EV_ADMIN,
					  .admin.op = node ? POLICY_ADMIN_BLOCK : POLICY_ADMIN_STAY};
		struct cluster *c = busy_pair(1000);

		cluster_event(c, node, &ev);
		cluster_run(c, 3000);
		assert_false(has_stand_in(c, reader));
		cluster_free(c);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(one_that_streams_leaves_last),
	    cmocka_unit_test(those_that_stream_spread_if_there_are_no_others),
	    cmocka_unit_test(an_exchange_must_pay_for_both_moves),
	    cmocka_unit_test(helpers_on_free_cpus_cost_nothing),
	    cmocka_unit_test(an_exchange_keeps_the_loads),
	    cmocka_unit_test(a_stand_in_is_one_that_the_balancer_could_send),
	    cmocka_unit_test(an_administrator_stops_exchanges),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

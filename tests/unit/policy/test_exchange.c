/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Processes that stream: others leave first, and one that is away changes places with one that only computes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include "cluster.h"

/* A task of n0 that computes on n1, and reads so much there. */
struct reader {
	uint64_t bytes_per_s, cpu_us, rss;
	uint32_t cpu_milli;
};

static const struct reader reader = {.bytes_per_s = 200 * MIB, .cpu_us = 2000000, .rss = 4 * MIB, .cpu_milli = 1000};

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

/* The reader runs for three seconds. Is process 0 then sent to its host? This frees the cluster. */
static bool has_stand_in(struct cluster *c, struct reader r)
{
	struct policy_id stand_in = cluster_id(c, 0, 0), id = {.pid = 1};
	struct policy_event ev;
	bool is_sent;

	for (uint64_t s = 0; s < 3; s++) {
		cluster_run(c, 1000);
		ev = (struct policy_event){.type = POLICY_EV_TASK,
					   .task = {.pid = id.pid,
						    .job = id.pid,
						    .flags = POLICY_TASK_SAMPLED,
						    .cpu_milli = r.cpu_milli,
						    .cpu_us = r.cpu_us + s * r.cpu_milli * 1000,
						    .rss = r.rss,
						    .carried_bytes = s * r.bytes_per_s / 1000 * r.cpu_milli,
						    .arrival = POLICY_ARRIVED_FOR_SPEED,
						    .host = "n1"}};
		cluster_event(c, 0, &ev);
	}
	ev = (struct policy_event){
	    .type = POLICY_EV_TASK,
	    .task = {.pid = stand_in.pid, .start_time = stand_in.start_time, .job = stand_in.pid}};
	cluster_event(c, 0, &ev);
	cluster_event(c, 0, &(struct policy_event){.type = POLICY_EV_PLAN});
	is_sent = c->act.n == 1 && c->act.a[0].type == POLICY_DO_MOVE && c->act.a[0].move.motive == POLICY_STAND_IN;
	if (is_sent) {
		assert_int_equal(c->act.a[0].move.id.pid, stand_in.pid);
		assert_string_equal(c->act.a[0].move.to, "n1");
	}
	cluster_free(c);
	return is_sent;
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
	struct reader r = reader;
	struct cluster *c;

	assert_true(has_stand_in(busy_pair(1000), r));
	r.bytes_per_s = 40 * MIB;
	r.cpu_us *= 1000;
	assert_false(has_stand_in(busy_pair(1000), r));
	r = reader;
	r.rss = 400 * MIB;
	assert_false(has_stand_in(busy_pair(1000), r));
	c = busy_pair(1000);
	c->proc[0].rss = 400 * MIB;
	assert_false(has_stand_in(c, reader));
}

static void helpers_on_free_cpus_cost_nothing(void **state)
{
	assert_false(has_stand_in(busy_pair(2000), reader));
}

static void an_exchange_keeps_the_loads(void **state)
{
	struct cluster *c = busy_pair(1000);
	struct reader r = reader;

	r.cpu_milli = 250;
	assert_false(has_stand_in(busy_pair(1000), r));
	for (unsigned i = 0; i < 3; i++)
		c->proc[cluster_proc(c, 1)].flags = 0;
	c->proc[1].flags = 0;
	cluster_run(c, 5000);
	assert_true(has_stand_in(c, r)); /* The reader wants a whole processor there. */
}

static void a_stand_in_is_one_that_the_balancer_could_send(void **state)
{
	static const uint32_t against[] = {POLICY_PROC_STREAMS, POLICY_PROC_PINNED, POLICY_PROC_IO, POLICY_PROC_BUSY,
					   POLICY_PROC_STARTING};
	struct cluster *c;

	for (size_t i = 0; i < sizeof(against) / sizeof(*against); i++) {
		c = busy_pair(1000);
		c->proc[0].flags = POLICY_PROC_FAMILY | against[i];
		assert_false(has_stand_in(c, reader));
	}
	c = busy_pair(1000);
	c->proc[0].calls = 2000;
	cluster_run(c, 5000);
	assert_false(has_stand_in(c, reader));
}

static void an_administrator_stops_exchanges(void **state)
{
	for (unsigned node = 0; node < 2; node++) {
		struct policy_event ev = {.type = POLICY_EV_ADMIN,
					  .admin.op = node ? POLICY_ADMIN_BLOCK : POLICY_ADMIN_STAY};
		struct cluster *c = busy_pair(1000);

		cluster_event(c, node, &ev);
		assert_false(has_stand_in(c, reader));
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

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

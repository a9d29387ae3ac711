/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whom a node takes, and where a program begins. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>
#include "cluster.h"

/* ---- admission ------------------------------------------------------------------------------------------- */

static const struct policy_action *offer(struct cluster *c, uint64_t mig, uint64_t bytes, bool automatic)
{
	struct policy_event ev = {.type = POLICY_EV_GUEST_OFFER};

	ev.offer.mig = mig;
	ev.offer.bytes = bytes;
	ev.offer.features_ok = true;
	ev.offer.automatic = automatic;
	snprintf(ev.offer.from, sizeof(ev.offer.from), "n0");
	cluster_event(c, 1, &ev);
	assert_int_equal(c->act.n, 1);
	assert_int_equal(c->act.a[0].type, POLICY_DO_ADMIT);
	assert_int_equal(c->act.a[0].admit.mig, mig);
	return &c->act.a[0];
}

static void a_promise_counts_at_once(void **state)
{
	struct cluster *c = cluster_pair();
	struct policy_event ev = {.type = POLICY_EV_GUEST_DONE};
	uint64_t mem_free;

	cluster_run(c, 5000);
	mem_free = policy_self(c->node[1].policy)->mem_free;
	assert_true(offer(c, 1, 8 * GIB, false)->admit.accept);
	assert_int_equal(policy_self(c->node[1].policy)->export_milli, 1000);
	assert_int_equal(policy_self(c->node[1].policy)->load_milli, 0);
	/* the others hear of it: who looks for room finds less */
	assert_int_equal(policy_self(c->node[1].policy)->mem_free, mem_free - 8 * GIB);
	assert_int_equal(offer(c, 2, 8 * GIB, false)->admit.why, POLICY_WHY_NODE_MEMORY);
	/* another automatic one: 1 + 1.3 here, nothing known to run at n0 */
	assert_int_equal(offer(c, 3, MIB, true)->admit.why, POLICY_WHY_CROWDED);
	assert_true(offer(c, 4, MIB, false)->admit.accept); /* a person may */
	ev.guest.mig = 1;
	cluster_event(c, 1, &ev); /* not ok */
	ev.guest.mig = 4;
	cluster_event(c, 1, &ev);
	assert_int_equal(policy_self(c->node[1].policy)->export_milli, 0);
	assert_int_equal(policy_self(c->node[1].policy)->mem_free, mem_free);
	assert_true(offer(c, 5, 8 * GIB, true)->admit.accept);
	/* one that never comes is forgotten */
	cluster_run(c, 31000);
	assert_int_equal(policy_self(c->node[1].policy)->export_milli, 0);
	ev.guest.mig = 5;
	ev.now_ns = c->now;
	assert_int_equal(policy_step(c->node[1].policy, &ev, &c->act), -ENOENT);
	cluster_free(c);
}

/* Two hosts have seen the same free memory. */
static void home_has_the_last_word_on_memory(void **state)
{
	struct cluster *c = cluster_pair();
	struct policy_event ev = {.type = POLICY_EV_GUEST_OFFER};

	cluster_run(c, 5000);
	ev.offer = (struct policy_offer){
	    .mig = 1, .bytes = 8 * GIB, .features_ok = true, .automatic = true, .returning = true, .from = "n0"};
	cluster_event(c, 1, &ev);
	assert_true(c->act.a[0].admit.accept);
	ev.offer.mig++;
	cluster_event(c, 1, &ev);
	assert_int_equal(c->act.a[0].admit.why, POLICY_WHY_NODE_MEMORY);
	cluster_event(c, 1, &(struct policy_event){.type = POLICY_EV_GUEST_DONE, .guest = {.mig = 1, .ok = true}});
	cluster_event(c, 1, &ev);
	assert_int_equal(c->act.a[0].admit.why, POLICY_WHY_NODE_MEMORY);
	ev.offer.automatic = false; /* it has to come */
	cluster_event(c, 1, &ev);
	assert_true(c->act.a[0].admit.accept);
	cluster_free(c);
}

static void refusals_name_their_reason(void **state)
{
	struct cluster *c = cluster_pair();
	struct policy_event ev = {.type = POLICY_EV_ADMIN}, of = {.type = POLICY_EV_GUEST_OFFER};

	cluster_run(c, 5000);
	ev.admin.op = POLICY_ADMIN_BLOCK;
	cluster_event(c, 1, &ev);
	assert_int_equal(offer(c, 1, MIB, false)->admit.why, POLICY_WHY_NODE_BLOCKED);
	of.offer.mig = 2;
	of.offer.features_ok = of.offer.returning = true;
	cluster_event(c, 1, &of);
	assert_true(c->act.a[0].admit.accept); /* its own process comes home all the same */
	of.offer.mig = 3;
	of.offer.features_ok = false;
	cluster_event(c, 1, &of);
	assert_int_equal(c->act.a[0].admit.why, POLICY_WHY_FEATURES);
	ev.admin.op = POLICY_ADMIN_UNBLOCK;
	cluster_event(c, 1, &ev);
	ev.type = POLICY_EV_LEAVE;
	cluster_event(c, 1, &ev);
	assert_int_equal(offer(c, 4, MIB, false)->admit.why, POLICY_WHY_NODE_LEAVING);
	cluster_free(c);
}

/* ---- placement ------------------------------------------------------------------------------------------- */

static void another_kind_gets_nothing(void **state)
{
	struct cluster *c = cluster_pair();
	struct policy_event place = {.type = POLICY_EV_PLACE, .place.not_here = true};
	struct policy_event entry = {.type = POLICY_EV_ENTRY, .direct = true};

	cluster_run(c, 5000);
	cluster_event(c, 0, &place);
	assert_string_equal(c->act.a[0].place.to, "n1");
	entry.entry = *policy_self(c->node[1].policy);
	entry.entry.seq++;
	entry.entry.state |= POLICY_FOREIGN;
	cluster_event(c, 0, &entry);
	cluster_event(c, 0, &place);
	assert_string_not_equal(c->act.a[0].place.to, "n1");
	cluster_free(c);
}

static void placements_spread(void **state)
{
	struct cluster *c = cluster_new();
	struct policy_event ev = {.type = POLICY_EV_PLACE};
	unsigned i, n[4] = {0};

	for (i = 0; i < 4; i++)
		(void)cluster_node(c, 1000, 10000);
	cluster_start(c);
	cluster_run(c, 5000);
	for (i = 0; i < 12; i++) {
		ev.place.token = i;
		cluster_event(c, 0, &ev);
		assert_int_equal(c->act.n, 1);
		assert_int_equal(c->act.a[0].place.token, i);
		n[c->act.a[0].place.to[1] - '0']++;
		assert_int_equal(c->act.a[0].place.to[0], 'n');
	}
	for (i = 0; i < 4; i++)
		assert_int_equal(n[i], 3); /* as if each picked one worked already */
	cluster_run(c, 5000); /* the reservations end */
	ev.place.not_here = true;
	cluster_event(c, 0, &ev);
	assert_string_not_equal(c->act.a[0].place.to, "n0");
	ev.place.bytes = 1000 * GIB;
	cluster_event(c, 0, &ev);
	assert_string_equal(c->act.a[0].place.to, "");
	cluster_free(c);
}

static void a_node_that_has_just_started_takes_what_fits(void **state)
{
	struct cluster *c = cluster_new();
	struct policy_event ev = {.type = POLICY_EV_PLACE, .place.bytes = MIB};

	(void)cluster_node(c, 1000, 10000);
	cluster_start(c);
	cluster_event(c, 0, &ev); /* it has no sample yet */
	assert_string_equal(c->act.a[0].place.to, "n0");
	ev.place.bytes = 1000 * GIB;
	cluster_event(c, 0, &ev);
	assert_string_equal(c->act.a[0].place.to, "");
	cluster_free(c);
}

static void a_node_that_has_just_joined_gets_programs(void **state)
{
	struct cluster *c = cluster_new();
	struct policy_event hello = {.type = POLICY_EV_ENTRY}, ev = {.type = POLICY_EV_PLACE, .place.not_here = true};

	(void)cluster_node(c, 1000, 10000);
	cluster_start(c);
	cluster_run(c, 5000);
	hello.entry = *policy_self(c->node[0].policy);
	hello.direct = true;
	for (char digit = '1'; digit <= '2'; digit++) { /* the second gets the slot of the first */
		hello.entry.name[1] = digit;
		cluster_event(c, 0, &hello);
		cluster_event(c, 0, &ev); /* before the next tick */
		assert_string_equal(c->act.a[0].place.to, hello.entry.name);
		cluster_run(c, 610000); /* more than forget_ms */
	}
	cluster_free(c);
}

/* Two begin on a busy node at once, on nodes that know nothing of each other's choice. */
static void a_placement_goes_where_the_next_best_is_no_better(void **state)
{
	struct cluster *c = cluster_new();
	struct policy_event ev = {.type = POLICY_EV_PLACE}, of = {.type = POLICY_EV_GUEST_OFFER};
	unsigned i, to;

	for (i = 0; i < 3; i++)
		(void)cluster_node(c, 1000, 10000);
	cluster_start(c);
	for (i = 0; i < 4; i++)
		c->proc[cluster_proc(c, 0)].flags = 0;
	cluster_run(c, 10000);
	cluster_event(c, 0, &ev);
	to = (unsigned)c->act.a[0].place.to[1] - '0';
	assert_in_range(to, 1, 2);
	assert_in_range(c->act.a[0].place.offer_milli, 1300, 1400); /* the other one is free as well */
	of.offer = (struct policy_offer){.mig = 1,
					 .from = "n0",
					 .from_load_milli = c->act.a[0].place.offer_milli,
					 .features_ok = true,
					 .automatic = true};
	cluster_event(c, to, &of);
	assert_true(c->act.a[0].admit.accept);
	of.offer.mig = 2;
	cluster_event(c, to, &of);
	assert_int_equal(c->act.a[0].admit.why, POLICY_WHY_CROWDED);
	of.offer.from_load_milli = policy_offer_load(c->node[0].policy); /* one that runs there already */
	cluster_event(c, to, &of);
	assert_true(c->act.a[0].admit.accept);
	cluster_free(c);
}

static void a_silent_node_is_better_than_none_for_a_placement(void **state)
{
	struct cluster *c = cluster_pair();
	struct policy_event ev = {.type = POLICY_EV_PLACE};
	struct policy_node_view v;

	cluster_run(c, 5000);
	c->node[1].group = 1;
	cluster_run(c, 5000);
	assert_true(policy_node_find(c->node[0].policy, "n1", &v));
	assert_int_equal(v.health, POLICY_SUSPECT);
	ev.place.not_here = true;
	cluster_event(c, 0, &ev);
	assert_string_equal(c->act.a[0].place.to, "n1");
	ev.place.not_here = false;
	cluster_event(c, 0, &ev);
	assert_string_equal(c->act.a[0].place.to, "n0");
	cluster_run(c, 10000); /* dead */
	ev.place.not_here = true;
	cluster_event(c, 0, &ev);
	assert_string_equal(c->act.a[0].place.to, "");
	cluster_free(c);
}

/* However many nodes there are, 256 are looked at: nearly always one of the best, and each time others. */
static void a_decision_looks_at_a_part_of_many(void **state)
{
	enum { NODES = 1000, TIMES = 200 };
	struct policy_limits limits = {.nodes = NODES, .processes = 16};
	struct policy_config config = {
	    .name = "n0", .cpus_milli = 1000, .speed = 10000, .mem_total = GIB, .mem_free = GIB, .incarnation = 1};
	static struct policy_actions ret;
	unsigned times, i, rank, best = 0, worst = 0;
	struct policy *p;

	policy_params_init(&config.params);
	for (times = 0; times < TIMES; times++) {
		struct policy_event ev = {.type = POLICY_EV_SAMPLE, .now_ns = 1000}, place = {.type = POLICY_EV_PLACE};

		config.seed = times + 1;
		assert_int_equal(policy_new(&limits, &config, 0, &p), 0);
		ev.sample = (struct policy_sample){.dt_ns = 1000, .runnable_milli = 900000, .mem_free = GIB};
		assert_int_equal(policy_step(p, &ev, &ret), 0);
		for (i = 0; i < NODES; i++) {
			ev = (struct policy_event){.type = POLICY_EV_ENTRY, .now_ns = 1000, .direct = true};
			ev.entry = (struct policy_node){.state = POLICY_UP,
							.incarnation = 1,
							.seq = 1,
							.cpus_milli = 1000,
							.speed = 10000,
							.export_milli = i * 617 % NODES * 100, /* in no order */
							.mem_total = GIB,
							.mem_free = GIB};
			snprintf(ev.entry.name, sizeof(ev.entry.name), "m%u", i * 617 % NODES);
			assert_int_equal(policy_step(p, &ev, &ret), 0);
		}
		ev = (struct policy_event){.type = POLICY_EV_TICK, .now_ns = 1000};
		assert_int_equal(policy_step(p, &ev, &ret), 0); /* they are counted */
		place.now_ns = 1000;
		assert_int_equal(policy_step(p, &place, &ret), 0);
		assert_int_equal(sscanf(ret.a[0].place.to, "m%u", &rank), 1);
		best += rank == 0;
		worst = rank > worst ? rank : worst;
		policy_free(p);
	}
	assert_in_range(best, TIMES / 8, TIMES / 2); /* 256 of 1000 are a quarter */
	assert_in_range(worst, 1, 20);
}

/* One of n0's tasks arrives on n1, and ends there at once. */
static void ends_on_n1(struct cluster *c, struct policy_id id)
{
	struct policy_event ev = {.type = POLICY_EV_TASK,
				  .task = {.pid = id.pid, .start_time = id.start_time, .host = "n1"}};

	cluster_event(c, 0, &ev);
	ev = (struct policy_event){.type = POLICY_EV_PROCESS_GONE, .id = id};
	cluster_event(c, 0, &ev);
}

static uint32_t expected_at_n1(const struct cluster *c)
{
	struct policy_node_view v;

	assert_true(policy_node_find(c->node[0].policy, "n1", &v));
	return v.expected_milli;
}

/* The last of a burst is often moved just before it ends. */
static void one_that_ends_right_after_its_move_counts_no_more(void **state)
{
	struct cluster *c = cluster_pair();
	struct policy_id id = cluster_id(c, cluster_proc(c, 0), 0);
	struct policy_event ev = {.type = POLICY_EV_MOVE_STARTED, .move = {.id = id, .to = "n1", .ok = true}};

	cluster_run(c, 5000);
	cluster_event(c, 0, &ev);
	ev.type = POLICY_EV_MOVE_DONE;
	cluster_event(c, 0, &ev);
	assert_in_range(expected_at_n1(c), 900, 1100);
	ends_on_n1(c, id);
	assert_int_equal(expected_at_n1(c), 0);
	cluster_free(c);
}

/* n1 gossips while it keeps a place for a process. That ends, before or just after it has come. */
static uint32_t expected_after_promise(bool comes)
{
	struct cluster *c = cluster_pair();
	struct policy_id id = cluster_id(c, cluster_proc(c, 0), 0);
	struct policy_event ev = {.type = POLICY_EV_MOVE_STARTED, .move = {.id = id, .to = "n1", .ok = comes}};
	uint32_t expected;

	cluster_run(c, 5000);
	cluster_event(c, 0, &ev);
	assert_true(offer(c, 1, MIB, true)->admit.accept);
	cluster_run(c, 1500);
	assert_true(expected_at_n1(c) >= 1000);
	ev.type = POLICY_EV_MOVE_DONE;
	cluster_event(c, 0, &ev);
	if (comes)
		ends_on_n1(c, id);
	expected = expected_at_n1(c);
	cluster_free(c);
	return expected;
}

static void a_promise_that_was_gossiped_ends_with_its_process(void **state)
{
	assert_int_equal(expected_after_promise(true), 0);
	assert_int_equal(expected_after_promise(false), 0);
}

/* Of two busy processes, one leaves so many ms before the next sample, and may end. Does a new one go to the idle n2?
 */
static bool leaves_the_other(unsigned before_ms, bool ends)
{
	struct cluster *c = cluster_new();
	struct policy_event ev = {.type = POLICY_EV_MOVE_STARTED, .move = {.to = "n1", .ok = true}};
	struct policy_id id;
	bool leaves;

	for (unsigned i = 0; i < 3; i++)
		(void)cluster_node(c, 1000, 10000);
	cluster_start(c);
	c->proc[cluster_proc(c, 0)].flags = 0;
	id = ev.move.id = cluster_id(c, cluster_proc(c, 0), 0);
	c->proc[1].flags = 0;
	cluster_run(c, 5000);
	cluster_event(c, 0, &ev);
	ev.type = POLICY_EV_MOVE_DONE;
	cluster_event(c, 0, &ev);
	if (ends)
		ends_on_n1(c, id);
	c->now += before_ms * 1000000ULL;
	ev = (struct policy_event){.type = POLICY_EV_SAMPLE, .sample = {.dt_ns = 1000000000, .mem_free = 4000 * MIB}};
	ev.sample.runnable_milli = ends ? 1000 : 2000 - before_ms; /* a sample has nothing of one that has ended */
	cluster_event(c, 0, &ev);
	ev = (struct policy_event){.type = POLICY_EV_PLACE, .place.token = 99};
	cluster_event(c, 0, &ev);
	leaves = strcmp(c->act.a[0].place.to, "n0") != 0;
	cluster_free(c);
	return leaves;
}

static void one_that_has_left_hides_no_other(void **state)
{
	assert_true(leaves_the_other(990, false));
	assert_true(leaves_the_other(10, true));
}

static void a_guest_that_no_sample_has_seen_frees_its_cpu(void **state)
{
	struct cluster *c = cluster_pair();
	struct policy_event ev = {.type = POLICY_EV_GUEST_DONE, .guest = {.mig = 1, .ok = true}};

	for (unsigned i = 0; i < 3; i++)
		c->proc[cluster_proc(c, 0)].flags = 0;
	cluster_run(c, 5000);
	assert_true(offer(c, 1, MIB, true)->admit.accept);
	cluster_event(c, 1, &ev);
	assert_int_equal(policy_self(c->node[1].policy)->export_milli, 1000);
	ev.guest.ok = false;
	cluster_event(c, 1, &ev);
	assert_int_equal(policy_self(c->node[1].policy)->export_milli, 0);
	assert_int_equal(c->act.n, 1); /* n0 hears of it at once */
	assert_int_equal(c->act.a[0].type, POLICY_DO_GOSSIP);
	cluster_free(c);
}

static void luck_decides_among_equals(void **state)
{
	unsigned chosen[9] = {0}, kinds = 0, seed, i;

	for (seed = 0; seed < 30; seed++) {
		struct cluster *c = cluster_new();
		struct policy_event ev = {.type = POLICY_EV_PLACE};

		for (i = 0; i < 9; i++)
			c->node[cluster_node(c, 1000, 10000)].config.seed += seed * 1000;
		cluster_start(c);
		cluster_run(c, 10000);
		ev.place.not_here = true;
		cluster_event(c, 0, &ev);
		chosen[c->act.a[0].place.to[1] - '0']++;
		cluster_free(c);
	}
	assert_int_equal(chosen[0], 0);
	for (i = 1; i < 9; i++)
		kinds += chosen[i] > 0;
	assert_in_range(kinds, 6, 8);
}

static void data_draw_a_process_where_that_pays(void **state)
{
	const struct policy_reads search = {.bytes = 64 << 20, .cpu_us = 100000, .rss = 4 << 20};
	struct cluster *c = cluster_pair();
	const struct policy *p = c->node[0].policy;
	struct policy_reads r = search;

	cluster_run(c, 3000);
	assert_true(policy_drawn(p, "n0", "n1", &search));
	assert_false(policy_drawn(p, "n0", "n7", &search));
	r.other_bytes = 60 << 20; /* a copy */
	assert_false(policy_drawn(p, "n0", "n1", &r));
	r = search;
	r.trips = 10000; /* small files */
	assert_false(policy_drawn(p, "n0", "n1", &r));
	r = search;
	r.rss = 100 << 20; /* it is bigger than its data */
	assert_false(policy_drawn(p, "n0", "n1", &r));
	for (unsigned i = 0; i < 10; i++)
		c->proc[cluster_proc(c, 1)].flags = 0;
	cluster_run(c, 5000);
	assert_false(policy_drawn(p, "n0", "n1", &search));
	cluster_free(c);
}

static void the_best_node_is_asked_for(void **state)
{
	struct cluster *c = cluster_new();
	char best[POLICY_NAME_MAX + 1];
	unsigned i;

	for (i = 0; i < 3; i++)
		(void)cluster_node(c, 1000, i == 2 ? 20000 : 10000);
	cluster_start(c);
	for (i = 0; i < 2; i++)
		c->proc[cluster_proc(c, 0)].flags = 0;
	cluster_run(c, 3000);
	assert_true(policy_best(c->node[0].policy, "n0", 1000, 0, best));
	assert_string_equal(best, "n2");
	assert_false(policy_best(c->node[0].policy, "n2", 1000, 0, best)); /* it is there already */
	assert_true(policy_best(c->node[0].policy, "n1", 1000, 0, best));
	assert_string_equal(best, "n2");
	assert_false(policy_best(c->node[1].policy, "n1", 1000, 1ULL << 50, best)); /* nobody has that much memory */
	/* one that begins alone is faster on n2, one of two anywhere else, and nobody where there is no room */
	assert_true(policy_better_elsewhere(c->node[0].policy, 1000, 1000, 0));
	assert_false(policy_better_elsewhere(c->node[2].policy, 1000, 1000, 0));
	assert_true(policy_better_elsewhere(c->node[2].policy, 3000, 1000, 0));
	assert_false(policy_better_elsewhere(c->node[0].policy, 1000, 1000, 1ULL << 50));
	cluster_free(c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_promise_counts_at_once),
	    cmocka_unit_test(home_has_the_last_word_on_memory),
	    cmocka_unit_test(refusals_name_their_reason),
	    cmocka_unit_test(another_kind_gets_nothing),
	    cmocka_unit_test(placements_spread),
	    cmocka_unit_test(a_node_that_has_just_joined_gets_programs),
	    cmocka_unit_test(a_node_that_has_just_started_takes_what_fits),
	    cmocka_unit_test(a_placement_goes_where_the_next_best_is_no_better),
	    cmocka_unit_test(a_silent_node_is_better_than_none_for_a_placement),
	    cmocka_unit_test(a_decision_looks_at_a_part_of_many),
	    cmocka_unit_test(one_that_ends_right_after_its_move_counts_no_more),
	    cmocka_unit_test(a_promise_that_was_gossiped_ends_with_its_process),
	    cmocka_unit_test(one_that_has_left_hides_no_other),
	    cmocka_unit_test(a_guest_that_no_sample_has_seen_frees_its_cpu),
	    cmocka_unit_test(luck_decides_among_equals),
	    cmocka_unit_test(data_draw_a_process_where_that_pays),
	    cmocka_unit_test(the_best_node_is_asked_for),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

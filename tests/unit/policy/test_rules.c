/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Each rule by itself: which process, which target, and that policy_why() tells what the decisions do. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>
#include "cluster.h"

static void processes_that_may_not_move_stay(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned confined = cluster_proc(c, 0), stranger = cluster_proc(c, 0), pinned = cluster_proc(c, 0);
	struct policy_event ev = {.type = POLICY_EV_ADMIN};

	c->proc[confined].confined = 7;
	c->proc[stranger].flags = 0;
	c->proc[pinned].flags |= POLICY_PROC_PINNED;
	cluster_run(c, 30000);
	assert_int_equal(cluster_moves(c), 0);
	assert_true(cluster_has_reason(c, confined, POLICY_WHY_CONFINED, ""));
	assert_true(cluster_has_reason(c, stranger, POLICY_WHY_NOT_FAMILY, ""));
	assert_true(cluster_has_reason(c, pinned, POLICY_WHY_PINNED, ""));
	assert_false(cluster_has_reason(c, pinned, POLICY_WHY_LOW_LOAD, ""));
	/* pinned by request instead of by flag, and released */
	c->proc[pinned].flags &= ~(uint32_t)POLICY_PROC_PINNED;
	ev.admin.op = POLICY_ADMIN_PIN;
	ev.admin.id = cluster_id(c, pinned, 0);
	cluster_event(c, 0, &ev);
	cluster_run(c, 10000);
	assert_int_equal(cluster_moves(c), 0);
	ev.admin.op = POLICY_ADMIN_UNPIN;
	cluster_event(c, 0, &ev);
	cluster_run(c, 5000);
	assert_int_equal(c->proc[pinned].node, 1);
	cluster_free(c);
}

static void idle_young_and_new_ones_stay(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned busy = cluster_proc(c, 0), second = cluster_proc(c, 0), idle = cluster_proc(c, 0);

	c->proc[idle].demand_milli = 20;
	c->proc[busy].flags = c->proc[second].flags = 0;
	cluster_run(c, 10000);
	assert_true(cluster_has_reason(c, idle, POLICY_WHY_IDLE, ""));
	assert_true(cluster_has_reason(c, idle, POLICY_WHY_YOUNG, ""));
	assert_int_equal(cluster_moves(c), 0);
	{
		unsigned fresh = cluster_proc(c, 0);

		c->proc[fresh].demand_milli =
		    300; /* one that wants all would have shown soon that it is there to stay */
		cluster_run(c, 2000);
		assert_true(cluster_has_reason(c, fresh, POLICY_WHY_RESIDENCE, ""));
		assert_true(cluster_has_reason(c, fresh, POLICY_WHY_YOUNG, ""));
		cluster_run(c, 10000);
		assert_int_equal(c->proc[fresh].node, 1);
	}
	cluster_free(c);
}

static void one_that_is_starting_goes_right_after(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned busy = cluster_proc(c, 0), starts = cluster_proc(c, 0);

	c->proc[busy].flags = 0;
	c->proc[starts].flags |= POLICY_PROC_STARTING;
	cluster_run(c, 20000);
	assert_true(cluster_has_reason(c, starts, POLICY_WHY_STARTING, ""));
	assert_false(cluster_has_reason(c, starts, POLICY_WHY_CALL_BOUND, ""));
	assert_int_equal(cluster_moves(c), 0);
	c->proc[starts].flags &= ~(unsigned)POLICY_PROC_STARTING;
	cluster_run(c, 2000);
	assert_int_equal(c->proc[starts].node, 1);
	cluster_free(c);
}

static void the_older_process_goes(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned young = cluster_proc(c, 0), old = cluster_proc(c, 0), big = cluster_proc(c, 0);

	c->proc[old].cpu_us = 30000000; /* expected to run for 30 s more */
	c->proc[big].cpu_us = 30000000;
	c->proc[big].rss = 2 * GIB; /* but 20 s to move */
	cluster_run(c, 6000);
	assert_int_equal(c->proc[old].node, 1);
	assert_int_equal(c->proc[young].node, 0);
	assert_int_equal(c->proc[big].node, 0);
	cluster_free(c);
}

static void a_move_that_costs_more_than_it_saves_is_not_made(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned a = cluster_proc(c, 0), b = cluster_proc(c, 0);

	c->proc[a].flags = 0;
	c->proc[b].rss = 1 * GIB; /* about 10 s: worth it once it has used about as much */
	cluster_run(c, 8000);
	assert_true(cluster_has_reason(c, b, POLICY_WHY_COST, "n1"));
	assert_int_equal(cluster_moves(c), 0);
	cluster_run(c, 40000);
	assert_int_equal(c->proc[b].node, 1);
	assert_in_range(c->proc[b].moves, 1, 1);
	cluster_free(c);
}

static void a_slow_link_makes_a_move_dear_for_a_while(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned a = cluster_proc(c, 0), b = cluster_proc(c, 0);

	c->proc[a].flags = c->proc[b].flags = 0;
	c->proc[b].rss = 1 * GIB;
	cluster_run(c, 3000);
	cluster_event(c, 0, &(struct policy_event){.type = POLICY_EV_SPEED, .speed = {"n1", 1}});
	c->proc[b].flags = POLICY_PROC_FAMILY;
	cluster_run(c, 890000);
	assert_true(cluster_has_reason(c, b, POLICY_WHY_COST, "n1"));
	assert_int_equal(cluster_moves(c), 0);
	cluster_run(c, 30000);
	assert_int_equal(c->proc[b].node, 1);
	cluster_free(c);
}

static void nodes_that_are_too_old_are_passed_over(void **state)
{
	for (uint32_t algorithm = 0; algorithm < 2; algorithm++) {
		struct policy_event ev = {.type = POLICY_EV_MISFIT};
		struct cluster *c = cluster_new();
		unsigned stays, goes, last = 7;

		for (unsigned i = 0; i <= last; i++)
			c->node[cluster_node(c, i % last ? 8000 : 1000, 10000)].config.params.algorithm = algorithm;
		cluster_start(c);
		stays = cluster_proc(c, 0);
		goes = cluster_proc(c, 0);
		c->proc[stays].flags = c->proc[goes].flags = 0;
		cluster_run(c, 3000);
		ev.misfit.id = cluster_id(c, goes, 0);
		for (unsigned i = 1; i < last; i++) {
			(void)snprintf(ev.misfit.name, sizeof(ev.misfit.name), "n%u", i);
			cluster_event(c, 0, &ev);
		}
		c->proc[goes].flags = POLICY_PROC_FAMILY;
		assert_true(cluster_has_reason(c, goes, POLICY_WHY_MISFIT, "n1"));
		cluster_run(c, 10000);
		assert_int_equal(c->proc[goes].node, last);
		cluster_free(c);
	}
}

static void why_and_decisions_agree(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned t, i, free_before[4], was[4], unexplained = 0, moved = 0;

	for (i = 0; i < 4; i++)
		(void)cluster_proc(c, 0);
	for (t = 0; t < 40; t++) {
		for (i = 0; i < 4; i++) {
			struct policy_id id = cluster_id(c, i, c->proc[i].node);
			struct policy_reason r[16];

			was[i] = c->proc[i].moves + c->proc[i].moving;
			free_before[i] = policy_why(c->node[c->proc[i].node].policy, &id, r, 16) == 0;
		}
		cluster_run(c, 1000);
		for (i = 0; i < 4; i++) {
			unsigned now = c->proc[i].moves + c->proc[i].moving;

			moved += now > was[i];
			/* nothing was against it, yet it stayed: at most until the next sample, which may change all */
			unexplained += free_before[i] && now == was[i];
		}
	}
	assert_int_equal(moved, 2);
	assert_in_range(unexplained, 0, 2);
	/* at rest each has a reason, and the reason is that the other node is no better or this one not loaded */
	for (i = 0; i < 4; i++)
		assert_true(cluster_has_reason(c, i, POLICY_WHY_NODE_LOADED, c->proc[i].node ? "n0" : "n1"));
	cluster_free(c);
}

static void why_names_the_better_one(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned young = cluster_proc(c, 0), old = cluster_proc(c, 0);
	struct policy_event ev = {.type = POLICY_EV_ADMIN};
	struct policy_id nobody = {.pid = 99};
	struct policy_reason r;

	c->proc[old].cpu_us = 30000000;
	ev.admin.op = POLICY_ADMIN_STAY;
	cluster_event(c, 0, &ev);
	cluster_run(c, 10000);
	assert_true(cluster_has_reason(c, young, POLICY_WHY_STAY, ""));
	assert_true(cluster_has_reason(c, young, POLICY_WHY_NOT_CHOSEN, "n1"));
	assert_true(cluster_has_reason(c, old, POLICY_WHY_STAY, ""));
	assert_false(cluster_has_reason(c, old, POLICY_WHY_NOT_CHOSEN, "n1"));
	assert_int_equal(policy_why(c->node[0].policy, &nobody, &r, 1), -ENOENT);
	cluster_free(c);
}

static void a_lone_process_is_told_that_its_node_is_not_loaded(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned a = cluster_proc(c, 0);

	cluster_run(c, 10000);
	assert_true(cluster_has_reason(c, a, POLICY_WHY_LOW_LOAD, ""));
	cluster_free(c);
}

/* Three threads and one: were the three to go, the other node would be the fuller one, and they would come back. */
static void a_move_never_turns_the_pair_round(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned wide = cluster_proc(c, 0), narrow = cluster_proc(c, 0);
	struct policy_event ev = {.type = POLICY_EV_ADMIN};

	c->proc[wide].demand_milli = 3000;
	ev.admin.op = POLICY_ADMIN_STAY;
	cluster_event(c, 0, &ev);
	cluster_run(c, 10000);
	assert_true(cluster_has_reason(c, wide, POLICY_WHY_REVERSED, "n1"));
	assert_false(cluster_has_reason(c, narrow, POLICY_WHY_REVERSED, "n1"));
	ev.admin.op = POLICY_ADMIN_NOSTAY;
	cluster_event(c, 0, &ev);
	cluster_run(c, 60000);
	assert_int_equal(c->proc[wide].moves, 0);
	assert_int_equal(c->proc[narrow].node, 1);
	cluster_free(c);
}

static uint32_t expected_at(struct cluster *c, const char *node)
{
	struct policy_node_view v;

	assert_true(policy_node_find(c->node[0].policy, node, &v));
	return v.expected_milli;
}

static void a_move_counts_until_the_target_has_spoken(void **state)
{
	struct cluster *c = cluster_pair();
	struct policy_event ev = {.type = POLICY_EV_MOVE_STARTED}, heard = {.type = POLICY_EV_ENTRY};
	unsigned a = cluster_proc(c, 0);

	c->proc[a].flags = 0; /* moved by hand */
	cluster_run(c, 3000);
	ev.move.id = cluster_id(c, a, 0);
	snprintf(ev.move.to, sizeof(ev.move.to), "n1");
	cluster_event(c, 0, &ev);
	assert_in_range(expected_at(c, "n1"), 900, 1000);
	assert_true(cluster_has_reason(c, a, POLICY_WHY_MOVING, ""));
	heard.entry = *policy_self(c->node[1].policy); /* not loaded */
	heard.entry.seq = 1000;
	cluster_event(c, 0, &heard);
	assert_in_range(expected_at(c, "n1"), 900, 1000); /* under way: news do not count */
	c->now += 1000000000;
	ev.type = POLICY_EV_MOVE_DONE;
	ev.move.ok = true;
	cluster_event(c, 0, &ev);
	c->now += 100000000;
	heard.entry.seq++;
	heard.entry.age_us = 500000; /* said before the end of the move */
	cluster_event(c, 0, &heard);
	assert_in_range(expected_at(c, "n1"), 900, 1000);
	heard.entry.seq++;
	heard.entry.age_us = 50000;
	cluster_event(c, 0, &heard);
	assert_int_equal(expected_at(c, "n1"), 0);
	cluster_free(c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(processes_that_may_not_move_stay),
	    cmocka_unit_test(idle_young_and_new_ones_stay),
	    cmocka_unit_test(one_that_is_starting_goes_right_after),
	    cmocka_unit_test(the_older_process_goes),
	    cmocka_unit_test(a_move_that_costs_more_than_it_saves_is_not_made),
	    cmocka_unit_test(a_slow_link_makes_a_move_dear_for_a_while),
	    cmocka_unit_test(why_and_decisions_agree),
	    cmocka_unit_test(why_names_the_better_one),
	    cmocka_unit_test(a_lone_process_is_told_that_its_node_is_not_loaded),
	    cmocka_unit_test(nodes_that_are_too_old_are_passed_over),
	    cmocka_unit_test(a_move_never_turns_the_pair_round),
	    cmocka_unit_test(a_move_counts_until_the_target_has_spoken),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

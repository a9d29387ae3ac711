/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How many recipes a node may have, and which is best: src/cli/make/nodes.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "cli/core/client.h"
#include "cli/make/make.h"

#define S NSEC_PER_SEC

static unsigned most;

static json_t *node(const char *name, bool self, double cpus, double load)
{
	return json_pack("{s:s, s:b, s:s, s:f, s:i, s:f, s:b}", "name", name, "self", self, "state", "up", "cpus", cpus,
			 "speed", 10000, "load", load, "blocked", 0);
}

/* Two nodes with these loads for each CPU, of which the first, with one CPU, is this one; the other has four. */
static void update(struct make_nodes *all, double here, double there, uint64_t now)
{
	_cleanup_json_ json_t *reply = json_pack("{s:[o,o]}", "nodes", node("n2", false, 4, there),
						 node("n1", true, 1, here));

	assert_non_null(reply);
	make_nodes_update(all, reply, now);
	assert_int_equal(all->n, 2);
	assert_string_equal(all->list[0].name, "n1");
}

static void test_alone(void **state)
{
	struct make_nodes all;

	assert_int_equal(make_nodes_init(&all, 2), 0);
	assert_int_equal(all.list[0].slots, 2);
	assert_int_equal(make_nodes_choose(&all, false, S, &most), 0);
	make_nodes_begin(&all, 0, S);
	make_nodes_begin(&all, 0, S);
	assert_int_equal(make_nodes_choose(&all, false, S, &most), -1);
	make_nodes_end(&all, 0, S);
	assert_int_equal(make_nodes_choose(&all, false, S, &most), 0);
	make_nodes_release(&all);
}

static void test_who_can_only_send_gets_nothing(void **state)
{
	_cleanup_json_ json_t *reply = json_pack("{s:[o,o]}", "nodes", node("n2", false, 4, 0), node("n1", true, 1, 0));
	json_t *other = json_array_get(json_object_get(reply, "nodes"), 0);
	struct make_nodes all;

	assert_int_equal(make_nodes_init(&all, 1), 0);
	for (int reachable = 0; reachable < 2; reachable++) {
		assert_int_equal(json_object_set_new(other, "reachable", json_boolean(reachable)), 0);
		make_nodes_update(&all, reply, S);
		assert_int_equal(all.list[1].usable, reachable);
	}
	make_nodes_release(&all);
}

static void test_slots(void **state)
{
	struct make_nodes all;

	assert_int_equal(make_nodes_init(&all, 1), 0);
	update(&all, 0, 0, S);
	assert_int_equal(all.list[1].slots, 4);
	/* It takes as long here as there, and the way takes time: so a command after the other stays here. */
	assert_int_equal(make_nodes_choose(&all, false, S, &most), 0);
	make_nodes_begin(&all, 0, S);
	assert_int_equal(make_nodes_choose(&all, false, S, &most), 1);
	make_nodes_end(&all, 0, S);
	assert_int_equal(make_nodes_choose(&all, true, S, &most), 0);
	/* others use three of its CPUs, and all of ours: one place is left everywhere */
	for (uint64_t t = 2; t < 6; t++)
		update(&all, 1.5, 0.75, t * S);
	assert_int_equal(all.list[0].slots, 1);
	assert_int_equal(all.list[1].slots, 1);
	for (uint64_t t = 6; t < 10; t++)
		update(&all, 1, 1.2, t * S);
	assert_int_equal(all.list[1].slots, 0);
	assert_int_equal(make_nodes_choose(&all, false, 10 * S, &most), 0);
	make_nodes_forget(&all);
	assert_int_equal(all.list[1].slots, 0);
	make_nodes_release(&all);
}

/* What is ours does not count as others', also when it has ended and the load has not noticed yet. */
static void test_own_load(void **state)
{
	struct make_nodes all;

	assert_int_equal(make_nodes_init(&all, 1), 0);
	update(&all, 0, 0, S);
	for (int i = 0; i < 4; i++)
		make_nodes_begin(&all, 1, S);
	update(&all, 0, 1, 3 * S);
	assert_int_equal(all.list[1].slots, 4);
	for (int i = 0; i < 4; i++)
		make_nodes_end(&all, 1, 3 * S);
	update(&all, 0, 1, 5 * S);
	assert_int_equal(all.list[1].slots, 4);
	update(&all, 0, 1, 7 * S);
	update(&all, 0, 1, 9 * S);
	assert_int_equal(all.list[1].slots, 0); /* by now it is another's */
	make_nodes_release(&all);
}

static void test_failed(void **state)
{
	struct make_nodes all;
	uint64_t now = 2 * S;

	assert_int_equal(make_nodes_init(&all, 1), 0);
	update(&all, 0, 0, S);
	assert_false(make_nodes_failed(&all, 0, now)); /* this one is always there */
	assert_true(make_nodes_failed(&all, 1, now));
	assert_false(make_nodes_failed(&all, 1, now)); /* told once */
	assert_int_equal(make_nodes_choose(&all, false, now, &most), 0);
	now = all.list[1].until_ns;
	assert_int_equal(now, 7 * S);
	make_nodes_begin(&all, 0, now);
	assert_int_equal(make_nodes_choose(&all, false, now, &most), 1);
	assert_true(make_nodes_failed(&all, 1, now));
	assert_int_equal(all.list[1].until_ns - now, 10 * S);
	for (int i = 0; i < 20; i++)
		(void)make_nodes_failed(&all, 1, now = all.list[1].until_ns);
	assert_int_equal(all.list[1].until_ns - now, 320 * S);
	make_nodes_release(&all);
}

static json_t *three(double load)
{
	return json_pack("{s:[o,o,o]}", "nodes", node("n1", true, 1, load), node("n2", false, 1, load),
			 node("n3", false, 1, load));
}

/* Others use all CPUs: a few recipes run nevertheless, where nodes say that they have least to do. */
static void test_busy(void **state)
{
	_cleanup_json_ json_t *full = three(2);
	struct make_nodes all;
	uint64_t now = 2 * S;
	int i, k;

	assert_non_null(full);
	assert_int_equal(make_nodes_init(&all, 1), 0);
	make_nodes_update(&all, full, now);
	assert_int_equal(make_nodes_choose(&all, false, now, &most), 0); /* always one at home */
	assert_int_equal(most, 0);
	make_nodes_begin(&all, 0, now);
	i = make_nodes_choose(&all, false, now, &most);
	assert_in_range(i, 1, 2);
	assert_int_equal(most, 2); /* one more than it has CPUs */
	make_nodes_busy(&all, i, 3, now);
	k = make_nodes_choose(&all, false, now, &most);
	assert_int_equal(k, 3 - i);
	assert_int_equal(most, 2);
	make_nodes_busy(&all, k, 5, now);
	assert_int_equal(make_nodes_choose(&all, false, now, &most), i); /* the less busy one, which has to take it */
	assert_int_equal(most, 0);
	make_nodes_begin(&all, i, now);
	assert_int_equal(make_nodes_choose(&all, false, now, &most), k);
	make_nodes_begin(&all, k, now);
	assert_int_equal(make_nodes_choose(&all, false, now, &most), -1); /* one for each CPU */
	assert_int_equal(make_nodes_choose(&all, true, now, &most), -1);
	make_nodes_release(&all);
}

/* One that was said to be free, and is not, is not asked again at once. */
static void test_refused(void **state)
{
	_cleanup_json_ json_t *idle = three(0);
	struct make_nodes all;
	uint64_t now = 2 * S;

	assert_non_null(idle);
	assert_int_equal(make_nodes_init(&all, 1), 0);
	make_nodes_update(&all, idle, now);
	make_nodes_busy(&all, 1, 4, now);
	make_nodes_begin(&all, 0, now);
	assert_int_equal(make_nodes_choose(&all, false, now, &most), 2);
	make_nodes_begin(&all, 2, now);
	assert_int_equal(make_nodes_choose(&all, false, now + MAKE_BUSY_NS, &most), 1);
	assert_int_equal(most, 2);
	make_nodes_release(&all);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_alone),   cmocka_unit_test(test_who_can_only_send_gets_nothing),
	    cmocka_unit_test(test_slots),   cmocka_unit_test(test_own_load),
	    cmocka_unit_test(test_failed),  cmocka_unit_test(test_busy),
	    cmocka_unit_test(test_refused),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

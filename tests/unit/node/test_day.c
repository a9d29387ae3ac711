/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The last day: a point for each quarter of an hour, also after a restart and when the clock is set. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "node/report/day.h"

#define BEGIN (1000000LL * DAY_POINT_S)

/* The value of a node's point, counted from the newest; -1: null. */
static double programs(const struct day *d, size_t node, size_t back)
{
	json_t *told = day_json(d), *nodes = json_object_get(told, "nodes");
	const json_t *v = json_array_get(json_object_get(json_array_get(nodes, node), "programs"),
					 DAY_POINTS - 1 - back);
	double value = json_is_number(v) ? json_number_value(v) : -1;

	json_decref(told);
	return value;
}

static void means_of_each_quarter(void **state)
{
	struct day *d = day_new(nullptr, BEGIN);

	(void)state;
	assert_false(day_at(d, BEGIN + 1));
	day_add(d, "n1", 4000, 1000, 250);
	day_add(d, "n1", 4000, 2000, 750);
	assert_true(programs(d, 0, 0) == 1.5 && programs(d, 0, 1) == -1);
	assert_true(day_at(d, BEGIN + 2 * DAY_POINT_S)); /* it slept for one */
	day_add(d, "n1", 4000, 8000, 0);
	assert_true(programs(d, 0, 0) == 8 && programs(d, 0, 1) == -1 && programs(d, 0, 2) == 1.5);
	assert_true(day_at(d, BEGIN + (DAY_POINTS + 1LL) * DAY_POINT_S));
	assert_true(programs(d, 0, DAY_POINTS - 1) == 8);
	assert_true(
	    day_at(d, BEGIN + (DAY_POINTS + 2LL) * DAY_POINT_S)); /* a node that nobody has heard of is forgotten */
	assert_true(programs(d, 0, 0) == -1);
	day_free(d);
}

static void goes_on_after_a_restart(void **state)
{
	struct day *d = day_new(nullptr, BEGIN), *later;
	json_t *told, *bad = json_pack("{s:i, s:[{s:s, s:f, s:[f], s:s}, n, i]}", "time", 7, "nodes", "name", "n1",
				       "cpus", 1.0, "programs", 1.0, "memory", "x", 3);

	(void)state;
	day_add(d, "n1", 4000, 3500, 500);
	told = day_json(d);
	day_free(d);
	later = day_new(told, BEGIN + DAY_POINT_S);
	assert_true(programs(later, 0, 1) == 3.5 && programs(later, 0, 0) == -1);
	day_free(later);
	later = day_new(told, BEGIN - BEGIN % DAY_POINT_S + 699);
	day_add(later, "n1", 4000, 0, 500); /* one second of 700 */
	assert_true(programs(later, 0, 0) == 3.495);
	day_free(later);
	later = day_new(told, BEGIN - DAY_POINT_S); /* the clock was set back */
	assert_true(programs(later, 0, 0) == -1);
	day_free(later);
	later = day_new(bad, BEGIN);
	assert_true(programs(later, 0, 0) == -1);
	day_free(later);
	json_decref(told);
	json_decref(bad);
}

static void begins_in_1970(void **state)
{
	struct day *d = day_new(nullptr, BEGIN);

	(void)state;
	day_add(d, "n1", 4000, 3500, 500);
	assert_true(day_at(d, 5));
	day_add(d, "n1", 4000, 2000, 500);
	for (unsigned i = 0; i < DAY_POINTS; i++)
		assert_true(programs(d, 0, i) == (i ? -1 : 2));
	day_free(d);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(means_of_each_quarter),
	    cmocka_unit_test(goes_on_after_a_restart),
	    cmocka_unit_test(begins_in_1970),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

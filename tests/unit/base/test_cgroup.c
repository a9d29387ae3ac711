/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The groups of a process, from texts as the kernel writes them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/cgroup.h"
#include "base/cleanup.h"

#define ROOT "/no/such/root"

static void a_controller_has_its_own_hierarchy_or_the_unified_one(void **state)
{
	static const char text[] = "5:cpuset:/set\n4:cpuacct,cpu:/a:b\n3:name=systemd:/x:memory:/y\n0::/a..b/c\n";
	static const struct {
		const char *controller, *dir;
		bool v1;
	} rows[] = {
	    {"cpu", ROOT "/cpu/a:b", true},
	    {"cpuset", ROOT "/cpuset/set", true},
	    {"memory", ROOT "/a..b/c", false},
	    {nullptr, ROOT "/a..b/c", false},
	};
	struct cgroup g;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		assert_true(cgroup_find(&g, text, rows[i].controller, ROOT));
		assert_string_equal(g.dir, rows[i].dir);
		assert_int_equal(g.v1, rows[i].v1);
	}
}

static void the_way_up_ends_at_the_mount(void **state)
{
	struct cgroup g;

	assert_true(cgroup_find(&g, "0::/a/b", nullptr, ROOT));
	assert_true(cgroup_up(&g));
	assert_string_equal(g.dir, ROOT "/a");
	assert_true(cgroup_up(&g));
	assert_string_equal(g.dir, ROOT);
	assert_false(cgroup_up(&g));
	assert_true(cgroup_find(&g, "0::/\n", nullptr, ROOT));
	assert_string_equal(g.dir, ROOT);
}

static void a_group_out_of_sight_is_not_found(void **state)
{
	static const char *const texts[] = {nullptr, "",         "\n",         "0:\n:/a",
					    "0::\n", "0::/..\n", "0::/../a\n", "1:cpu:/../a\n0::/b\n"};
	struct cgroup g;
	char small[4];

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
		assert_false(cgroup_find(&g, texts[i], "cpu", ROOT));
	assert_false(cgroup_path("0::/abc\n", nullptr, small, sizeof(small)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_controller_has_its_own_hierarchy_or_the_unified_one),
	    cmocka_unit_test(the_way_up_ends_at_the_mount),
	    cmocka_unit_test(a_group_out_of_sight_is_not_found),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

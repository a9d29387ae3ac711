/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A process that leaves its processor may afterwards run wherever it could. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <sched.h>

#include "base/cpu_numbers.h"

/* False: it has stayed, a hundred times. The scheduler may bring it back at once. */
static bool leaves(const cpu_set_t *allowed)
{
	assert_int_equal(sched_setaffinity(0, sizeof(*allowed), allowed), 0);
	for (int i = 0; i < 100; i++) {
		int here = sched_getcpu();
		cpu_set_t after;

		cpu_numbers_leave();
		assert_int_equal(sched_getaffinity(0, sizeof(after), &after), 0);
		assert_true(CPU_EQUAL(allowed, &after));
		if (sched_getcpu() != here)
			return true;
	}
	return false;
}

static void leaving_keeps_the_affinity(void **state)
{
	cpu_set_t set;

	assert_int_equal(sched_getaffinity(0, sizeof(set), &set), 0);
	for (int cpu = 0; CPU_COUNT(&set); cpu++) {
		assert_int_equal(leaves(&set), CPU_COUNT(&set) > 1);
		CPU_CLR(cpu, &set);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(leaving_keeps_the_affinity)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

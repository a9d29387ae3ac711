/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The speed of a node: units, rounding, bounds, and that a measurement is quick and repeatable. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <time.h>
#include <cmocka.h>
#include "base/clock.h"
#include "node/core/speed.h"

static void units_and_bounds(void **state)
{
	uint32_t one = speed_of(1000000, 4000000);

	assert_int_equal(one % 250, 0);
	assert_in_range(speed_of(1000000, 2000000), 2 * one - 250, 2 * one + 250); /* half the time, twice the speed */
	assert_in_range(speed_of(1000000, 0), 1, 1000000);
	assert_int_equal(speed_of(0, 1), 250);
	assert_int_equal(speed_of(UINT64_MAX, 1), 1000000);
}

static void a_measurement_is_quick(void **state)
{
	struct timespec a = {0}, b = {0};
	uint32_t speed;

	(void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &a);
	speed = speed_measure(SPEED_RUNS_FIRST);
	(void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &b);
	assert_in_range(speed, 250, 1000000);
	/* a tenth of a second for an ordinary build; sanitizers take several times as long */
	assert_true((b.tv_sec - a.tv_sec) * 1000 + (b.tv_nsec - a.tv_nsec) / 1000000 < 1000);
}

static unsigned measurements(uint64_t from_s, uint64_t to_s, uint64_t step_ms)
{
	unsigned n = 0;

	for (uint64_t ms = from_s * 1000; ms < to_s * 1000; ms += step_ms)
		n += speed_is_due(ms * NSEC_PER_MSEC, (ms + step_ms) * NSEC_PER_MSEC);
	return n;
}

static void measurements_get_rare_but_go_on(void **state)
{
	assert_int_equal(measurements(0, 60, 1000), 6);
	assert_int_equal(measurements(0, 60, 1003), 6);
	assert_int_equal(measurements(100 * 86400, 101 * 86400, 1000), 24);
}

static void the_model_is_one_line(void **state)
{
	char text[96];

	memset(text, 'x', sizeof(text));
	speed_cpu_model(text, sizeof(text));
	assert_true(memchr(text, 0, sizeof(text)) != nullptr);
	assert_null(strchr(text, '\n'));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(units_and_bounds),
	    cmocka_unit_test(a_measurement_is_quick),
	    cmocka_unit_test(measurements_get_rare_but_go_on),
	    cmocka_unit_test(the_model_is_one_line),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

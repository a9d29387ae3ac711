/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Who goes through its memory step by step is foreseen from the third wait on, and who does not is not. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "../../../src/image/forecast.h"

#define BLOCK FORECAST_BLOCK
#define BEGIN (1000 * BLOCK)

static uint64_t next(struct forecast *f)
{
	uint64_t at = 0;

	return forecast_next(f, &at) ? at : 0;
}

/* In steps of so many blocks; pages of one block count as one wait. */
static void goes(int64_t step)
{
	struct forecast f = {0};

	for (int64_t i = 0; i < 3; i++) {
		assert_int_equal(next(&f), 0);
		forecast_note(&f, BEGIN + (uint64_t)(i * step) * BLOCK + 4096);
		forecast_note(&f, BEGIN + (uint64_t)(i * step) * BLOCK + 8192);
	}
	assert_int_equal(next(&f), BEGIN + (uint64_t)(3 * step) * BLOCK);
	assert_int_equal(next(&f), BEGIN + (uint64_t)(4 * step) * BLOCK);
	/* It was quicker than its memory: on from there. */
	forecast_note(&f, BEGIN + (uint64_t)(9 * step) * BLOCK);
	assert_int_equal(next(&f), BEGIN + (uint64_t)(10 * step) * BLOCK);
	forecast_note(&f, BEGIN + 500 * BLOCK + 1);
	assert_int_equal(next(&f), 0);
}

static void test_steps(void **state)
{
	(void)state;
	goes(1);
	goes(-1);
	goes(7);
	goes(-20);
}

/* As c[i] = a[i] + b[i] does. */
static void test_arrays(void **state)
{
	struct forecast f = {0};

	for (uint64_t i = 0; i < 100; i++) {
		for (uint64_t array = 1; array <= 4; array++) {
			uint64_t at = (array * array * 1000 + i) * BLOCK;

			forecast_note(&f, at);
			assert_int_equal(next(&f), i < 2 ? 0 : at + BLOCK);
		}
	}
}

/* As an interpreter goes through the objects of a list. */
static void test_gaps(void **state)
{
	static const uint64_t blocks[] = {1000, 1002, 1003, 1008, 1009, 1020};
	struct forecast f = {0};

	for (size_t i = 0; i < sizeof(blocks) / sizeof(*blocks); i++) {
		forecast_note(&f, blocks[i] * BLOCK);
		assert_int_equal(next(&f), i < 2 ? 0 : (blocks[i] + 1) * BLOCK);
	}
}

static void test_random(void **state)
{
	struct forecast f = {0};
	uint64_t x = 88172645463325252ULL, foreseen = 0;

	(void)state;
	for (int i = 0; i < 1000; i++) {
		x ^= x << 13;
		x ^= x >> 7;
		x ^= x << 17;
		forecast_note(&f, x % (100000 * BLOCK));
		foreseen += next(&f) != 0;
	}
	assert_int_equal(foreseen, 0);
}

/* Below the first address there is nothing. */
static void test_end(void **state)
{
	struct forecast f = {0};

	(void)state;
	for (uint64_t i = 5; i > 2; i--)
		forecast_note(&f, i * BLOCK);
	assert_int_equal(next(&f), 2 * BLOCK);
	assert_int_equal(next(&f), BLOCK);
	assert_int_equal(next(&f), 0);
	assert_int_equal(next(&f), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_steps),  cmocka_unit_test(test_arrays), cmocka_unit_test(test_gaps),
	    cmocka_unit_test(test_random), cmocka_unit_test(test_end),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The list of what a guest still has to get: against a table of pages, by chance. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>
#include <cmocka.h>

#include "../../../src/image/missing.h"

#define PAGES 300
#define PAGE 4096ULL
#define ROUNDS 20000

static uint64_t want[PAGES]; /* where page i of the guest lies at home; 0: it is not awaited */

static uint64_t luck(uint64_t below)
{
	static uint64_t x = 88172645463325252ULL;

	x ^= x << 13;
	x ^= x >> 7;
	x ^= x << 17;
	return x % below;
}

static void check(const struct missing *m)
{
	for (uint64_t i = 0; i < PAGES; i++) {
		uint64_t home = 0;
		bool is = missing_at(m, i * PAGE, &home);

		assert_int_equal(is, want[i] != 0);
		assert_int_equal(is ? home : 0, want[i]);
	}
	for (size_t i = 0; i < m->n; i++) {
		assert_true(m->v[i].start < m->v[i].end);
		assert_true(i == 0 || m->v[i - 1].end <= m->v[i].start);
	}
}

static void test_by_chance(void **state)
{
	struct missing m = {0};

	(void)state;
	for (uint64_t i = 0; i < PAGES; i++)
		want[i] = 0;
	for (int round = 0; round < ROUNDS; round++) {
		uint64_t at = luck(PAGES), n = 1 + luck(PAGES - at > 40 ? 40 : PAGES - at), to = luck(PAGES - n + 1);
		uint64_t moved[PAGES];

		switch (luck(4)) {
		case 0:
			assert_int_equal(missing_add(&m, at * PAGE, (at + n) * PAGE, (1000 + at) * PAGE), 0);
			for (uint64_t i = at; i < at + n; i++)
				want[i] = (1000 + i) * PAGE;
			break;
		case 1:
			assert_int_equal(missing_move(&m, at * PAGE, to * PAGE, n * PAGE), 0);
			for (uint64_t i = 0; i < n; i++) {
				moved[i] = want[at + i];
				want[at + i] = 0;
			}
			for (uint64_t i = 0; i < n; i++)
				want[to + i] = moved[i];
			break;
		default:
			assert_int_equal(missing_cut(&m, at * PAGE, (at + n) * PAGE), 0);
			for (uint64_t i = at; i < at + n; i++)
				want[i] = 0;
			break;
		}
		check(&m);
	}
	missing_release(&m);
}

/* A guest may have moved what home knows by another address, and dropped some of it. */
static void test_of_home(void **state)
{
	struct missing_part part;
	struct missing m = {0};

	(void)state;
	assert_int_equal(missing_add(&m, 10 * PAGE, 20 * PAGE, 10 * PAGE), 0);
	assert_int_equal(missing_move(&m, 14 * PAGE, 54 * PAGE, 3 * PAGE), 0);
	assert_false(missing_of_home(&m, 0, 10 * PAGE, &part));
	assert_true(missing_of_home(&m, 12 * PAGE, 16 * PAGE, &part));
	assert_int_equal(part.start, 12 * PAGE);
	assert_int_equal(part.end, 14 * PAGE);
	assert_int_equal(missing_cut(&m, part.start, part.end), 0);
	assert_true(missing_of_home(&m, 12 * PAGE, 16 * PAGE, &part));
	assert_int_equal(part.start, 54 * PAGE);
	assert_int_equal(part.end, 56 * PAGE);
	assert_int_equal(part.home, 14 * PAGE);
	assert_int_equal(missing_cut(&m, part.start, part.end), 0);
	assert_false(missing_of_home(&m, 12 * PAGE, 16 * PAGE, &part));
	assert_int_equal(missing_from(&m, 30 * PAGE)->start, 56 * PAGE);
	assert_null(missing_from(&m, 57 * PAGE));
	missing_release(&m);
}

/* CPU time for n parts that come in descending order, and go in ascending. */
static double time_for(uint64_t n)
{
	struct missing m = {0};
	clock_t begun = clock();

	for (uint64_t i = n; i-- > 0;)
		assert_int_equal(missing_add(&m, 2 * i * PAGE, (2 * i + 1) * PAGE, 0), 0);
	assert_int_equal(m.n, n);
	for (uint64_t i = 0; i < n; i++)
		assert_int_equal(missing_cut(&m, 2 * i * PAGE, (2 * i + 1) * PAGE), 0);
	assert_int_equal(m.n, 0);
	missing_release(&m);
	return (double)(clock() - begun) / CLOCKS_PER_SEC;
}

/* 256 times as long, if it grew with the square. */
static void test_many_in_order(void **state)
{
	double few = time_for(16384);

	assert_true(time_for(262144) < 64 * few + 0.05);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_by_chance), cmocka_unit_test(test_of_home),
					   cmocka_unit_test(test_many_in_order)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What programs took before: the same words of the same user, else the same first two; the last times count most. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "node/process/estimates.h"

#define OF(uid, line) program_of(uid, line, sizeof(line) - 1)

static void words_and_user_make_a_program(void **state)
{
	struct habits h = {0};
	struct program a = OF(1000, "python3\0a.py\0x\0"), b = OF(1000, "python3\0a.py\0y\0"),
		       c = OF(1000, "python3\0b.py\0x\0"), d = OF(1001, "python3\0a.py\0x\0"),
		       none = program_of(1000, "", 0);

	assert_int_equal(estimates_expect(&h, &a), 0);
	estimates_note(&h, &a, 500000, NULL);
	estimates_note(&h, &none, 900000, NULL);
	assert_int_equal(estimates_expect(&h, &a), 500000);
	assert_int_equal(estimates_expect(&h, &b), 500000); /* the same script */
	assert_int_equal(estimates_expect(&h, &c), 0);
	assert_int_equal(estimates_expect(&h, &d), 0);
	assert_int_equal(estimates_expect(&h, &none), 0);
	estimates_note(&h, &b, 100000, NULL);
	assert_int_equal(estimates_expect(&h, &a), 500000); /* its own words say more than the first two */
}

static void the_last_times_count_most(void **state)
{
	struct habits h = {0};
	struct program a = OF(0, "cc1\0-quiet\0");

	estimates_note(&h, &a, 0, NULL); /* nothing measurable is known, too */
	assert_true(estimates_expect(&h, &a) > 0);
	for (int i = 0; i < 4; i++)
		estimates_note(&h, &a, 1600000, NULL);
	assert_in_range(estimates_expect(&h, &a), 1400000, 1600000);
}

static void trips_are_known_of_who_was_away(void **state)
{
	struct habits h = {0};
	struct program a = OF(0, "python3\0-c\0a\0"), b = OF(0, "python3\0-c\0b\0");
	uint64_t trips = 3000, none = 0, known;

	estimates_note(&h, &a, 500000, NULL);
	assert_false(estimates_trips(&h, &a, 0, &known));
	estimates_note(&h, &a, 500000, &trips);
	estimates_note(&h, &a, 500000, NULL);
	assert_true(estimates_trips(&h, &a, 0, &known));
	assert_int_equal(known, 3000);
	assert_false(estimates_trips(&h, &b, 0, &known)); /* another script, another cost */
	estimates_note(&h, &a, 500000, &none);
	assert_true(estimates_trips(&h, &a, 0, &known));
	assert_int_equal(known, 1500);
}

static void a_short_run_says_little_of_a_long_one(void **state)
{
	struct habits h = {0};
	struct program a = OF(0, "python3\0a.py\0");
	uint64_t imports = 50000, work = 10, known;

	estimates_note(&h, &a, 500000, &imports);
	assert_true(estimates_trips(&h, &a, 4000000, &known));
	assert_false(estimates_trips(&h, &a, 4000001, &known));
	estimates_note(&h, &a, 499500000, &work);
	assert_true(estimates_trips(&h, &a, 100000000, &known));
	assert_int_equal(known, 60);
}

static void a_start_shrinks_until_it_shows_again(void **state)
{
	struct habits h = {0};
	struct program a = OF(0, "python3\0a.py\0x\0"), b = OF(0, "python3\0a.py\0y\0");
	struct program c = OF(0, "python3\0-c\0x\0"), d = OF(0, "python3\0-c\0y\0");

	estimates_note(&h, &a, 9000000, NULL);
	assert_int_equal(estimates_start(&h, &a), 0);
	estimates_note_start(&h, &a, 2400000);
	assert_int_equal(estimates_start(&h, &a), 2400000);
	assert_int_equal(estimates_start(&h, &b), 2400000);
	estimates_note(&h, &c, 9000000, NULL);
	estimates_note_start(&h, &c, 800000);
	assert_int_equal(estimates_start(&h, &c), 800000);
	assert_int_equal(estimates_start(&h, &d), 0);
	for (int i = 0; i < 12; i++)
		estimates_note_start(&h, &a, 0);
	assert_in_range(estimates_start(&h, &a), 400000, 500000);
	estimates_note_start(&h, &a, 600000);
	assert_int_equal(estimates_start(&h, &a), 600000);
	estimates_note_start(&h, &a, 60000);
	estimates_note_start(&h, &a, 0);
	assert_int_equal(estimates_start(&h, &a), 60000);
}

static void loading_is_known_of_the_same_script(void **state)
{
	struct habits h = {0};
	struct program a = OF(0, "python3\0a.py\0x\0"), b = OF(0, "python3\0a.py\0y\0"), c = OF(0, "python3\0b.py\0");

	estimates_note(&h, &a, 2000000, NULL);
	estimates_note(&h, &c, 2000000, NULL);
	estimates_note_loads(&h, &a);
	assert_true(estimates_loads(&h, &a) && estimates_loads(&h, &b));
	assert_false(estimates_loads(&h, &c));
}

static void many_programs_need_no_more_room(void **state)
{
	struct habits h = {0};
	struct program p;

	for (unsigned i = 0; i < 10 * HABITS_MAX; i++) {
		p = program_of(i, "sh\0", 3);
		estimates_note(&h, &p, i + 1, NULL);
	}
	assert_int_equal(estimates_expect(&h, &p), 10 * HABITS_MAX);
}

static void siblings_wait_longer_and_longer_until_one_gains(void **state)
{
	static struct habits h;
	const uint64_t s = 1000000000;

	estimates_note_sibling(&h, 7, "grep", true, s);
	estimates_note_sibling(&h, 7, "grep", true, 2 * s); /* it left with the first */
	assert_true(estimates_siblings_lose(&h, 7, "grep", 8 * s));
	assert_false(estimates_siblings_lose(&h, 7, "grep", 9 * s));
	assert_false(estimates_siblings_lose(&h, 7, "cc1", 2 * s));
	assert_false(estimates_siblings_lose(&h, 8, "grep", 2 * s));
	estimates_note_sibling(&h, 7, "grep", true, 10 * s);
	assert_true(estimates_siblings_lose(&h, 7, "grep", 25 * s));
	estimates_note_sibling(&h, 7, "grep", false, 11 * s);
	assert_false(estimates_siblings_lose(&h, 7, "grep", 11 * s));
}

static void siblings_tell_how_long_they_take(void **state)
{
	static struct habits h;

	estimates_note_sibling_end(&h, 7, "bzip2", 40000);
	estimates_note_sibling(&h, 7, "bzip2", false, 1);
	estimates_note_sibling_end(&h, 7, "bzip2", 80000);
	assert_in_range(estimates_siblings_took(&h, 7, "bzip2"), 50000, 50010);
	assert_int_equal(estimates_siblings_took(&h, 8, "bzip2"), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(words_and_user_make_a_program),
	    cmocka_unit_test(the_last_times_count_most),
	    cmocka_unit_test(trips_are_known_of_who_was_away),
	    cmocka_unit_test(a_short_run_says_little_of_a_long_one),
	    cmocka_unit_test(a_start_shrinks_until_it_shows_again),
	    cmocka_unit_test(loading_is_known_of_the_same_script),
	    cmocka_unit_test(siblings_wait_longer_and_longer_until_one_gains),
	    cmocka_unit_test(siblings_tell_how_long_they_take),
	    cmocka_unit_test(many_programs_need_no_more_room),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

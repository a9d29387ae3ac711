/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a helper takes for the speed of its link. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "base/clock.h"
#include "link/speed.h"

#define ANSWER (128U << 10)

static uint64_t now_ns = 1;

/* How often there was news. */
static unsigned answer(struct speed *s, unsigned times, uint64_t bytes, uint64_t mib_per_s)
{
	unsigned news = 0;

	for (unsigned i = 0; i < times; i++)
		news += speed_note(s, bytes, now_ns += bytes * NSEC_PER_SEC / (mib_per_s << 20));
	return news;
}

static void a_steady_link_is_news_once(void **state)
{
	struct speed s = {0};

	assert_int_equal(answer(&s, 20, ANSWER, 11), 0);
	assert_int_equal(answer(&s, 1000, ANSWER, 11), 1);
	assert_in_range(s.told_mib, 11, 12);
}

static void the_best_stretch_counts(void **state)
{
	struct speed s = {0};

	assert_int_equal(answer(&s, 41, ANSWER, 2), 1);
	assert_int_equal(answer(&s, 8, ANSWER, 500), 1);
	assert_int_equal(answer(&s, 100, ANSWER, 2), 0);
	assert_in_range(s.told_mib, 500, 501);
}

static void scattered_pages_tell_nothing(void **state)
{
	struct speed s = {0};

	for (int i = 0; i < 1000; i++)
		assert_int_equal(answer(&s, 3, ANSWER, 500) + answer(&s, 1, 4096, 1), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_steady_link_is_news_once),
					   cmocka_unit_test(the_best_stretch_counts),
					   cmocka_unit_test(scattered_pages_tell_nothing)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

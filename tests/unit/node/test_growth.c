/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Growth of the host's own processes: what goes on is expected to go on, and the start of a program is not. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/clock.h"
#include "node/host/growth.h"

#define MIB (INT64_C(1) << 20)
#define STEP_MS 100
#define SPAN_MS 34000 /* in which a guest of 4 GiB leaves */

struct host {
	struct growth growth;
	uint64_t left, now_ns;
};

/* In each of so many steps its processes take so many bytes. Returns what is expected then. */
static uint64_t take(struct host *h, int steps, int64_t bytes)
{
	while (steps--) {
		h->left -= (uint64_t)bytes;
		h->now_ns += STEP_MS * NSEC_PER_MSEC;
		growth_note(&h->growth, h->left, h->now_ns, SPAN_MS);
	}
	return growth_expected(&h->growth, SPAN_MS);
}

static struct host quiet_host(void)
{
	struct host h = {.left = 64000 * MIB};

	assert_int_equal(take(&h, 10, 0), 0);
	return h;
}

static void programs_that_start_count_for_little(void **state)
{
	struct host h = quiet_host();

	for (int i = 0; i < 1000; i++) {
		assert_in_range(take(&h, 1, 30 * MIB), 1, 120 * MIB);
		assert_int_equal(take(&h, 3, 0), 0);
		assert_int_equal(take(&h, 1, -30 * MIB), 0);
	}
}

static void steady_growth_counts_in_full(void **state)
{
	const int steps = SPAN_MS / STEP_MS;

	for (int64_t bytes = MIB; bytes <= 64 * MIB; bytes *= 4) {
		struct host h = quiet_host();

		assert_in_range(take(&h, steps * 3 / 10, bytes), steps * bytes * 99 / 100, steps * bytes);
		assert_in_range(take(&h, steps, bytes), steps * bytes * 99 / 100, steps * bytes);
	}
}

static void growth_that_has_ended_is_forgotten(void **state)
{
	struct host h = quiet_host();

	(void)take(&h, 30, 100 * MIB);
	assert_int_equal(take(&h, 6 * SPAN_MS / STEP_MS, 0), 0);
	assert_in_range(take(&h, 1, 30 * MIB), 1, 160 * MIB);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(programs_that_start_count_for_little),
	    cmocka_unit_test(steady_growth_counts_in_full),
	    cmocka_unit_test(growth_that_has_ended_is_forgotten),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

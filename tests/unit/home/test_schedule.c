/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checkpoints take no more than their share, whatever the process does. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/clock.h"
#include "home/checkpoint/schedule.h"

#define BORN (1000 * NSEC_PER_SEC)
#define DAY (86400 * NSEC_PER_SEC)

static void young_processes_get_none(void **state)
{
	const struct schedule c = {.percent = 2, .born_ns = BORN};

	assert_int_equal(schedule_next_ns(&c, schedule_cost_ns(&c, 1 << 20, 0)), BORN + 30 * NSEC_PER_SEC);
	assert_in_range(schedule_next_ns(&c, schedule_cost_ns(&c, 100 << 20, 0)) - BORN, 45 * NSEC_PER_SEC,
			55 * NSEC_PER_SEC);
}

/* Time in checkpoints during a day, if each holds for so long. */
static uint64_t spent(unsigned percent, uint64_t cost_ns, uint64_t held_ns)
{
	struct schedule c = {.percent = percent, .born_ns = BORN, .cost_ns = cost_ns};
	uint64_t now = BORN, sum = 0;

	for (;;) {
		uint64_t next = schedule_next_ns(&c, cost_ns);

		now = (next > now ? next : now) + cost_ns;
		if (now > BORN + DAY)
			return sum;
		sum += cost_ns;
		schedule_note_taken(&c, now, cost_ns, 0);
		now += held_ns;
		schedule_note_ended(&c, now, held_ns);
	}
}

static void the_share_is_kept(void **state)
{
	for (unsigned percent = 1; percent <= 50; percent *= 2)
		for (uint64_t cost_ns = 5 * NSEC_PER_MSEC; cost_ns < 100 * NSEC_PER_SEC; cost_ns *= 10)
			assert_in_range(spent(percent, cost_ns, cost_ns), DAY / 100 * percent / 3, DAY / 100 * percent);
}

static void vain_ones_become_rare(void **state)
{
	assert_true(spent(2, NSEC_PER_SEC, 0) * 10 < spent(2, NSEC_PER_SEC, NSEC_PER_SEC));
}

static void one_that_holds_is_renewed_late(void **state)
{
	struct schedule c = {.percent = 2, .born_ns = BORN, .cost_ns = NSEC_PER_MSEC};

	assert_int_equal(schedule_renewal_ns(&c, BORN), BORN + 300 * NSEC_PER_SEC);
	c.cost_ns = 9 * NSEC_PER_SEC;
	assert_int_equal(schedule_renewal_ns(&c, BORN), BORN + 900 * NSEC_PER_SEC);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(young_processes_get_none),
					   cmocka_unit_test(the_share_is_kept), cmocka_unit_test(vain_ones_become_rare),
					   cmocka_unit_test(one_that_holds_is_renewed_late)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

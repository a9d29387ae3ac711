/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When a link compresses, with a model of a processor and a network. */
#include "pair.h"

#include <sys/param.h>

#include "../../../src/link/worth.h"

#define PART 65536
#define PARTS 4000
#define QUEUE_MOST (1 << 20)
#define MB 1e6
#define GIGABIT (118 * MB)

struct outcome {
	double speed; /* in multiples of the network's */
	double tried; /* share of the parts */
};

static struct worth on_network(double rate)
{
	struct worth w = {0};

	for (int i = 0; i < WORTH_RATES; i++)
		worth_sample(&w, (uint64_t)rate, 0);
	return w;
}

/* Rates are bytes per second. */
static struct outcome send_all(struct worth *w, double network, double processor, double ratio)
{
	double now = 0, free_at = 0, tried = 0;

	for (int i = 0; i < PARTS; i++) {
		double bytes = PART;

		now = MAX(now, free_at - QUEUE_MOST / network);
		if (worth_compressing(w, PART, (size_t)(MAX(free_at - now, 0) * network))) {
			bytes /= ratio;
			now += PART / processor;
			worth_learn(w, PART, (size_t)bytes, (uint64_t)(PART / processor * NSEC_PER_SEC));
			tried++;
		}
		free_at = MAX(free_at, now) + bytes / network;
	}
	return (struct outcome){(double)PARTS * PART / free_at / network, tried / PARTS};
}

static struct outcome outcome_of(double network, double processor, double ratio)
{
	struct worth w = on_network(network);

	return send_all(&w, network, processor, ratio);
}

static void slow_network_gains_all(void **state)
{
	assert_true(outcome_of(12 * MB, 250 * MB, 2).speed > 1.99);
	assert_true(outcome_of(GIGABIT, 1000 * MB, 7).speed > 6.9);
}

static void slow_processor_still_gains(void **state)
{
	for (int mb = 10; mb <= 200; mb += 10)
		assert_true(outcome_of(GIGABIT, mb * MB, 2).speed > 1);
	assert_true(outcome_of(GIGABIT, 80 * MB, 2).speed > 1.25);
}

static void fast_network_is_left_alone(void **state)
{
	assert_true(outcome_of(300 * MB, 1000 * MB, 7).tried == 0);
}

static void what_does_not_shrink_is_seldom_tried(void **state)
{
	struct worth w = on_network(GIGABIT);

	assert_true(send_all(&w, GIGABIT, 700 * MB, 1.07).tried < 0.02);
	assert_true(send_all(&w, GIGABIT, 700 * MB, 2).tried > 0.97);
}

static void long_waits_are_forgotten(void **state)
{
	struct worth w = on_network(GIGABIT);

	for (int i = 0; i < 3; i++)
		worth_learn(&w, PART, PART / 2, NSEC_PER_SEC);
	assert_true(send_all(&w, GIGABIT, 250 * MB, 2).tried > 0.95);
}

static void stray_samples_do_not_count(void **state)
{
	struct worth w = {0};

	worth_sample(&w, 1, 0);
	assert_false(worth_is_slow(&w));
	w = on_network(3000 * MB);
	for (int i = 0; i < WORTH_RATES / 2; i++)
		worth_sample(&w, 1, 0);
	assert_false(worth_is_slow(&w));
	w = on_network(GIGABIT);
	worth_sample(&w, UINT64_MAX, 0);
	assert_true(worth_is_slow(&w));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(slow_network_gains_all),     cmocka_unit_test(slow_processor_still_gains),
	    cmocka_unit_test(fast_network_is_left_alone), cmocka_unit_test(what_does_not_shrink_is_seldom_tried),
	    cmocka_unit_test(long_waits_are_forgotten),   cmocka_unit_test(stray_samples_do_not_count),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* For how long home's word holds: each use against each event, and the order of riders and replies. */
#include <assert.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/clock.h"
#include "guest/core/epoch.h"

#define NOW NSEC_PER_SEC

/* A call goes home, and its reply brings something. */
static struct stamp told(struct epoch *e)
{
	struct stamp s;

	epoch_note(e, EPOCH_QUESTION);
	epoch_note(e, EPOCH_RIDER);
	s = epoch_stamp(e, e->effects, NOW);
	epoch_note(e, EPOCH_REPLY);
	return s;
}

static void only_a_quiet_message_leaves_a_stamp(void **state)
{
	static_assert(EPOCH_EVENT__MAX == 8, "does the new event end the epoch?");
	for (enum epoch_use use = 0; use < EPOCH_USE__MAX; use++) {
		for (enum epoch_event event = 0; event < EPOCH_EVENT__MAX; event++) {
			struct epoch e = {0};
			const struct stamp s = told(&e);

			assert_true(epoch_holds(&e, &s, use, NOW, false));
			epoch_note(&e, event);
			assert_int_equal(epoch_holds(&e, &s, use, NOW, false), event == EPOCH_QUIET);
			assert_int_equal(epoch_holds(&e, &s, use, NOW, true), event == EPOCH_QUIET);
		}
	}
}

static void each_use_has_its_lifetimes(void **state)
{
	static const uint64_t us[EPOCH_USE__MAX][2] = {[EPOCH_FOR_ANSWERS] = {300, 10000},
						       [EPOCH_FOR_READAHEAD] = {2300, 10000},
						       [EPOCH_FOR_SEMAPHORES] = {300, 300}};
	struct epoch e = {0};
	const struct stamp s = told(&e);

	for (enum epoch_use use = 0; use < EPOCH_USE__MAX; use++) {
		for (int blind = 0; blind < 2; blind++) {
			assert_true(epoch_holds(&e, &s, use, NOW + us[use][blind] * NSEC_PER_USEC, blind));
			assert_false(epoch_holds(&e, &s, use, NOW + us[use][blind] * NSEC_PER_USEC + 1, blind));
		}
	}
}

static void a_stamp_of_zeros_never_holds(void **state)
{
	struct epoch e = {0};
	struct stamp s = {0};

	assert_false(epoch_is_last(&e, &s));
	epoch_renew(&e, &s);
	assert_false(epoch_is_last(&e, &s));
}

static void riders_of_one_reply_share_their_epoch(void **state)
{
	struct epoch e = {0};
	const struct stamp old = told(&e);
	struct stamp first, second;

	epoch_note(&e, EPOCH_RIDER);
	assert_false(epoch_is_last(&e, &old));
	first = epoch_stamp(&e, e.effects, NOW);
	epoch_note(&e, EPOCH_RIDER);
	second = epoch_stamp(&e, e.effects, NOW);
	epoch_note(&e, EPOCH_REPLY);
	assert_true(epoch_is_last(&e, &first) && epoch_is_last(&e, &second));
	epoch_renew(&e, &second);
	assert_true(!epoch_is_last(&e, &first) && epoch_is_last(&e, &second));
}

static void news_before_the_reply_end_its_riders(void **state)
{
	struct epoch e = {0};
	struct stamp s;

	epoch_note(&e, EPOCH_RIDER);
	s = epoch_stamp(&e, e.effects, NOW);
	epoch_note(&e, EPOCH_MESSAGE);
	epoch_note(&e, EPOCH_REPLY);
	assert_false(epoch_is_last(&e, &s));
}

/* Another thread writes while the question is on its way. */
static void an_effect_behind_the_question_voids_its_answer(void **state)
{
	struct epoch e = {0};
	uint64_t effects = e.effects;
	struct stamp s;

	epoch_note(&e, EPOCH_QUESTION);
	epoch_note(&e, EPOCH_EFFECT);
	epoch_note(&e, EPOCH_RIDER);
	s = epoch_stamp(&e, effects, NOW);
	assert_false(epoch_is_last(&e, &s));
}

static void nothing_holds_while_a_way_is_open(void **state)
{
	struct epoch e = {0};
	struct stamp s;

	epoch_note(&e, EPOCH_WAY_OPENS);
	s = told(&e);
	assert_false(epoch_is_last(&e, &s));
	epoch_note(&e, EPOCH_WAY_CLOSES);
	assert_false(epoch_is_last(&e, &s));
	s = told(&e);
	assert_true(epoch_is_last(&e, &s));
}

static void a_renewal_outlasts_only_news(void **state)
{
	for (enum epoch_event event = 0; event < EPOCH_EVENT__MAX; event++) {
		struct epoch e = {0};
		struct stamp s = epoch_begin(&e, NOW);

		epoch_note(&e, event);
		epoch_renew(&e, &s);
		assert_int_equal(epoch_is_last(&e, &s), event < EPOCH_QUESTION);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(only_a_quiet_message_leaves_a_stamp),
					   cmocka_unit_test(each_use_has_its_lifetimes),
					   cmocka_unit_test(a_stamp_of_zeros_never_holds),
					   cmocka_unit_test(riders_of_one_reply_share_their_epoch),
					   cmocka_unit_test(news_before_the_reply_end_its_riders),
					   cmocka_unit_test(an_effect_behind_the_question_voids_its_answer),
					   cmocka_unit_test(nothing_holds_while_a_way_is_open),
					   cmocka_unit_test(a_renewal_outlasts_only_news)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

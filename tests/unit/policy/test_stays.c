/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Two workers of a job share a home that has one processor, or a quota of a quarter. The stories show when the planner
 * polls them, when it sends one away, and what it makes of the result.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>
#include "cluster.h"

constexpr unsigned STEP_MS = 50;
constexpr unsigned NEVER_MS = 120'000;
constexpr uint32_t WHOLE = 1000;
constexpr uint32_t QUARTER = 250;

struct story {
	struct cluster *cluster;
	uint32_t cpus_milli;
	struct policy_task stayer, mover; /* The first is pinned. */
};

static void tell(struct story *s, struct policy_event ev)
{
	cluster_event(s->cluster, 0, &ev);
}

static struct story start(uint32_t cpus_milli, uint64_t rss, uint64_t age_us)
{
	struct story s = {.cluster = cluster_pair_of(cpus_milli), .cpus_milli = cpus_milli};

	s.mover = (struct policy_task){.pid = 2,
				       .job = 1,
				       .flags = POLICY_TASK_POLLED | POLICY_TASK_COUNTED,
				       .runnable = 1,
				       .cpu_us = age_us,
				       .rss = rss};
	s.stayer = s.mover;
	s.stayer.pid = 3;
	s.stayer.treat = POLICY_PROC_PINNED;
	cluster_run(s.cluster, 11000);
	tell(&s, (struct policy_event){.type = POLICY_EV_MEMORY, .memory = {16 * GIB, 16 * GIB}});
	tell(&s, (struct policy_event){.type = POLICY_EV_JOB, .job = {.pid = 1, .wait = POLICY_WAIT_OVER}});
	return s;
}

/* Away, the mover gets a tenth of its host, and loses the rest to its calls. */
static void step(struct story *s)
{
	uint64_t node_us = STEP_MS * s->cpus_milli;
	bool is_away = s->mover.host[0];

	cluster_run(s->cluster, STEP_MS);
	s->stayer.cpu_us += node_us / 2;
	s->mover.cpu_us += is_away ? node_us / 10 : node_us / 2;
	s->mover.lost_us += is_away ? node_us - node_us / 10 : 0;
	tell(s, (struct policy_event){.type = POLICY_EV_TASK, .task = s->stayer});
	tell(s, (struct policy_event){.type = POLICY_EV_TASK, .task = s->mover});
	tell(s, (struct policy_event){.type = POLICY_EV_PLAN});
}

static unsigned ms_until_order(struct story *s)
{
	const struct policy_actions *actions = &s->cluster->act;

	for (unsigned ms = STEP_MS; ms < NEVER_MS; ms += STEP_MS) {
		step(s);
		for (unsigned i = 0; i < actions->n; i++)
			if (actions->a[i].type == POLICY_DO_MOVE)
				return ms;
	}
	return NEVER_MS;
}

static void arrive(struct story *s, const char *host, enum policy_arrival why)
{
	strcpy(s->mover.host, host);
	s->mover.arrival = why;
	tell(s, (struct policy_event){.type = POLICY_EV_TASK, .task = s->mover});
}

static void end_move(struct story *s, bool ok)
{
	if (ok)
		arrive(s, "n1", POLICY_ARRIVED_FOR_SPEED);
	tell(s, (struct policy_event){.type = POLICY_EV_MOVE_DONE, .move = {.id.pid = 2, .to = "n1", .ok = ok}});
}

static unsigned ms_until_undone(uint32_t cpus_milli)
{
	struct story s = start(cpus_milli, MIB, 10'000'000);
	unsigned ms;

	assert_in_range(ms_until_order(&s), 1, 2000);
	end_move(&s, true);
	ms = ms_until_order(&s);
	cluster_free(s.cluster);
	return ms;
}

static void a_stay_is_judged_after_the_same_processor_time_under_a_quota(void **state)
{
	assert_in_range(ms_until_undone(WHOLE), 1800, 2000);
	assert_in_range(ms_until_undone(QUARTER), 4 * 1800, 4 * 2000);
}

static unsigned ms_until_large_task_leaves(uint32_t cpus_milli)
{
	struct story s = start(cpus_milli, 80 * MIB, 2'000'000);
	unsigned ms = ms_until_order(&s);

	cluster_free(s.cluster);
	return ms;
}

/* Such a task may be a parent that will sleep as soon as it has started its workers. Its move costs 410 ms. */
static void a_short_peak_lasts_longer_under_a_quota(void **state)
{
	assert_in_range(ms_until_large_task_leaves(WHOLE), 410, 550);
	assert_in_range(ms_until_large_task_leaves(QUARTER), 4 * 410, 4 * 450);
}

/* The moves there and back cost 110 ms, which is 2 % of 5.5 s. */
static void only_the_second_experiment_gets_credit(void **state)
{
	struct story s = start(WHOLE, MIB, 100'000);

	for (unsigned i = 0; i < 2; i++) {
		assert_in_range(ms_until_order(&s), 1, 1000);
		end_move(&s, true);
		cluster_run(s.cluster, STEP_MS);
		arrive(&s, "", POLICY_ARRIVED_FOR_CALL);
	}
	assert_in_range(ms_until_order(&s), 9000, 11000);
	cluster_free(s.cluster);
}

/* Each task of a long series turns out to be confined. A move costs 50 ms, so 2 % of a minute pay for 24. */
static void moves_that_fail_at_home_use_up_the_budget(void **state)
{
	struct story s = start(WHOLE, MIB, 100'000);
	unsigned tries = 0;

	for (unsigned ms = ms_until_order(&s); ms < 60'000; ms += ms_until_order(&s), tries++) {
		end_move(&s, false);
		tell(&s, (struct policy_event){.type = POLICY_EV_PROCESS_GONE, .id.pid = 2});
	}
	assert_in_range(tries, 24, 30);
	cluster_free(s.cluster);
}

struct requests {
	unsigned polls, counts;
};

/* The mover computes alone, and so it stays. Returns what the planner asks about it in the given time. */
static struct requests requests_within(uint32_t cpus_milli, uint64_t ms)
{
	struct story s = start(cpus_milli, MIB, 100'000);
	const struct policy *p = s.cluster->node[0].policy;
	uint64_t end_ns = s.cluster->now + ms * 1'000'000;
	struct requests asked = {0};

	tell(&s, (struct policy_event){.type = POLICY_EV_TASK, .task = s.mover});
	tell(&s, (struct policy_event){.type = POLICY_EV_PLAN});
	while (s.cluster->now < end_ns) {
		uint64_t pause_ns = policy_plan_deadline(p) - s.cluster->now;
		unsigned cursor = 0;
		bool counts;

		assert_in_range(pause_ns, 1, ms * 1'000'000);
		assert_int_equal(policy_next_sample(p, &cursor, &counts), s.mover.pid);
		asked.polls++;
		asked.counts += counts;
		s.cluster->now += pause_ns;
		s.mover.cpu_us += pause_ns / 1000 * cpus_milli / 1000;
		s.mover.flags = POLICY_TASK_POLLED | (counts ? POLICY_TASK_COUNTED : 0);
		tell(&s, (struct policy_event){.type = POLICY_EV_TASK, .task = s.mover});
		tell(&s, (struct policy_event){.type = POLICY_EV_PLAN});
	}
	cluster_free(s.cluster);
	return asked;
}

static void calls_are_counted_only_when_the_count_will_be_used(void **state)
{
	struct requests asked = requests_within(WHOLE, 700);

	assert_in_range(asked.counts, 5, asked.polls / 3);
}

static void polls_take_the_same_share_of_a_quota(void **state)
{
	assert_int_equal(requests_within(QUARTER, 4 * 400).polls, requests_within(WHOLE, 400).polls);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_stay_is_judged_after_the_same_processor_time_under_a_quota),
	    cmocka_unit_test(a_short_peak_lasts_longer_under_a_quota),
	    cmocka_unit_test(only_the_second_experiment_gets_credit),
	    cmocka_unit_test(moves_that_fail_at_home_use_up_the_budget),
	    cmocka_unit_test(calls_are_counted_only_when_the_count_will_be_used),
	    cmocka_unit_test(polls_take_the_same_share_of_a_quota),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

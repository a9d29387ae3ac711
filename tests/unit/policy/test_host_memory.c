/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which guests a host sends home as its memory runs out. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>
#include "cluster.h"
#include "policy/host_memory.h"

static const struct policy_host short_host = {.total = 10 * GIB, .free = 100 * MIB};
static const struct policy_guest large = {.bytes = 4 * GIB, .earlier_bytes = 4 * GIB};
static const struct policy_guest growing = {.bytes = 50 * MIB, .earlier_bytes = 10 * MIB};
static const struct policy_guest small = {.bytes = 20 * MIB, .earlier_bytes = 20 * MIB};

static struct cluster *cluster;

static void report(int64_t pid, struct policy_guest g)
{
	g.pid = pid;
	cluster_event(cluster, 0, &(struct policy_event){.type = POLICY_EV_GUEST, .resident = g});
}

static const struct policy_actions *relieve(struct policy_host host)
{
	cluster_event(cluster, 0, &(struct policy_event){.type = POLICY_EV_SHORTAGE, .host = host});
	return &cluster->act;
}

/* Returns a letter for each of three guests: e if it is evicted. */
static const char *evicted(struct policy_host host, struct policy_guest a, struct policy_guest b, struct policy_guest c)
{
	const struct policy_actions *actions;
	static char letters[4];

	report(1, a);
	report(2, b);
	report(3, c);
	actions = relieve(host);
	strcpy(letters, "---");
	for (unsigned i = 0; i < actions->n; i++)
		letters[actions->a[i].job.pid - 1] = letters[actions->a[i].job.pid - 1] == '-' ? 'e' : '2';
	return letters;
}

static struct policy_guest leaving(struct policy_guest g)
{
	g.is_leaving = true;
	return g;
}

static struct policy_guest waiting(struct policy_guest g)
{
	g.waits = true;
	return g;
}

static void the_cause_leaves_first_and_else_the_largest(void **state)
{
	struct policy_host host = short_host;

	assert_string_equal(evicted(host, small, large, growing), "--e");
	assert_string_equal(evicted(host, small, large, small), "-e-");
	assert_string_equal(evicted(host, small, large, leaving(growing)), "-e-");
	host.growth = 100 * MIB;
	assert_string_equal(evicted(host, small, large, growing), "-e-");
}

static void nobody_leaves_while_enough_is_free_or_coming(void **state)
{
	struct policy_host host = short_host;

	assert_string_equal(evicted(host, small, leaving(large), growing), "---");
	host.is_being_freed = true;
	assert_string_equal(evicted(host, small, large, growing), "---");
	assert_string_equal(evicted((struct policy_host){.total = 10 * GIB, .free = GIB}, small, large, growing),
			    "---");
}

static void a_guest_that_waits_at_the_bound_leaves_unless_another_is_the_cause(void **state)
{
	struct policy_host host = short_host;

	host.is_at_bound = true;
	assert_string_equal(evicted(host, waiting(small), large, small), "ee-");
	assert_string_equal(evicted(host, waiting(small), large, waiting(growing)), "--e");
}

static void the_last_of_many_guests_is_considered(void **state)
{
	constexpr int64_t GUESTS = 50'000;
	const struct policy_actions *actions;
	struct policy_host host = short_host;

	host.is_at_bound = true;
	for (int64_t pid = 1; pid <= GUESTS; pid++)
		report(pid, waiting(pid < GUESTS - 1 ? small : growing));
	actions = relieve(host);
	assert_int_equal(actions->n, 2);
	assert_int_equal(actions->a[0].job.pid, GUESTS - 1);
	assert_int_equal(actions->a[1].job.pid, GUESTS);
}

static void the_limits_come_in_their_order(void **state)
{
	for (uint64_t total = 200 * MIB; total <= 1000 * GIB; total *= 3) {
		struct policy_host host = {.total = total, .free = total / 2};
		uint64_t bound = policy_host_bound(&host, 0), budget = policy_spill_budget(&host, 0, total, 1);

		assert_true(budget < host.free - policy_host_mark(&host));
		assert_true(host.free - policy_host_mark(&host) < bound && bound < host.free);
	}
}

static int set_up(void **state)
{
	cluster = cluster_new();
	(void)cluster_node(cluster, 1000, 10000);
	cluster_start(cluster);
	return 0;
}

static int clean_up(void **state)
{
	cluster_free(cluster);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_cause_leaves_first_and_else_the_largest),
	    cmocka_unit_test(nobody_leaves_while_enough_is_free_or_coming),
	    cmocka_unit_test(a_guest_that_waits_at_the_bound_leaves_unless_another_is_the_cause),
	    cmocka_unit_test(the_last_of_many_guests_is_considered),
	    cmocka_unit_test(the_limits_come_in_their_order),
	};

	return cmocka_run_group_tests(tests, set_up, clean_up);
}

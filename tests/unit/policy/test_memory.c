/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The rules on memory: which node takes a process, and which must send one away. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>
#include "cluster.h"

static void short_memory_at_the_target_vetoes(void **state)
{
	struct cluster *c = cluster_new();
	unsigned a, b;

	(void)cluster_node(c, 1000, 10000);
	(void)cluster_node(c, 1000, 10000);
	c->node[1].config.mem_total = 1 * GIB;
	cluster_start(c);
	a = cluster_proc(c, 0);
	b = cluster_proc(c, 0);
	c->proc[a].rss = c->proc[b].rss = 1000 * MIB; /* more than 95 per cent of it */
	c->proc[a].cpu_us = c->proc[b].cpu_us = 60000000;
	cluster_run(c, 20000);
	assert_int_equal(cluster_moves(c), 0);
	assert_true(cluster_has_reason(c, a, POLICY_WHY_NODE_MEMORY, "n1"));
	c->proc[b].rss = 900 * MIB;
	cluster_run(c, 30000);
	assert_int_equal(c->proc[b].node, 1);
	cluster_free(c);
}

static void a_node_without_memory_sends_a_process_whatever_the_load(void **state)
{
	struct cluster *c = cluster_new();
	unsigned big, small, tiny;

	(void)cluster_node(c, 4000, 10000);
	(void)cluster_node(c, 1000, 10000);
	c->node[0].config.mem_total = 4 * GIB;
	cluster_start(c);
	big = cluster_proc(c, 0);
	small = cluster_proc(c, 0);
	tiny = cluster_proc(c, 0);
	c->proc[big].rss = 3500 * MIB;
	c->proc[small].rss = 500 * MIB;
	c->proc[tiny].rss = 90 * MIB; /* 6 MiB are free; 205 should be */
	cluster_run(c, 15000);
	assert_int_equal(c->proc[small].node, 1);
	assert_int_equal(c->proc[big].node, 0);
	assert_int_equal(c->proc[tiny].node, 0);
	cluster_free(c);
}

/* So many processes of 3,900 MiB, which have computed for a day, on the first of two nodes with 64 GiB. */
static struct cluster *big_processes(unsigned n, uint32_t cpus)
{
	struct cluster *c = cluster_new();

	for (unsigned i = 0; i < 2; i++)
		c->node[cluster_node(c, cpus * 1000, 10000)].config.mem_total = 62 * GIB;
	c->postcopy = true;
	cluster_start(c);
	while (n--) {
		struct sim_proc *pr = &c->proc[cluster_proc(c, 0)];

		pr->rss = 3900 * MIB;
		pr->cpu_us = 86400 * 1000000ULL;
	}
	return c;
}

static void memory_that_still_follows_counts_as_freed(void **state)
{
	struct cluster *c = big_processes(16, 16);

	cluster_run(c, 300000);
	assert_int_equal(cluster_moves(c), 1);
	c->node[0].held = 0;
	cluster_run(c, 60000);
	assert_int_equal(cluster_moves(c), 1);
	cluster_free(c);
}

static void big_old_processes_go_when_the_link_is_free(void **state)
{
	struct cluster *c = big_processes(12, 8);
	unsigned first;

	cluster_run(c, 300000);
	first = cluster_moves(c);
	assert_in_range(first, 1, 3);
	c->node[0].held = 0;
	cluster_run(c, 300000);
	assert_in_range(cluster_moves(c), first + 1, 4);
	cluster_free(c);
}

/* 4 GiB, of which big and small leave 596 MiB: little, but more than the reserve. n1 has 16 GiB. */
static struct cluster *little_memory(unsigned *big, unsigned *small)
{
	struct cluster *c = cluster_new();

	(void)cluster_node(c, 4000, 10000);
	(void)cluster_node(c, 4000, 10000);
	c->node[0].config.mem_total = 4 * GIB;
	cluster_start(c);
	*big = cluster_proc(c, 0);
	*small = cluster_proc(c, 0);
	c->proc[*big].rss = 3000 * MIB;
	c->proc[*small].rss = 500 * MIB;
	cluster_run(c, 15000);
	assert_int_equal(cluster_moves(c), 0);
	return c;
}

static void signs_of_paging_send_a_process(void **state)
{
	unsigned big, small, pass;
	struct cluster *c;

	for (pass = 0; pass < 2; pass++) {
		c = little_memory(&big, &small);
		c->node[0].stalled_milli = 99;
		c->node[0].faults = 999;
		cluster_run(c, 10000);
		assert_int_equal(cluster_moves(c), 0);
		if (pass)
			c->node[0].faults = 1000;
		else
			c->node[0].stalled_milli = 100;
		cluster_run(c, 10000);
		assert_int_equal(c->proc[small].node, 1);
		/* Now it has memory: whatever they wait for, it is not for want of that. */
		cluster_run(c, 10000);
		assert_int_equal(c->proc[big].node, 0);
		cluster_free(c);
	}
	/* it can be left out */
	c = little_memory(&big, &small);
	c->node[0].config.params.usher_percent = 0;
	{
		struct policy_event ev = {.type = POLICY_EV_CONFIG, .config = c->node[0].config};

		cluster_event(c, 0, &ev);
	}
	c->node[0].stalled_milli = 500;
	c->proc[small].rss = 1096 * MIB;
	cluster_run(c, 10000);
	assert_int_equal(cluster_moves(c), 0);
	cluster_free(c);
}

static void falling_memory_sends_a_process_in_time(void **state)
{
	unsigned big, small, t;
	struct cluster *c = little_memory(&big, &small);

	/* At once is no growth. */
	c->proc[small].rss += 100 * MIB;
	cluster_run(c, 5000);
	assert_int_equal(cluster_moves(c), 0);
	for (t = 0; t < 20 && !c->proc[small].moving && c->proc[small].node == 0; t++) {
		c->proc[small].rss += 30 * MIB;
		cluster_run(c, 1000);
	}
	/* The threshold is 3 %, 123 MiB, but in 3 s, and the 8 s that the move takes, it takes 330 MiB more. */
	assert_in_range(4096 - 3000 - c->proc[small].rss / MIB, 300, 460);
	cluster_run(c, 15000);
	assert_int_equal(c->proc[small].node, 1);
	cluster_free(c);
}

/* Two nodes that are short of memory, and one that has room for what one of them sends. */
static void what_was_promised_to_one_is_not_given_to_another(void **state)
{
	struct cluster *c = cluster_new();
	unsigned i, there = 0;

	for (i = 0; i < 3; i++) {
		(void)cluster_node(c, 4000, 10000);
		c->node[i].config.mem_total = 4 * GIB;
	}
	cluster_start(c);
	for (i = 0; i < 4; i++)
		c->proc[cluster_proc(c, i / 2)].rss = 2040 * MIB;
	c->proc[cluster_proc(c, 2)].rss = 1500 * MIB;
	for (i = 0; i < 60; i++) {
		uint64_t used = 0;
		unsigned k;

		cluster_run(c, 1000);
		for (k = 0, there = 0; k < 5; k++) {
			bool comes = c->proc[k].node == 2 || (c->proc[k].moving && c->proc[k].to == 2);

			used += comes ? c->proc[k].rss : 0;
			there += comes && k < 4;
		}
		assert_true(used <= 4 * GIB / 100 * 95);
	}
	assert_int_equal(there, 1);
	cluster_free(c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(short_memory_at_the_target_vetoes),
	    cmocka_unit_test(a_node_without_memory_sends_a_process_whatever_the_load),
	    cmocka_unit_test(memory_that_still_follows_counts_as_freed),
	    cmocka_unit_test(big_old_processes_go_when_the_link_is_free),
	    cmocka_unit_test(signs_of_paging_send_a_process),
	    cmocka_unit_test(falling_memory_sends_a_process_in_time),
	    cmocka_unit_test(what_was_promised_to_one_is_not_given_to_another),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

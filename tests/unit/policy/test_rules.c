/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Each rule by itself: which process, which target, and that policy_why() tells what the decisions do. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>
#include "cluster.h"

/* Is `why` among the reasons for which the process stays, about that node ("" = itself or this node)? */
static bool has_reason(struct cluster *c, unsigned proc, unsigned why, const char *node)
{
	struct policy_reason r[64];
	struct policy_id id = cluster_id(c, proc, c->proc[proc].node);
	int n = policy_why(c->node[c->proc[proc].node].policy, &id, r, 64), i;

	assert_in_range(n, 0, 64);
	for (i = 0; i < n; i++)
		if (r[i].why == why && strcmp(r[i].node, node) == 0)
			return true;
	return false;
}

static void processes_that_may_not_move_stay(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned confined = cluster_proc(c, 0), stranger = cluster_proc(c, 0), pinned = cluster_proc(c, 0);
	struct policy_event ev = {.type = POLICY_EV_ADMIN};

	c->proc[confined].confined = 7;
	c->proc[stranger].flags = 0;
	c->proc[pinned].flags |= POLICY_PROC_PINNED;
	cluster_run(c, 30000);
	assert_int_equal(cluster_moves(c), 0);
	assert_true(has_reason(c, confined, POLICY_WHY_CONFINED, ""));
	assert_true(has_reason(c, stranger, POLICY_WHY_NOT_FAMILY, ""));
	assert_true(has_reason(c, pinned, POLICY_WHY_PINNED, ""));
	assert_false(has_reason(c, pinned, POLICY_WHY_LOW_LOAD, ""));
	/* pinned by request instead of by flag, and released */
	c->proc[pinned].flags &= ~(uint32_t)POLICY_PROC_PINNED;
	ev.admin.op = POLICY_ADMIN_PIN;
	ev.admin.id = cluster_id(c, pinned, 0);
	cluster_event(c, 0, &ev);
	cluster_run(c, 10000);
	assert_int_equal(cluster_moves(c), 0);
	ev.admin.op = POLICY_ADMIN_UNPIN;
	cluster_event(c, 0, &ev);
	cluster_run(c, 5000);
	assert_int_equal(c->proc[pinned].node, 1);
	cluster_free(c);
}

static void idle_young_and_new_ones_stay(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned busy = cluster_proc(c, 0), second = cluster_proc(c, 0), idle = cluster_proc(c, 0);

	c->proc[idle].demand_milli = 20;
	c->proc[busy].flags = c->proc[second].flags = 0;
	cluster_run(c, 10000);
	assert_true(has_reason(c, idle, POLICY_WHY_IDLE, ""));
	assert_true(has_reason(c, idle, POLICY_WHY_YOUNG, ""));
	assert_int_equal(cluster_moves(c), 0);
	{
		unsigned fresh = cluster_proc(c, 0);

		c->proc[fresh].demand_milli =
		    300; /* one that wants all would have shown soon that it is there to stay */
		cluster_run(c, 2000);
		assert_true(has_reason(c, fresh, POLICY_WHY_RESIDENCE, ""));
		assert_true(has_reason(c, fresh, POLICY_WHY_YOUNG, ""));
		cluster_run(c, 10000);
		assert_int_equal(c->proc[fresh].node, 1);
	}
	cluster_free(c);
}

static void one_that_is_starting_goes_right_after(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned busy = cluster_proc(c, 0), starts = cluster_proc(c, 0);

	c->proc[busy].flags = 0;
	c->proc[starts].flags |= POLICY_PROC_STARTING;
	cluster_run(c, 20000);
	assert_true(has_reason(c, starts, POLICY_WHY_STARTING, ""));
	assert_false(has_reason(c, starts, POLICY_WHY_CALL_BOUND, ""));
	assert_int_equal(cluster_moves(c), 0);
	c->proc[starts].flags &= ~(unsigned)POLICY_PROC_STARTING;
	cluster_run(c, 2000);
	assert_int_equal(c->proc[starts].node, 1);
	cluster_free(c);
}

static void the_older_process_goes(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned young = cluster_proc(c, 0), old = cluster_proc(c, 0), big = cluster_proc(c, 0);

	c->proc[old].cpu_us = 30000000; /* expected to run for 30 s more */
	c->proc[big].cpu_us = 30000000;
	c->proc[big].rss = 2 * GIB; /* but 20 s to move */
	cluster_run(c, 6000);
	assert_int_equal(c->proc[old].node, 1);
	assert_int_equal(c->proc[young].node, 0);
	assert_int_equal(c->proc[big].node, 0);
	cluster_free(c);
}

static void a_move_that_costs_more_than_it_saves_is_not_made(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned a = cluster_proc(c, 0), b = cluster_proc(c, 0);

	c->proc[a].flags = 0;
	c->proc[b].rss = 1 * GIB; /* about 10 s: worth it once it has used about as much */
	cluster_run(c, 8000);
	assert_true(has_reason(c, b, POLICY_WHY_COST, "n1"));
	assert_int_equal(cluster_moves(c), 0);
	cluster_run(c, 40000);
	assert_int_equal(c->proc[b].node, 1);
	assert_in_range(c->proc[b].moves, 1, 1);
	cluster_free(c);
}

static void a_slow_link_makes_a_move_dear_for_a_while(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned a = cluster_proc(c, 0), b = cluster_proc(c, 0);

	c->proc[a].flags = c->proc[b].flags = 0;
	c->proc[b].rss = 1 * GIB;
	cluster_run(c, 3000);
	cluster_event(c, 0, &(struct policy_event){.type = POLICY_EV_SPEED, .speed = {"n1", 1}});
	c->proc[b].flags = POLICY_PROC_FAMILY;
	cluster_run(c, 890000);
	assert_true(has_reason(c, b, POLICY_WHY_COST, "n1"));
	assert_int_equal(cluster_moves(c), 0);
	cluster_run(c, 30000);
	assert_int_equal(c->proc[b].node, 1);
	cluster_free(c);
}

static void forwarded_calls_keep_a_process_home(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned a = cluster_proc(c, 0), b = cluster_proc(c, 0);

	/* half a CPU each; 10000 calls a second would cost 1 s a second away */
	c->proc[a].calls = c->proc[b].calls = 10000;
	cluster_run(c, 60000);
	assert_int_equal(cluster_moves(c), 0);
	assert_true(has_reason(c, a, POLICY_WHY_NO_GAIN, "n1"));
	c->proc[b].calls = 100; /* it has changed its ways */
	cluster_run(c, 30000);
	assert_int_equal(c->proc[a].node, 0);
	assert_int_equal(c->proc[b].node, 1);
	cluster_free(c);
}

static void a_process_is_treated_as_its_user_says(void **state)
{
	struct cluster *c = cluster_new();
	unsigned a, b;

	(void)cluster_node(c, 1000, 10000);
	(void)cluster_node(c, 1000, 10000);
	c->node[0].config.mem_total = 1 * GIB;
	cluster_start(c);
	a = cluster_proc(c, 0);
	b = cluster_proc(c, 0);
	/* the calls of one that is said to compute do not count */
	c->proc[a].calls = c->proc[b].calls = 10000;
	c->proc[b].flags |= POLICY_PROC_CPU;
	cluster_run(c, 30000);
	assert_int_equal(c->proc[a].node, 0);
	assert_int_equal(c->proc[b].node, 1);
	/* one that is said to be I/O-bound goes home, also to a busier node, and stays there */
	c->proc[b].calls = 0;
	c->proc[b].flags ^= POLICY_PROC_CPU | POLICY_PROC_IO;
	cluster_run(c, 10000);
	assert_int_equal(c->proc[b].node, 0);
	c->proc[a].flags |= POLICY_PROC_PINNED;
	cluster_run(c, 60000);
	assert_int_equal(c->proc[b].node, 0);
	assert_int_equal(c->proc[b].moves, 2);
	assert_true(has_reason(c, b, POLICY_WHY_IO_BOUND, ""));
	/* until its node is short of memory */
	c->proc[a].rss = 620 * MIB;
	c->proc[b].rss = 400 * MIB;
	cluster_run(c, 60000);
	assert_int_equal(c->proc[b].node, 1);
	assert_int_equal(c->proc[b].moves, 3);
	cluster_free(c);
}

static void a_calling_guest_returns_when_home_is_free(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned stays = cluster_proc(c, 0), goes = cluster_proc(c, 0), quiet;
	struct policy_event ev = {.type = POLICY_EV_PROCESS_GONE};

	c->proc[stays].flags = 0;
	cluster_run(c, 10000);
	assert_int_equal(c->proc[goes].node, 1);
	c->proc[goes].calls = 2000; /* loses a fifth of its time */
	cluster_run(c, 30000);
	assert_int_equal(c->proc[goes].node, 1); /* home is busy: half a CPU there would be less */
	ev.id = cluster_id(c, stays, 0);
	cluster_event(c, 0, &ev);
	c->proc[stays].used = false;
	cluster_run(c, 40000);
	assert_int_equal(c->proc[goes].node, 0);
	assert_int_equal(c->proc[goes].moves, 2);
	/* one that makes no calls has no reason to go back */
	quiet = cluster_proc(c, 0);
	c->proc[goes].flags |= POLICY_PROC_PINNED;
	cluster_run(c, 20000);
	assert_int_equal(c->proc[quiet].node, 1);
	ev.id = cluster_id(c, goes, 0);
	cluster_event(c, 0, &ev);
	c->proc[goes].used = false;
	cluster_run(c, 60000);
	assert_int_equal(c->proc[quiet].node, 1);
	cluster_free(c);
}

/* A hundred calls of 10 ms leave no time to compute, though a hundred a second are few. */
static void slow_calls_count_for_more(void **state)
{
	struct policy_params par = {.call_us = 100};

	assert_int_equal(policy_calls_counted(&par, 100, 0), 100); /* not measured */
	assert_int_equal(policy_calls_counted(&par, 100, 40), 100);
	assert_int_equal(policy_calls_counted(&par, 100, 10000), 10000);
	assert_int_equal(policy_calls_counted(&par, UINT32_MAX, 10000), UINT32_MAX);
	par.call_us = 0; /* the administrator says that they cost nothing */
	assert_int_equal(policy_calls_counted(&par, 100, 10000), 100);
}

/* Serving its calls can be what keeps home busy, so no free CPU there is waited for. */
static void a_call_bound_guest_returns_to_a_busy_home(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned i, stays[3], goes;

	for (i = 0; i < 3; i++) {
		stays[i] = cluster_proc(c, 0);
		c->proc[stays[i]].flags = 0;
	}
	goes = cluster_proc(c, 0);
	cluster_run(c, 20000);
	assert_int_equal(c->proc[goes].node, 1);
	c->proc[goes].calls = 12000; /* a little more than it computes: not yet worth two moves */
	cluster_run(c, 60000);
	assert_int_equal(c->proc[goes].node, 1);
	c->proc[goes].calls = 20000;
	cluster_run(c, 10000);
	assert_int_equal(c->proc[goes].node, 0);
	cluster_run(c, 300000);
	assert_int_equal(c->proc[goes].moves, 2);
	assert_true(has_reason(c, goes, POLICY_WHY_CALL_BOUND, ""));
	cluster_free(c);
}

/* Its first stay, if it makes so many calls there. */
static uint64_t stay_ms(uint32_t calls, uint64_t rss, uint32_t flags)
{
	struct cluster *c = cluster_pair();
	unsigned stays = cluster_proc(c, 0);
	struct sim_proc *goes = &c->proc[cluster_proc(c, 0)];
	uint64_t ms = 0;

	c->proc[stays].flags = 0;
	goes->rss = rss;
	for (unsigned i = 0; i < 600 && goes->node == 0; i++)
		cluster_run(c, 100);
	assert_int_equal(goes->node, 1);
	goes->calls = calls;
	goes->flags |= flags;
	for (; !goes->moving && ms < 60000; ms += 100)
		cluster_run(c, 100);
	cluster_free(c);
	return ms;
}

static void a_guest_that_hardly_computes_need_not_stay_its_time(void **state)
{
	assert_in_range(stay_ms(50000, MIB, POLICY_PROC_CHOSEN), 100, 1500);
	assert_in_range(stay_ms(50000, MIB, 0), 2900, 4500); /* its user has sent it */
	assert_in_range(stay_ms(20000, MIB, POLICY_PROC_CHOSEN), 2900, 4500);
	/* Its memory may be why its calls are slow. */
	assert_in_range(stay_ms(50000, 256 * MIB, POLICY_PROC_CHOSEN), 2900, 4500);
}

static void a_later_stay_that_loses_is_no_longer_than_the_first(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned stays = cluster_proc(c, 0);
	struct sim_proc *goes = &c->proc[cluster_proc(c, 0)];

	c->proc[stays].flags = 0;
	goes->flags |= POLICY_PROC_CHOSEN;
	for (int stay = 0; stay < 3; stay++) {
		goes->calls = 0;
		for (unsigned i = 0; i < 600 && goes->node == 0; i++)
			cluster_run(c, 100);
		assert_int_equal(goes->node, 1);
		goes->calls = 20000;
		cluster_run(c, 5000);
		assert_int_equal(goes->node, 0);
	}
	cluster_free(c);
}

/* It computed, and now does nothing but call: what the smoothed figures say of it is true no more. */
static void a_guest_that_begins_to_call_goes_home_soon(void **state)
{
	struct policy_limits limits = {.nodes = 4, .processes = 4};
	struct policy_config config = {
	    .name = "n0", .cpus_milli = 1000, .speed = 10000, .mem_total = GIB, .mem_free = GIB, .incarnation = 1};
	static struct policy_actions ret;
	struct policy *p;
	unsigned second, called = 0, i = 0;

	policy_params_init(&config.params);
	assert_int_equal(policy_new(&limits, &config, 0, &p), 0);
	for (second = 1; second < 20 && called < 5; second++) {
		struct policy_event ev = {.type = POLICY_EV_ENTRY, .now_ns = second * 1000000000ULL, .direct = true};

		ev.entry = (struct policy_node){.name = "n1",
						.state = POLICY_UP,
						.incarnation = 1,
						.seq = second,
						.cpus_milli = 1000,
						.speed = 10000,
						.export_milli = 3000,
						.mem_total = GIB,
						.mem_free = GIB};
		assert_int_equal(policy_step(p, &ev, &ret), 0);
		ev.type = POLICY_EV_SAMPLE;
		ev.sample = (struct policy_sample){.dt_ns = 1000000000, .runnable_milli = 1000, .mem_free = GIB};
		assert_int_equal(policy_step(p, &ev, &ret), 0);
		called += second > 10;
		ev.type = POLICY_EV_PROCESS;
		ev.process = (struct policy_process){.id = {.home = "n1", .pid = 7},
						     .flags = POLICY_PROC_FAMILY,
						     .cpu_milli = called ? 20 : 1000,
						     .demand_milli = called ? 20 : 1000,
						     .cpu_age_us = 10000000,
						     .arrived_ns = 1,
						     .calls = called ? 1000 : 0};
		assert_int_equal(policy_step(p, &ev, &ret), 0);
		ev.type = POLICY_EV_TICK;
		assert_int_equal(policy_step(p, &ev, &ret), 0);
		for (i = 0; i < ret.n && ret.a[i].type != POLICY_DO_MOVE; i++)
			;
		if (i < ret.n)
			break;
	}
	assert_int_equal(called, 2);
	assert_true(ret.a[i].move.home);
	policy_free(p);
}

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
	assert_true(has_reason(c, a, POLICY_WHY_NODE_MEMORY, "n1"));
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

static void why_and_decisions_agree(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned t, i, free_before[4], was[4], unexplained = 0, moved = 0;

	for (i = 0; i < 4; i++)
		(void)cluster_proc(c, 0);
	for (t = 0; t < 40; t++) {
		for (i = 0; i < 4; i++) {
			struct policy_id id = cluster_id(c, i, c->proc[i].node);
			struct policy_reason r[16];

			was[i] = c->proc[i].moves + c->proc[i].moving;
			free_before[i] = policy_why(c->node[c->proc[i].node].policy, &id, r, 16) == 0;
		}
		cluster_run(c, 1000);
		for (i = 0; i < 4; i++) {
			unsigned now = c->proc[i].moves + c->proc[i].moving;

			moved += now > was[i];
			/* nothing was against it, yet it stayed: at most until the next sample, which may change all */
			unexplained += free_before[i] && now == was[i];
		}
	}
	assert_int_equal(moved, 2);
	assert_in_range(unexplained, 0, 2);
	/* at rest each has a reason, and the reason is that the other node is no better or this one not loaded */
	for (i = 0; i < 4; i++)
		assert_true(has_reason(c, i, POLICY_WHY_NODE_LOADED, c->proc[i].node ? "n0" : "n1"));
	cluster_free(c);
}

static void why_names_the_better_one(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned young = cluster_proc(c, 0), old = cluster_proc(c, 0);
	struct policy_event ev = {.type = POLICY_EV_ADMIN};
	struct policy_id nobody = {.pid = 99};
	struct policy_reason r;

	c->proc[old].cpu_us = 30000000;
	ev.admin.op = POLICY_ADMIN_STAY;
	cluster_event(c, 0, &ev);
	cluster_run(c, 10000);
	assert_true(has_reason(c, young, POLICY_WHY_STAY, ""));
	assert_true(has_reason(c, young, POLICY_WHY_NOT_CHOSEN, "n1"));
	assert_true(has_reason(c, old, POLICY_WHY_STAY, ""));
	assert_false(has_reason(c, old, POLICY_WHY_NOT_CHOSEN, "n1"));
	assert_int_equal(policy_why(c->node[0].policy, &nobody, &r, 1), -ENOENT);
	cluster_free(c);
}

static void a_lone_process_is_told_that_its_node_is_not_loaded(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned a = cluster_proc(c, 0);

	cluster_run(c, 10000);
	assert_true(has_reason(c, a, POLICY_WHY_LOW_LOAD, ""));
	cluster_free(c);
}

/* Three threads and one: were the three to go, the other node would be the fuller one, and they would come back. */
static void a_move_never_turns_the_pair_round(void **state)
{
	struct cluster *c = cluster_pair();
	unsigned wide = cluster_proc(c, 0), narrow = cluster_proc(c, 0);
	struct policy_event ev = {.type = POLICY_EV_ADMIN};

	c->proc[wide].demand_milli = 3000;
	ev.admin.op = POLICY_ADMIN_STAY;
	cluster_event(c, 0, &ev);
	cluster_run(c, 10000);
	assert_true(has_reason(c, wide, POLICY_WHY_REVERSED, "n1"));
	assert_false(has_reason(c, narrow, POLICY_WHY_REVERSED, "n1"));
	ev.admin.op = POLICY_ADMIN_NOSTAY;
	cluster_event(c, 0, &ev);
	cluster_run(c, 60000);
	assert_int_equal(c->proc[wide].moves, 0);
	assert_int_equal(c->proc[narrow].node, 1);
	cluster_free(c);
}

static uint32_t expected_at(struct cluster *c, const char *node)
{
	struct policy_node_view v;

	assert_true(policy_node_find(c->node[0].policy, node, &v));
	return v.expected_milli;
}

static void a_move_counts_until_the_target_has_spoken(void **state)
{
	struct cluster *c = cluster_pair();
	struct policy_event ev = {.type = POLICY_EV_MOVE_STARTED}, heard = {.type = POLICY_EV_ENTRY};
	unsigned a = cluster_proc(c, 0);

	c->proc[a].flags = 0; /* moved by hand */
	cluster_run(c, 3000);
	ev.move.id = cluster_id(c, a, 0);
	snprintf(ev.move.to, sizeof(ev.move.to), "n1");
	cluster_event(c, 0, &ev);
	assert_in_range(expected_at(c, "n1"), 900, 1000);
	assert_true(has_reason(c, a, POLICY_WHY_MOVING, ""));
	heard.entry = *policy_self(c->node[1].policy); /* not loaded */
	heard.entry.seq = 1000;
	cluster_event(c, 0, &heard);
	assert_in_range(expected_at(c, "n1"), 900, 1000); /* under way: news do not count */
	c->now += 1000000000;
	ev.type = POLICY_EV_MOVE_DONE;
	ev.move.ok = true;
	cluster_event(c, 0, &ev);
	c->now += 100000000;
	heard.entry.seq++;
	heard.entry.age_us = 500000; /* said before the end of the move */
	cluster_event(c, 0, &heard);
	assert_in_range(expected_at(c, "n1"), 900, 1000);
	heard.entry.seq++;
	heard.entry.age_us = 50000;
	cluster_event(c, 0, &heard);
	assert_int_equal(expected_at(c, "n1"), 0);
	cluster_free(c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(processes_that_may_not_move_stay),
	    cmocka_unit_test(idle_young_and_new_ones_stay),
	    cmocka_unit_test(one_that_is_starting_goes_right_after),
	    cmocka_unit_test(the_older_process_goes),
	    cmocka_unit_test(a_move_that_costs_more_than_it_saves_is_not_made),
	    cmocka_unit_test(a_slow_link_makes_a_move_dear_for_a_while),
	    cmocka_unit_test(forwarded_calls_keep_a_process_home),
	    cmocka_unit_test(a_process_is_treated_as_its_user_says),
	    cmocka_unit_test(a_calling_guest_returns_when_home_is_free),
	    cmocka_unit_test(slow_calls_count_for_more),
	    cmocka_unit_test(a_call_bound_guest_returns_to_a_busy_home),
	    cmocka_unit_test(a_guest_that_hardly_computes_need_not_stay_its_time),
	    cmocka_unit_test(a_later_stay_that_loses_is_no_longer_than_the_first),
	    cmocka_unit_test(a_guest_that_begins_to_call_goes_home_soon),
	    cmocka_unit_test(short_memory_at_the_target_vetoes),
	    cmocka_unit_test(a_node_without_memory_sends_a_process_whatever_the_load),
	    cmocka_unit_test(memory_that_still_follows_counts_as_freed),
	    cmocka_unit_test(big_old_processes_go_when_the_link_is_free),
	    cmocka_unit_test(signs_of_paging_send_a_process),
	    cmocka_unit_test(falling_memory_sends_a_process_in_time),
	    cmocka_unit_test(what_was_promised_to_one_is_not_given_to_another),
	    cmocka_unit_test(why_and_decisions_agree),
	    cmocka_unit_test(why_names_the_better_one),
	    cmocka_unit_test(a_lone_process_is_told_that_its_node_is_not_loaded),
	    cmocka_unit_test(a_move_never_turns_the_pair_round),
	    cmocka_unit_test(a_move_counts_until_the_target_has_spoken),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

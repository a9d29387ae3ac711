/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Two workers share home's one processor. They stay while they load modules, and then one leaves. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include "cluster.h"

constexpr unsigned STEP_MS = 20;

/* The figures are those of each step, in which a worker gets half of the processor. */
struct phase {
	unsigned steps, reads;
	uint64_t growth_bytes;
};

struct story {
	struct cluster *cluster;
	struct policy_task worker;
};

static struct story start(uint32_t speed, bool has_pipe)
{
	struct story s = {.cluster = cluster_new(),
			  .worker = {.job = 1,
				     .flags = POLICY_TASK_POLLED | POLICY_TASK_COUNTED,
				     .runnable = 1,
				     .rss = 10 * MIB,
				     .io.reads_others = has_pipe}};

	(void)cluster_node(s.cluster, 1000, speed);
	(void)cluster_node(s.cluster, 1000, speed);
	cluster_start(s.cluster);
	cluster_run(s.cluster, 11000);
	cluster_event(s.cluster, 0,
		      &(struct policy_event){.type = POLICY_EV_JOB, .job = {.pid = 1, .wait = POLICY_WAIT_OVER}});
	return s;
}

static bool a_worker_leaves(struct story *s, struct phase phase)
{
	const struct policy_actions *actions = &s->cluster->act;

	for (unsigned i = 0; i < phase.steps; i++) {
		cluster_run(s->cluster, STEP_MS);
		s->worker.cpu_us += STEP_MS * 1000 / 2;
		s->worker.io.reads += phase.reads;
		s->worker.io.read_bytes += phase.reads * 8192;
		s->worker.rss += phase.growth_bytes;
		for (s->worker.pid = 2; s->worker.pid <= 3; s->worker.pid++)
			cluster_event(s->cluster, 0, &(struct policy_event){.type = POLICY_EV_TASK, .task = s->worker});
		cluster_event(s->cluster, 0, &(struct policy_event){.type = POLICY_EV_PLAN});
		for (unsigned k = 0; k < actions->n; k++)
			if (actions->a[k].type == POLICY_DO_MOVE)
				return true;
	}
	return false;
}

/* The figures are those of a worker of dask on a busy machine. It has the pipe to its parent open from its start. */
static void late_modules_add_little_memory(void **state)
{
	struct story s = start(POLICY_SPEED_STANDARD, true);

	assert_false(a_worker_leaves(&s, (struct phase){50, 7, 300 << 10}));
	assert_false(a_worker_leaves(&s, (struct phase){30, 4, 8 << 10}));
	assert_true(a_worker_leaves(&s, (struct phase){.steps = 50}));
	cluster_free(s.cluster);
}

static void a_slow_machine_reads_fewer_modules_in_a_second(void **state)
{
	struct story s = start(POLICY_SPEED_STANDARD / 4, false);

	assert_false(a_worker_leaves(&s, (struct phase){200, 2, 100 << 10}));
	assert_true(a_worker_leaves(&s, (struct phase){.steps = 50}));
	cluster_free(s.cluster);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(late_modules_add_little_memory),
	    cmocka_unit_test(a_slow_machine_reads_fewer_modules_in_a_second),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}

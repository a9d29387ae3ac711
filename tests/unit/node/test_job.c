/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a job may use (PEER_JOB, LAUNCH_BOUND): directories stand for control groups of both versions. */
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
#include <cmocka.h>
#include "base/file.h"
#include "node/process/job.h"

static char root[] = "/tmp/godwit-job-XXXXXX";

static void put(const char *path, const char *text)
{
	char name[300], dir[300];

	(void)snprintf(name, sizeof(name), "%s/%s", root, path);
	(void)snprintf(dir, sizeof(dir), "%s", name);
	*strrchr(dir, '/') = '\0';
	assert_int_equal(file_mkdir_p(dir, 0755), 0);
	assert_int_equal(file_write_atomic(name, text, strlen(text), 0600), 0);
}

static int make(void **state)
{
	return mkdtemp(root) ? 0 : -1;
}

static int clear(void **state)
{
	char command[60];

	(void)snprintf(command, sizeof(command), "rm -rf %s", root);
	return system(command);
}

static void the_tightest_group_counts(void **state)
{
	struct job a, b;

	put("a.slice/cpu.max", "150000 100000\n");
	put("a.slice/x.service/cpu.max", "20000 100000\n");
	put("a.slice/y.service/cpu.max", "max 100000\n");
	put("a.slice/z.service/cpu.max", "max 100000\n");
	put("a.slice/memory.max", "104857600\n");
	put("a.slice/memory.current", "4857600\n");
	job_read(&a, "0::/a.slice/x.service\n", "0::/b.slice/godwitd.service\n", root);
	assert_int_equal(a.cpu_milli, 200);
	assert_int_equal(a.memory, 100000000);
	/* two services share what their slice has */
	job_read(&a, "0::/a.slice/y.service\n", "0::/b.slice/godwitd.service\n", root);
	job_read(&b, "0::/a.slice/z.service\n", "0::/b.slice/godwitd.service\n", root);
	assert_int_equal(a.cpu_milli, 1500);
	assert_int_equal(strlen(a.name), JOB_NAME);
	assert_string_equal(a.name, b.name);
	/* also one that has the same limit itself */
	put("a.slice/y.service/cpu.max", "150000 100000\n");
	job_read(&a, "0::/a.slice/y.service\n", "0::/b.slice/godwitd.service\n", root);
	assert_string_equal(a.name, b.name);
}

static void the_nodes_own_limits_are_no_jobs(void **state)
{
	struct job j;

	put("a.slice/cpu.max", "20000 100000\n");
	put("a.slice/memory.max", "1\n");
	put("a.slice/x.service/memory.max", "max\n");
	put("a.slice/x.service/cpu.max", "max 100000\n");
	job_read(&j, "0::/a.slice/x.service\n", "0::/a.slice/godwitd.service\n", root);
	assert_string_equal(j.name, "");
	assert_true(j.memory == UINT64_MAX);
	/* of "/a.slice/x" the name alone is the same */
	put("a.slice/x/cpu.max", "10000 100000\n");
	job_read(&j, "0::/a.slice/x\n", "0::/a.slice/x.service\n", root);
	assert_int_equal(j.cpu_milli, 100);
}

static void each_controller_of_version_1_has_its_own_groups(void **state)
{
	static const char own[] = "5:memory:/\n4:cpuset:/\n3:cpu,cpuacct:/\n0::/\n";
	struct job j;

	put("cpu/jobs/cpu.cfs_quota_us", "50000\n");
	put("cpu/jobs/cpu.cfs_period_us", "100000\n");
	put("memory/few/memory.limit_in_bytes", "4096\n");
	put("memory/few/memory.usage_in_bytes", "8192\n");
	job_read(&j, "5:memory:/few\n4:cpuset:/x\n3:cpu,cpuacct:/jobs\n0::/y\n", own, root);
	assert_int_equal(j.cpu_milli, 500);
	assert_int_equal(j.memory, 0);
}

static void what_cannot_be_read_limits_nobody(void **state)
{
	static const char *const of[] = {"", "\n", "0", "0:", "0::", "0::/\n", "0::/../a.slice/x\n", "0::/gone\n"};
	struct job j;

	for (size_t i = 0; i < ARRAY_SIZE(of); i++) {
		job_read(&j, of[i], "0::/b\n", root);
		assert_string_equal(j.name, "");
		assert_true(j.memory == UINT64_MAX);
	}
}

static bool pin(pid_t pid, int cpu)
{
	cpu_set_t set;

	CPU_ZERO(&set);
	CPU_SET(cpu, &set);
	return sched_setaffinity(pid, sizeof(set), &set) == 0;
}

static void taskset_counts_beside_a_pinned_daemon(void **state)
{
	struct job apart, together;
	cpu_set_t first;
	pid_t job;

	if (sched_getaffinity(1, sizeof(first), &first) < 0 || CPU_COUNT(&first) < 2 || !pin(0, 1) || !pin(0, 0)) {
		print_message("it needs CPUs 0 and 1\n");
		skip();
	}
	job = fork();
	assert_true(job >= 0);
	while (job == 0)
		pause();
	job_find(&together, "n1", job);
	(void)pin(job, 1);
	job_find(&apart, "n1", job);
	assert_true(kill(job, SIGKILL) == 0 && waitpid(job, nullptr, 0) == job);
	assert_string_equal(together.name, "");
	assert_int_equal(apart.cpu_milli, 1000);
}

static void *rest(void *arg)
{
	while (arg)
		pause();
	return nullptr;
}

static void threads_count_together(void **state)
{
	pthread_t thread;
	struct job j;
	int ready[2];
	pid_t job;
	char c;

	if (!pin(0, 1) || !pin(0, 0)) {
		print_message("it needs CPUs 0 and 1\n");
		skip();
	}
	assert_int_equal(pipe(ready), 0);
	job = fork();
	assert_true(job >= 0);
	if (job == 0) {
		if (pthread_create(&thread, nullptr, rest, ready) != 0 || !pin(0, 1) || write(ready[1], "", 1) != 1)
			_exit(1);
		(void)rest(ready);
	}
	assert_true(close(ready[1]) == 0 && read(ready[0], &c, 1) == 1 && close(ready[0]) == 0);
	job_find(&j, "n1", job);
	assert_true(kill(job, SIGKILL) == 0 && waitpid(job, nullptr, 0) == job);
	assert_true(j.cpu_milli >= 2000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_tightest_group_counts),
	    cmocka_unit_test(the_nodes_own_limits_are_no_jobs),
	    cmocka_unit_test(each_controller_of_version_1_has_its_own_groups),
	    cmocka_unit_test(what_cannot_be_read_limits_nobody),
	    cmocka_unit_test(taskset_counts_beside_a_pinned_daemon),
	    cmocka_unit_test(threads_count_together),
	};

	return cmocka_run_group_tests(tests, make, clear);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See job.h. Files: the kernel's admin-guide/cgroup-v2, cgroup-v1/memory and scheduler/sched-bwc. */
#include "job.h"

#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include "base/cgroup.h"
#include "base/file.h"
#include "base/hash.h"
#include "base/threads.h"
#include "node/core/config.h"
#include "node/core/node.h"
#include "sample.h"

/* So much of the path leads to groups that both are in. */
static size_t common_prefix(const char *a, const char *b)
{
	size_t n = 0;

	for (size_t i = 0; a[i] && a[i] == b[i]; i++) {
		if (a[i + 1] == '/' || !a[i + 1])
			n = b[i + 1] == '/' || !b[i + 1] ? i + 1 : n;
	}
	return n;
}

static void name_it(struct job *j, const char *what)
{
	(void)snprintf(j->name, sizeof(j->name), "%016llx", (unsigned long long)hash_add_text(HASH_START, what));
}

/* Calls fn for the group and those above it, up to the first that the daemon is in as well. */
static void each_ancestor(struct job *j, const char *of, const char *own, const char *root, const char *controller,
			  void (*fn)(struct job *j, const char *dir, bool v1))
{
	struct cgroup g, ours;
	size_t shared;

	if (!cgroup_find(&g, of, controller, root) || !cgroup_find(&ours, own, controller, root))
		return;
	shared = common_prefix(g.dir + g.mount, ours.dir + ours.mount);
	for (; strlen(g.dir + g.mount) > shared; cgroup_up(&g))
		fn(j, g.dir, g.v1);
}

static void read_cpu_limit(struct job *j, const char *dir, bool v1)
{
	uint32_t milli = sample_group_cpus(dir, v1);

	if (milli > j->cpu_milli || milli == UINT32_MAX) /* of two equal ones, the outer holds for more processes */
		return;
	j->cpu_milli = milli;
	name_it(j, dir);
}

static void read_memory_limit(struct job *j, const char *dir, bool v1)
{
	uint64_t most = sample_group_memory(dir, v1);
	uint64_t used = most == UINT64_MAX ? 0 : sample_without_cache(dir, v1, sample_group_used(dir, v1));
	uint64_t left = most > used ? most - used : 0;

	if (left >= j->memory)
		return;
	j->memory = left;
	j->memory_group = hash_add_text(HASH_START, dir);
}

void job_read(struct job *ret, const char *of, const char *own, const char *root)
{
	*ret = (struct job){.cpu_milli = UINT32_MAX, .memory = UINT64_MAX};
	each_ancestor(ret, of, own, root, "cpu", read_cpu_limit);
	each_ancestor(ret, of, own, root, "memory", read_memory_limit);
}

/* OpenMP binds each thread to a processor of its own. */
static void affinity_of_all(pid_t pid, cpu_set_t *ret)
{
	_cleanup_thread_walk_ struct thread_walk w = {.pid = pid};
	cpu_set_t one;

	CPU_ZERO(ret);
	for (pid_t tid; (tid = thread_walk_next(&w));) {
		if (sched_getaffinity(tid, sizeof(one), &one) == 0)
			CPU_OR(ret, ret, &one);
	}
}

/* AllowedCPUs=, cpuset, taskset: on another machine the number of processors is what counts. The daemon may itself have
 * fewer than its node, which has those of its first process. */
static void read_affinity(struct job *j, pid_t pid)
{
	char what[CPU_SETSIZE + 1] = "";
	cpu_set_t its, own, first;
	unsigned n;

	affinity_of_all(pid, &its);
	n = (unsigned)CPU_COUNT(&its);
	if (!n || sched_getaffinity(0, sizeof(own), &own) < 0 || sched_getaffinity(1, sizeof(first), &first) < 0 ||
	    CPU_EQUAL(&its, &own))
		return;
	if (n >= (unsigned)MAX(CPU_COUNT(&own), CPU_COUNT(&first)) || n * 1000 >= j->cpu_milli)
		return;
	j->cpu_milli = n * 1000;
	for (int i = 0; i < CPU_SETSIZE; i++)
		what[i] = CPU_ISSET(i, &its) ? '1' : '0';
	name_it(j, what);
}

void job_find(struct job *ret, const char *node, pid_t pid)
{
	_cleanup_free_ char *of = cgroup_read(pid), *own = cgroup_read(0);
	char what[JOB_NAME + NODE_NAME_MAX + 2];

	job_read(ret, of, own, CGROUP_ROOT); /* who cannot be looked at has no job */
	read_affinity(ret, pid);
	if (!ret->name[0])
		return;
	(void)snprintf(what, sizeof(what), "%s %s", node, ret->name); /* other nodes have such groups, too */
	name_it(ret, what);
}

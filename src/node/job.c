/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See job.h. Files: the kernel's admin-guide/cgroup-v2, cgroup-v1/memory and scheduler/sched-bwc. */
#include "job.h"

#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include "base/file.h"
#include "config.h"
#include "node.h"

#define TEXT_MAX (64 * 1024) /* of /proc/PID/cgroup */

/* The group in the hierarchy of that controller, "/a/b", or in the unified one (v1 false). */
static bool path_of(const char *text, const char *controller, char *path, size_t cap, bool *v1)
{
	const char *line, *at, *found = NULL;
	size_t n = strlen(controller);

	for (line = text; *line; line += strcspn(line, "\n"), line += *line == '\n') {
		const char *list = strchr(line, ':');

		at = list ? strchr(list + 1, ':') : NULL;
		if (!at)
			return false;
		*v1 = at > list + 1;
		/* "cpu" or "cpu,cpuacct" */
		if (!*v1 || (!strncmp(list + 1, controller, n) && (list[1 + n] == ':' || list[1 + n] == ',')))
			found = at + 1;
		if (found && *v1)
			break;
	}
	return found && snprintf(path, cap, "%.*s", (int)strcspn(found, "\n"), found) < (int)cap && !strstr(path, "..");
}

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

static uint64_t hash_path(const char *what)
{
	uint64_t h = 0xcbf29ce484222325; /* FNV-1a */

	for (; *what; what++)
		h = (h ^ (uint8_t)*what) * 0x100000001b3;
	return h;
}

static void name_it(struct job *j, const char *what)
{
	(void)snprintf(j->name, sizeof(j->name), "%016llx", (unsigned long long)hash_path(what));
}

/* Calls fn for the group and those above it, up to the first that the daemon is in as well. */
static void each_ancestor(struct job *j, const char *of, const char *own, const char *root, const char *controller,
			  void (*fn)(struct job *j, const char *dir, bool v1))
{
	char path[400], ours[400] = "", dir[512];
	bool v1, own_v1;
	size_t base, stop;

	if (!path_of(of, controller, path, sizeof(path), &v1) || !path_of(own, controller, ours, sizeof(ours), &own_v1))
		return;
	base = (size_t)snprintf(dir, sizeof(dir), "%s%s%s", root, v1 ? "/" : "", v1 ? controller : "");
	if (!v1 && snprintf(dir + base, sizeof(dir) - base, "/unified") > 0 && access(dir, F_OK) == 0)
		base = strlen(dir);
	stop = base + common_prefix(path, ours);
	if (snprintf(dir + base, sizeof(dir) - base, "%s", path) >= (int)(sizeof(dir) - base))
		return;
	while (strlen(dir) > stop && strlen(dir) > base + 1) {
		fn(j, dir, v1);
		*strrchr(dir, '/') = '\0';
	}
}

static void read_cpu_limit(struct job *j, const char *dir, bool v1)
{
	uint32_t milli = sample_group_cpus(dir, v1);

	if (milli >= j->cpu_milli)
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
	j->memory_group = hash_path(dir);
}

void job_read(struct job *ret, const char *of, const char *own, const char *root)
{
	*ret = (struct job){.cpu_milli = UINT32_MAX, .memory = UINT64_MAX};
	each_ancestor(ret, of, own, root, "cpu", read_cpu_limit);
	each_ancestor(ret, of, own, root, "memory", read_memory_limit);
}

/* AllowedCPUs=, cpuset, taskset: on another machine the number of processors is what counts. */
static void read_affinity(struct job *j, pid_t pid)
{
	char list[4096], what[4200];
	cpu_set_t own;
	unsigned n;

	if (proc_read_status(pid, "Cpus_allowed_list", list, sizeof(list)) < 0 ||
	    sched_getaffinity(0, sizeof(own), &own) < 0)
		return;
	n = sample_parse_cpus(list + strspn(list, " \t"));
	if (!n || n >= (unsigned)CPU_COUNT(&own) || n * 1000 >= j->cpu_milli)
		return;
	j->cpu_milli = n * 1000;
	(void)snprintf(what, sizeof(what), "cpus %s", list);
	name_it(j, what);
}

void job_find(struct job *ret, const char *node, pid_t pid)
{
	_cleanup_free_ char *of = NULL, *own = NULL;
	char path[40], what[JOB_NAME + NODE_NAME_MAX + 2];

	(void)snprintf(path, sizeof(path), "/proc/%d/cgroup", pid);
	/* Who cannot be looked at has no job. */
	(void)!file_read_all(path, TEXT_MAX, &of, NULL);
	(void)!file_read_all("/proc/self/cgroup", TEXT_MAX, &own, NULL);
	job_read(ret, of ? of : "", own ? own : "", "/sys/fs/cgroup");
	read_affinity(ret, pid);
	if (!ret->name[0])
		return;
	(void)snprintf(what, sizeof(what), "%s %s", node, ret->name); /* other nodes have such groups, too */
	name_it(ret, what);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See jobs.h. Files: the kernel's scheduler/sched-bwc (version 1) and cgroup-v2. There, a group with processes may have
 * children only if they are threaded: their memory then counts for the group above, as we want it. In version 1 they
 * stand beside each other in the launcher's own group. Either way the processes of a job weigh as much together as any
 * other guest, where processors are short.
 */
#include "jobs.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/cleanup.h"
#include "base/file.h"

#define PERIOD_US 100000
#define QUOTA_LEAST_US 1000 /* the kernel's minimum */
#define JOB "job-"

static int put(const struct group *g, const char *name, const char *text)
{
	char path[600];

	(void)snprintf(path, sizeof(path), "%s/%s", g->dir, name);
	return file_write(path, text, strlen(text));
}

static int set_quota(const struct group *g, uint32_t cpu_milli)
{
	uint64_t quota = (uint64_t)cpu_milli * PERIOD_US / 1000;
	char text[48];
	int r;

	quota = quota < QUOTA_LEAST_US ? QUOTA_LEAST_US : quota;
	if (g->v2) {
		(void)snprintf(text, sizeof(text), "%llu %d", (unsigned long long)quota, PERIOD_US);
		return put(g, "cpu.max", text);
	}
	(void)snprintf(text, sizeof(text), "%llu", (unsigned long long)quota);
	r = put(g, "cpu.cfs_quota_us", text);
	return r == -EINVAL ? 0 : r; /* the groups above have less to give: that holds */
}

/* Processes that the agent has made. */
static int take_children(const struct group *g, pid_t agent)
{
	_cleanup_closedir_ DIR *d = opendir("/proc");
	const struct dirent *entry;
	struct proc_stat st;
	int r = 0;

	if (!d)
		return -errno;
	while (r == 0 && (entry = readdir(d))) {
		pid_t pid = (pid_t)atoi(entry->d_name);

		if (pid > 0 && proc_read_stat(pid, &st) == 0 && st.ppid == agent)
			r = put(g, "cgroup.procs", entry->d_name);
		r = r == -ESRCH ? 0 : r; /* it has just ended */
	}
	return r;
}

int jobs_limit(const struct group *all, const char *job, uint32_t cpu_milli, pid_t agent, struct err *e)
{
	struct group g = {.v2 = all->v2};
	int r;

	if (!all->dir[0])
		return err_set(e, -ENOTSUP, "there is no control group for what a job may use");
	if (snprintf(g.dir, sizeof(g.dir), "%s%s" JOB "%s", all->dir, all->v2 ? "/" : "-", job) >= (int)sizeof(g.dir))
		return err_set(e, -ENAMETOOLONG, "the name of the control group of a job is too long");
	if (!agent) {
		r = set_quota(&g, cpu_milli);
		return r < 0 && r != -ENOENT ? err_set(e, r, "%s takes no other limit: %s", g.dir, strerror(-r)) : 0;
	}
	r = all->v2 ? group_make(all, "cpu", e) : 0;
	if (r < 0)
		return r;
	r = all->v2 ? put(all, "cgroup.subtree_control", "+cpu") : 0;
	if (r == 0 && mkdir(g.dir, 0755) < 0 && errno != EEXIST)
		r = -errno;
	if (r == 0)
		group_spare(&g);
	if (r == 0 && g.v2)
		r = put(&g, "cgroup.type", "threaded");
	if (r == 0)
		r = set_quota(&g, cpu_milli);
	if (r == 0)
		r = take_children(&g, agent);
	return r < 0 ? err_set(e, r, "%s cannot hold a guest to what its job may use: %s", g.dir, strerror(-r)) : 0;
}

int jobs_sweep(const struct group *all)
{
	const char *base = strrchr(all->dir, '/');
	struct group g = {.v2 = all->v2};
	_cleanup_closedir_ DIR *d = NULL;
	const struct dirent *entry;
	char above[sizeof(g.dir)], prefix[sizeof(g.dir)] = JOB;
	int r = 0;

	if (!base)
		return 0;
	(void)snprintf(above, sizeof(above), "%.*s", (int)(all->v2 ? strlen(all->dir) : (size_t)(base - all->dir)),
		       all->dir);
	if (!all->v2)
		(void)snprintf(prefix, sizeof(prefix), "%s-" JOB, base + 1);
	d = opendir(above);
	while (d && (entry = readdir(d))) {
		if (!strncmp(entry->d_name, prefix, strlen(prefix)) &&
		    snprintf(g.dir, sizeof(g.dir), "%s/%s", above, entry->d_name) < (int)sizeof(g.dir) &&
		    group_remove(&g) < 0)
			r = -EBUSY;
	}
	return r;
}

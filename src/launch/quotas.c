/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See quotas.h. Files: the kernel's scheduler/sched-bwc (version 1) and cgroup-v2. There, a group with processes may
 * have children only if they are threaded: their memory then counts for the group above, as we want it. In version 1
 * the outermost stand beside each other in the launcher's own group. Either way the processes of one of them weigh as
 * much together as any other guest, where processors are short.
 *
 * Version 1 refuses a group less than one within it has. So the name of a host's group ends in its limit, and another
 * limit is another group.
 */
#include "quotas.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/cleanup.h"
#include "base/file.h"

#define PERIOD_US 100000
#define QUOTA_LEAST_US 1000 /* the kernel's minimum */
#define USER "user-"
#define JOB "job-"
#define GUEST "guest-"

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

/* What stands before the name of an outermost group. */
static struct group outermost(const struct group *all)
{
	struct group g = {.v2 = all->v2};

	(void)snprintf(g.dir, sizeof(g.dir), "%s%s", all->dir, all->v2 ? "/" : "-");
	return g;
}

/* Makes the group whose directory is g's and that name; g then stands before the name of one within it. */
static int descend(struct group *g, const char *name, uint32_t cpu_milli)
{
	size_t n = strlen(g->dir);
	int r = 0;

	if (n + strlen(name) + 2 > sizeof(g->dir))
		return -ENAMETOOLONG;
	if (g->v2)
		r = put(g, "cgroup.subtree_control", "+cpu");
	(void)snprintf(g->dir + n, sizeof(g->dir) - n, "%s/", name);
	if (r == 0 && mkdir(g->dir, 0755) < 0 && errno != EEXIST)
		r = -errno;
	if (r == 0)
		group_spare(g);
	if (r == 0 && g->v2)
		r = put(g, "cgroup.type", "threaded");
	return r < 0 ? r : set_quota(g, cpu_milli);
}

/* The guest and the init of its family, with their children. */
static int take_children(const struct group *g, pid_t agent)
{
	_cleanup_fclose_ FILE *children = proc_open_children(agent, agent);
	int r = 0;

	for (pid_t pid; r == 0 && (pid = proc_next_child(children));) {
		r = group_take_tree(g, pid);
		r = r == -ESRCH ? 0 : r; /* it has just ended */
	}
	return r;
}

int quotas_hold(const struct group *all, const struct quotas *q, pid_t agent, struct err *e)
{
	struct group g = outermost(all);
	char user[48], job[48], guest[48];
	int r = 0;

	if (!all->dir[0])
		return err_set(e, -ENOTSUP, "there is no control group for the processors of guests");
	if (all->v2 && group_make(all, "cpu", e) < 0)
		return e->code;
	(void)snprintf(user, sizeof(user), USER "%" PRIx64 "-%u", q->user, q->user_milli);
	(void)snprintf(job, sizeof(job), JOB "%s", q->job);
	(void)snprintf(guest, sizeof(guest), GUEST "%d-%u", agent, q->guest_milli);
	if (q->user_milli)
		r = descend(&g, user, q->user_milli);
	if (r == 0 && q->job[0])
		r = descend(&g, job, q->job_milli);
	if (r == 0 && q->guest_milli)
		r = descend(&g, guest, q->guest_milli);
	if (!q->user_milli && !q->job[0] && !q->guest_milli && !all->v2)
		*strrchr(g.dir, '/') = '\0'; /* where the agent is */
	if (r == 0)
		r = take_children(&g, agent);
	return r < 0 ? err_set(e, r, "%s cannot hold a guest to its processors: %s", g.dir, strerror(-r)) : 0;
}

/* Calls fn for each group whose directory begins with that of `before` and the prefix. Returns the last error. */
static int each_group(const struct group *before, const char *prefix, int (*fn)(const struct group *g, const void *arg),
		      const void *arg)
{
	const char *base = strrchr(before->dir, '/');
	struct group g = {.v2 = before->v2};
	_cleanup_closedir_ DIR *d = nullptr;
	const struct dirent *entry;
	char start[sizeof(g.dir)];
	int above, r = 0, k;

	if (!base)
		return 0;
	above = (int)(base - before->dir);
	(void)snprintf(start, sizeof(start), "%s%s", base + 1, prefix);
	(void)snprintf(g.dir, sizeof(g.dir), "%.*s", above, before->dir);
	d = opendir(g.dir);
	while (d && (entry = readdir(d))) {
		if (entry->d_type == DT_DIR && entry->d_name[0] != '.' &&
		    !strncmp(entry->d_name, start, strlen(start)) &&
		    snprintf(g.dir, sizeof(g.dir), "%.*s/%s/", above, before->dir, entry->d_name) <
			(int)sizeof(g.dir) &&
		    (k = fn(&g, arg)) < 0)
			r = k;
	}
	return r;
}

struct change {
	const char *job;
	uint32_t cpu_milli;
};

static int fit_guest(const struct group *g, const void *arg)
{
	return set_quota(g, MIN((uint32_t)atoi(strrchr(g->dir, '-') + 1), ((const struct change *)arg)->cpu_milli));
}

/* A lower limit begins within, and a higher one without. */
static int change_job(const struct group *g, const void *arg)
{
	int r;

	(void)each_group(g, GUEST, fit_guest, arg);
	r = set_quota(g, ((const struct change *)arg)->cpu_milli);
	(void)each_group(g, GUEST, fit_guest, arg);
	return r == -ENOENT ? 0 : r;
}

static int change_within(const struct group *before, const void *arg)
{
	struct group g = {.v2 = before->v2};

	(void)snprintf(g.dir, sizeof(g.dir), "%s" JOB "%s/", before->dir, ((const struct change *)arg)->job);
	return change_job(&g, arg);
}

int quotas_change_job(const struct group *all, const char *job, uint32_t cpu_milli, struct err *e)
{
	const struct change change = {job, cpu_milli};
	struct group top = outermost(all);
	int r = all->dir[0] ? change_within(&top, &change) : -ENOTSUP;

	if (r == 0)
		r = each_group(&top, USER, change_within, &change);
	return r < 0 ? err_set(e, r, "the control group of job %s takes no other limit: %s", job, strerror(-r)) : 0;
}

static int sweep(const struct group *g, const void *arg)
{
	(void)each_group(g, "", sweep, nullptr);
	return group_remove(g) < 0 ? -EBUSY : 0;
}

int quotas_sweep(const struct group *all)
{
	static const char *const kinds[] = {USER, JOB, GUEST};
	struct group top = outermost(all);
	int r = 0;

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		r = each_group(&top, kinds[i], sweep, nullptr) < 0 ? -EBUSY : r;
	return r;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See shares.h. Files: the kernel's scheduler/sched-design-CFS (version 1: cpu.shares) and cgroup-v2 (cpu.weight).
 * Every new group has the same weight as any other, so nothing need be written. */
#include "shares.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include "base/cleanup.h"
#include "base/file.h"

int shares_enter(const struct group *all, uid_t uid, pid_t pid, struct err *e)
{
	struct group g = {.v2 = all->v2};
	int shares, r;

	if (snprintf(g.dir, sizeof(g.dir), "%s-%u", all->dir, uid) >= (int)sizeof(g.dir))
		return err_set(e, -ENAMETOOLONG, "the name of the control group of user %u is too long", uid);
	shares = group_make(&g, "cpu", e);
	if (shares < 0 && shares != -ENOTSUP)
		return shares;
	/* Also without shares: what holds for the group above it holds for its members. */
	r = group_take_tree(&g, pid);
	return r < 0 ? err_set(e, r, "%s does not take process %d: %s", g.dir, pid, strerror(-r)) : shares;
}

/* Is it the name of a user's group: that of all, and a number? */
static bool is_users(const char *name, const char *all)
{
	size_t n = strlen(all);

	return !strncmp(name, all, n) && name[n] == '-' && name[n + 1] &&
	       !name[n + 1 + strspn(name + n + 1, "0123456789")];
}

int shares_sweep(const struct group *all)
{
	const char *base = strrchr(all->dir, '/');
	_cleanup_closedir_ DIR *d = nullptr;
	struct group g = {.v2 = all->v2};
	const struct dirent *entry;
	int r = 0;

	if (!base)
		return 0;
	(void)snprintf(g.dir, sizeof(g.dir), "%.*s", (int)(base - all->dir), all->dir);
	d = opendir(g.dir);
	while (d && (entry = readdir(d))) {
		if (is_users(entry->d_name, base + 1) &&
		    snprintf(g.dir, sizeof(g.dir), "%.*s/%s", (int)(base - all->dir), all->dir, entry->d_name) <
			(int)sizeof(g.dir) &&
		    group_remove(&g) < 0)
			r = -EBUSY;
	}
	return r;
}

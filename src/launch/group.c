/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See group.h. Files: the kernel's admin-guide/cgroup-v1 and cgroup-v2. */
#include "group.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>
#include "base/cgroup.h"
#include "base/env.h"
#include "base/file.h"
#include "base/threads.h"
#include "base/units.h"

#define TEXT_MAX (256 * 1024) /* of /proc/self/mounts */
#define OOMD_OMIT "user.oomd_omit"

static bool has_word(const char *list, const char *word)
{
	size_t n = strlen(word), len;

	for (; *list; list += len + (list[len] != '\0')) {
		len = strcspn(list, ", \n");
		if (len == n && !strncmp(list, word, n))
			return true;
	}
	return false;
}

/* Where the hierarchy is mounted that has the controller (v1), or, for nullptr, the unified one. */
static bool mounted(const char *mounts, const char *controller, char *dir, size_t cap)
{
	char at[256], type[32], options[512];
	const char *line;

	for (line = mounts; *line; line += strcspn(line, "\n"), line += *line == '\n') {
		if (sscanf(line, "%*s %255s %31s %511s", at, type, options) != 3 ||
		    strcmp(type, controller ? "cgroup" : "cgroup2") != 0 ||
		    (controller && !has_word(options, controller)))
			continue;
		return snprintf(dir, cap, "%s", at) < (int)cap;
	}
	return false;
}

int group_place(struct group *g, const char *controller, const char *name, const char *tag, bool unit,
		const char *mounts, const char *cgroup, struct err *e)
{
	char mount[256], path[256], *base;
	int n;

	*g = (struct group){.v2 = !mounted(mounts, controller, mount, sizeof(mount))};
	if ((g->v2 && !mounted(mounts, nullptr, mount, sizeof(mount))) ||
	    !cgroup_path(cgroup, g->v2 ? nullptr : controller, path, sizeof(path)))
		return err_set(e, -ENOTSUP, "this machine has no control group for %s", controller);
	base = strrchr(path, '/');
	g->unit = g->v2 && unit;
	if (g->unit) {
		n = snprintf(g->dir, sizeof(g->dir), "%s%.*s/" UNIT_GUESTS "/%s%s", mount, (int)(base - path), path,
			     name, tag);
	} else if (g->v2 && base[1]) {
		*base++ = '\0';
		n = snprintf(g->dir, sizeof(g->dir), "%s%s/%s%s-%s", mount, path, name, tag, base);
	} else {
		n = snprintf(g->dir, sizeof(g->dir), "%s%s/%s%s", mount, base[1] ? path : "", name, tag);
	}
	if (n < (int)sizeof(g->dir))
		return 0;
	g->dir[0] = '\0';
	return err_set(e, -ENAMETOOLONG, "the name of the launcher's control group is too long");
}

static bool is_unit_there(const struct group *g)
{
	char unit[sizeof(g->dir)];

	(void)snprintf(unit, sizeof(unit), "%.*s", (int)(strrchr(g->dir, '/') - g->dir), g->dir);
	return access(unit, F_OK) == 0;
}

int group_find(struct group *g, const char *controller, const char *name, const char *run, struct err *e)
{
	_cleanup_free_ char *mounts = nullptr, *cgroup = cgroup_read(0);
	char tag[24] = "";
	struct stat st;

	g->dir[0] = '\0';
	/* One launcher must not remove the empty group into which another is about to put a helper. */
	if (strcmp(run, RUN_DIR) != 0 && stat(run, &st) == 0)
		(void)snprintf(tag, sizeof(tag), "-%llx", (unsigned long long)st.st_ino);
	if (file_read_all("/proc/self/mounts", TEXT_MAX, &mounts, nullptr) < 0 || !cgroup)
		return err_set(e, -EIO, "the launcher's control group cannot be found out");
	if (group_place(g, controller, name, tag, true, mounts, cgroup, e) < 0)
		return e->code;
	return !g->unit || is_unit_there(g) ? 0 : group_place(g, controller, name, tag, false, mounts, cgroup, e);
}

bool group_place_helpers(char *procs, size_t cap, const char *mounts, const char *cgroup)
{
	char mount[256], path[256], *base;

	if (mounted(mounts, "memory", mount, sizeof(mount)) || !mounted(mounts, nullptr, mount, sizeof(mount)) ||
	    !cgroup_path(cgroup, nullptr, path, sizeof(path)))
		return false;
	base = strrchr(path, '/');
	*base++ = '\0';
	return !strcmp(base, UNIT_LAUNCHER) &&
	       snprintf(procs, cap, "%s%s/" UNIT_HELPERS "/cgroup.procs", mount, path) < (int)cap;
}

bool group_find_helpers(char *procs, size_t cap)
{
	_cleanup_free_ char *mounts = nullptr, *cgroup = cgroup_read(0);

	return file_read_all("/proc/self/mounts", TEXT_MAX, &mounts, nullptr) >= 0 &&
	       group_place_helpers(procs, cap, mounts, cgroup);
}

int group_make(const struct group *g, const char *controller, struct err *e)
{
	char path[600], word[24], given[256];

	/* The one above must hand the controller down before; most systems have done that. */
	(void)snprintf(path, sizeof(path), "%.*s/cgroup.subtree_control", (int)(strrchr(g->dir, '/') - g->dir), g->dir);
	(void)snprintf(word, sizeof(word), "+%s", controller);
	if (g->v2)
		(void)!file_write(path, word, strlen(word));
	if (mkdir(g->dir, 0755) < 0 && errno != EEXIST)
		return err_set(e, -errno, "%s cannot be made: %s", g->dir, strerror(errno));
	if (!g->v2)
		return 0;
	(void)snprintf(path, sizeof(path), "%s/cgroup.controllers", g->dir);
	return file_read_small(path, given, sizeof(given)) > 0 && has_word(given, controller)
		   ? 0
		   : err_set(e, -ENOTSUP, "%s has no controller %s", g->dir, controller);
}

void group_spare(const struct group *g)
{
	char keeper[600];

	if (!g->v2)
		return;
	(void)setxattr(g->dir, OOMD_OMIT, "1", 1, 0);
	/* The main process of godwit-guests.service is there, and all guests would end with it. */
	(void)snprintf(keeper, sizeof(keeper), "%s/../keeper", g->dir);
	if (g->unit)
		(void)setxattr(keeper, OOMD_OMIT, "1", 1, 0);
}

/* A fork is over before the move, or its child begins in the new group. */
int group_take_tree(const struct group *g, pid_t pid)
{
	_cleanup_thread_walk_ struct thread_walk threads = {.pid = pid};
	char procs[600], text[16];
	int r;

	(void)snprintf(procs, sizeof(procs), "%s/cgroup.procs", g->dir);
	(void)snprintf(text, sizeof(text), "%d", pid);
	r = file_write(procs, text, strlen(text));
	for (pid_t tid; r == 0 && (tid = thread_walk_next(&threads));) {
		_cleanup_fclose_ FILE *children = proc_open_children(pid, tid);

		for (pid_t child; (child = proc_next_child(children));)
			(void)!group_take_tree(g, child); /* it may have ended */
	}
	return r;
}

int group_remove(const struct group *g)
{
	return g->dir[0] && rmdir(g->dir) < 0 && errno != ENOENT ? -errno : 0;
}

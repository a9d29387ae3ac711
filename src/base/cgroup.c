/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See cgroup.h. */
#include "cgroup.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "file.h"

#define TEXT_MAX (64 * 1024)

char *cgroup_read(pid_t pid)
{
	char path[40] = "/proc/self/cgroup", *text = nullptr;

	if (pid)
		(void)snprintf(path, sizeof(path), "/proc/%d/cgroup", pid);
	return file_read_all(path, TEXT_MAX, &text, nullptr) < 0 ? nullptr : text;
}

/* list: "cpu,cpuacct:", or ":" for the unified hierarchy */
static bool names(const char *list, const char *controller)
{
	size_t n;

	if (!controller)
		return *list == ':';
	do {
		n = strcspn(list, ",:");
		if (n == strlen(controller) && !strncmp(list, controller, n))
			return true;
		list += n;
	} while (*list++ == ',');
	return false;
}

/* Of the line "N:CONTROLLERS:/path". */
static const char *path_in(const char *text, const char *controller)
{
	for (const char *line = text, *end; line && *line; line = end + (*end == '\n')) {
		const char *list, *path;

		end = strchrnul(line, '\n');
		list = memchr(line, ':', (size_t)(end - line));
		path = list ? memchr(list + 1, ':', (size_t)(end - list - 1)) : nullptr;
		if (path && path[1] == '/' && names(list + 1, controller))
			return path + 1;
	}
	return nullptr;
}

bool cgroup_path(const char *text, const char *controller, char *path, size_t cap)
{
	const char *at = path_in(text, controller);

	return at && snprintf(path, cap, "%.*s", (int)strcspn(at, "\n"), at) < (int)cap && strcmp(path, "/..") != 0 &&
	       strncmp(path, "/../", 4) != 0;
}

bool cgroup_find(struct cgroup *ret, const char *text, const char *controller, const char *root)
{
	ret->v1 = controller && path_in(text, controller);
	if (snprintf(ret->dir, sizeof(ret->dir), "%s/%s", root, ret->v1 ? controller : "unified") >=
	    (int)sizeof(ret->dir))
		return false;
	ret->mount = ret->v1 || access(ret->dir, F_OK) == 0 ? strlen(ret->dir) : strlen(root);
	if (!cgroup_path(text, ret->v1 ? controller : nullptr, ret->dir + ret->mount, sizeof(ret->dir) - ret->mount))
		return false;
	if (!ret->dir[ret->mount + 1]) /* "/" */
		ret->dir[ret->mount] = '\0';
	return true;
}

bool cgroup_up(struct cgroup *g)
{
	char *slash = strrchr(g->dir + g->mount, '/');

	if (slash)
		*slash = '\0';
	return slash;
}

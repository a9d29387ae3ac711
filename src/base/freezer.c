/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See freezer.h. Files: the kernel's admin-guide/cgroup-v2 and cgroup-v1/freezer-subsystem. */
#include "freezer.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "cgroup.h"
#include "file.h"

/* The file also tells of a frozen group above. Under version 1 a group stays FREEZING while a thread that the freezer
 * has woken stands for its tracer. */
static bool is_frozen(const char *groups, const char *controller)
{
	char path[PATH_MAX], text[256];
	struct cgroup g;

	if (!cgroup_find(&g, groups, controller, CGROUP_ROOT))
		return false;
	(void)snprintf(path, sizeof(path), "%s/%s", g.dir, g.v1 ? "freezer.state" : "cgroup.events");
	if (file_read_small(path, text, sizeof(text)) <= 0)
		return false;
	return g.v1 ? !strstr(text, "THAWED") : strstr(text, "frozen 1") != nullptr;
}

/* Where both versions are mounted, either can freeze it. */
bool freezer_holds(pid_t pid)
{
	_cleanup_free_ char *groups = cgroup_read(pid);

	return is_frozen(groups, nullptr) || is_frozen(groups, "freezer");
}

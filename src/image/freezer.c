/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See freezer.h. Files: the kernel's admin-guide/cgroup-v2 and cgroup-v1/freezer-subsystem. */
#include "freezer.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "../base/file.h"

/* Each file also tells of a frozen group above. */
static const struct hierarchy {
	const char *line; /* in /proc/PID/cgroup, before the group's path */
	const char *mount, *file, *frozen;
} hierarchies[] = {
    {"0::", "/sys/fs/cgroup", "cgroup.events", "frozen 1"},
    {"0::", "/sys/fs/cgroup/unified", "cgroup.events", "frozen 1"},
    {":freezer:", "/sys/fs/cgroup/freezer", "freezer.state", "FROZEN"},
};

static bool is_frozen_in(const struct hierarchy *h, const char *groups)
{
	const char *group = strstr(groups, h->line);
	char path[PATH_MAX], text[256];

	if (!group)
		return false;
	group += strlen(h->line);
	(void)snprintf(path, sizeof(path), "%s%.*s/%s", h->mount, (int)strcspn(group, "\n"), group, h->file);
	return file_read_small(path, text, sizeof(text)) > 0 && strstr(text, h->frozen);
}

bool freezer_holds(pid_t pid)
{
	char path[40], groups[4096];

	(void)snprintf(path, sizeof(path), "/proc/%d/cgroup", pid);
	if (file_read_small(path, groups, sizeof(groups)) <= 0)
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(hierarchies); i++) {
		if (is_frozen_in(&hierarchies[i], groups))
			return true;
	}
	return false;
}

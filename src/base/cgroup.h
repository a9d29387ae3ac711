/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which control groups a process is in, and where their files are. The text is that of /proc/PID/cgroup: cgroups(7). */
#ifndef GODWIT_BASE_CGROUP_H
#define GODWIT_BASE_CGROUP_H

#include <stddef.h>
#include <sys/types.h>

#define CGROUP_ROOT "/sys/fs/cgroup"

struct cgroup {
	char dir[512];
	size_t mount; /* so much of dir is the top of the hierarchy; the group's path follows */
	bool v1;
};

char *cgroup_read(pid_t pid); /* the text, which the caller frees; pid 0: our own. nullptr: it cannot be read */

/* The group, "/a/b", in the version 1 hierarchy of that controller, or for nullptr in the unified one. False also if it
 * lies outside of our cgroup namespace, or if text is nullptr. */
bool cgroup_path(const char *text, const char *controller, char *path, size_t cap);

/* The group that the controller obeys: that of its version 1 hierarchy if it has one, else the unified one. For
 * nullptr, the unified one. The hierarchies are taken to be mounted below root, as systemd mounts them. */
bool cgroup_find(struct cgroup *ret, const char *text, const char *controller, const char *root);

bool cgroup_up(struct cgroup *g); /* goes to the group above; false at the top */

#endif

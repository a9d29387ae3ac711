/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See far.h. */
#include "far.h"

#include <errno.h>
#include <mntent.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "../base/cleanup.h"
#include "../files/files.h"

/* Here the node's own programs look for files of their own, so that only a part of these is replaced. */
static const char *const parted[] = {"/tmp", "/var", "/opt", "/usr", "/run", "/mnt", "/media"};

int far_top(const char *dir, char top[static PATH_MAX])
{
	size_t n = 1 + strcspn(dir + 1, "/");

	for (size_t i = 0; i < ARRAY_SIZE(parted); i++)
		if (dir[n] && strlen(parted[i]) == n && !memcmp(dir, parted[i], n)) {
			n += 1 + strcspn(dir + n + 1, "/");
			break;
		}
	return snprintf(top, PATH_MAX, "%.*s", (int)n, dir) < PATH_MAX ? 0 : -ENAMETOOLONG;
}

int far_root(const char *node, char root[static PATH_MAX])
{
	FILE *mounts = *node ? setmntent("/proc/self/mounts", "re") : nullptr;
	const struct mntent *m;
	int r = -ENOENT;

	/* The cluster's state is of the same type, and has no nodes there. */
	while (mounts && r < 0 && (m = getmntent(mounts)))
		if (!strcmp(m->mnt_type, "fuse.godwit") &&
		    snprintf(root, PATH_MAX, "%s/" FILES_VERBATIM "%s", m->mnt_dir, node) < PATH_MAX &&
		    access(root, F_OK) == 0)
			r = 0;
	if (mounts)
		(void)endmntent(mounts);
	return r;
}

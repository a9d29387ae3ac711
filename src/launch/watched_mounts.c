/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See watched_mounts.h. */
#include "watched_mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <string.h>
#include <sys/fanotify.h>
#include <unistd.h>

#include "base/file.h"
#include "base/leases.h"

static bool can_store_output(const struct mntent *m)
{
	static const char *const interfaces[] = {
	    "autofs", "binfmt_misc", "bpf",        "cgroup",     "cgroup2",   "configfs", "cpuset",  "debugfs",
	    "devpts", "efivarfs",    "fuse.lxcfs", "fusectl",    "mqueue",    "nfsd",     "nsfs",    "proc",
	    "pstore", "resctrl",     "rpc_pipefs", "securityfs", "selinuxfs", "sysfs",    "tracefs",
	};

	for (size_t i = 0; i < ARRAY_SIZE(interfaces); i++)
		if (!strcmp(m->mnt_type, interfaces[i]))
			return false;
	return !hasmntopt(m, MNTOPT_RO);
}

/* faccessat() leaves our capabilities aside. A mount of a single file gives ENOTDIR. */
static bool is_out_of_reach(int root, const char *mount_point)
{
	char inside[PATH_MAX + 4];

	(void)snprintf(inside, sizeof(inside), ".%s/.", mount_point);
	return faccessat(root, inside, F_OK, 0) < 0 &&
	       (errno == EACCES || errno == ENOENT || errno == ENOTCONN || errno == ESTALE);
}

/* Returns 1 if the mark is new, 0 or -errno. Removing an event that we never ask for succeeds only if there is a mark.
 */
static int mark(int group, int directory, const char *path)
{
	if (fanotify_mark(group, FAN_MARK_REMOVE | FAN_MARK_FILESYSTEM, FAN_ACCESS, directory, path) == 0)
		return 0;
	return fanotify_mark(group, FAN_MARK_ADD | FAN_MARK_FILESYSTEM, FAN_CLOSE_WRITE, directory, path) < 0 ? -errno
													      : 1;
}

/* A chroot's own file system is not listed, and no path may lead to that of the working directory. */
static void mark_unlisted(int group, const char *link)
{
	_cleanup_close_ int directory = open(link, O_PATH | O_CLOEXEC);

	if (lease_is_local(directory))
		(void)mark(group, directory, ".");
}

int watched_mounts_update(int group, pid_t pid, struct err *e)
{
	_cleanup_close_ int root = open(proc_path(pid, "root"), O_PATH | O_CLOEXEC);
	_cleanup_fclose_ FILE *mounts = root < 0 ? nullptr : fopen(proc_path(pid, "mounts"), "re");
	int found_new = 0;

	if (!mounts)
		return err_set(e, -errno, "its mounts cannot be listed: %s", strerror(errno));
	for (const struct mntent *m; (m = getmntent(mounts));) {
		int r;

		if (!can_store_output(m) || is_out_of_reach(root, m->mnt_dir))
			continue;
		r = mark(group, root, m->mnt_dir[1] ? m->mnt_dir + 1 : ".");
		if (r < 0)
			return err_set(e, r, "%.100s cannot be watched: %s", m->mnt_dir, strerror(-r));
		if (r > 0)
			(void)err_set(e, -ESTALE, "%.100s was mounted while it ran", m->mnt_dir);
		found_new |= r;
	}
	mark_unlisted(group, proc_path(pid, "root"));
	mark_unlisted(group, proc_path(pid, "cwd"));
	return found_new;
}

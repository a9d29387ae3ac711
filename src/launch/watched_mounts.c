/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See watched_mounts.h. */
#include "watched_mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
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

/* Removing an event that we never ask for succeeds only if there is a mark. */
static bool is_marked(int group, const char *path)
{
	return fanotify_mark(group, FAN_MARK_REMOVE | FAN_MARK_FILESYSTEM, FAN_ACCESS, AT_FDCWD, path) == 0;
}

static int add_mark(int group, const char *path)
{
	return fanotify_mark(group, FAN_MARK_ADD | FAN_MARK_FILESYSTEM, FAN_CLOSE_WRITE, AT_FDCWD, path) < 0 ? -errno
													     : 0;
}

static const struct watched_mount *find(const struct watched_mount *list, const void *id)
{
	while (list && memcmp(&list->id, id, sizeof(list->id)) != 0)
		list = list->next;
	return list;
}

/* Returns true if the directory's file system is on the list afterwards. The clone of a disk has the same id. */
static bool add_to_list(struct watched_mount **list, const char *path)
{
	const struct watched_mount *known;
	struct watched_mount *m;
	struct statfs fs;
	struct stat st;

	if (statfs(path, &fs) < 0 || stat(path, &st) < 0)
		return false;
	if (fs.f_type != EXT4_SUPER_MAGIC && fs.f_type != XFS_SUPER_MAGIC && fs.f_type != TMPFS_MAGIC)
		return false;
	known = find(*list, &fs.f_fsid);
	if (known)
		return known->device == st.st_dev;
	m = S_ISDIR(st.st_mode) ? malloc(sizeof(*m) + strlen(path) + 1) : nullptr;
	if (!m)
		return false;
	*m = (struct watched_mount){*list, fs.f_fsid, st.st_dev};
	memcpy(m->path, path, strlen(path) + 1);
	*list = m;
	return true;
}

/* Returns 1 if the mark is new, 0 or -errno. */
static int mark(struct watched_mount **list, const struct close_groups *groups, const char *path, bool may_be_local)
{
	bool has_handles = may_be_local && add_to_list(list, path);

	if (is_marked(groups->by_descriptor, path) || (has_handles && is_marked(groups->by_handle, path)))
		return 0;
	if (has_handles && add_mark(groups->by_handle, path) == 0)
		return 1;
	return add_mark(groups->by_descriptor, path) ?: 1;
}

/* A chroot's own file system is not listed, and no path may lead to that of the working directory. */
static void mark_unlisted(struct watched_mount **list, const struct close_groups *groups, const char *link)
{
	_cleanup_close_ int directory = open(link, O_PATH | O_CLOEXEC);

	if (lease_is_local(directory))
		(void)mark(list, groups, link, true);
}

int watched_mounts_update(struct watched_mount **list, const struct close_groups *groups, pid_t pid, struct err *e)
{
	_cleanup_close_ int root = open(proc_path(pid, "root"), O_PATH | O_CLOEXEC);
	_cleanup_fclose_ FILE *mounts = root < 0 ? nullptr : fopen(proc_path(pid, "mounts"), "re");
	int found_new = 0;

	if (!mounts)
		return err_set(e, -errno, "its mounts cannot be listed: %s", strerror(errno));
	watched_mounts_release(list);
	for (const struct mntent *m; (m = getmntent(mounts));) {
		bool has_server = !strncmp(m->mnt_type, "fuse", 4) || strchr(m->mnt_fsname, ':');
		char path[PATH_MAX];
		int r;

		if (!can_store_output(m) || is_out_of_reach(root, m->mnt_dir))
			continue;
		(void)snprintf(path, sizeof(path), "%s%s", proc_path(pid, "root"), m->mnt_dir);
		r = mark(list, groups, path, !has_server);
		if (r < 0)
			return err_set(e, r, "%.100s cannot be watched: %s", m->mnt_dir, strerror(-r));
		if (r > 0)
			(void)err_set(e, -ESTALE, "%.100s was mounted while it ran", m->mnt_dir);
		found_new |= r;
	}
	mark_unlisted(list, groups, proc_path(pid, "root"));
	mark_unlisted(list, groups, proc_path(pid, "cwd"));
	return found_new;
}

int watched_mounts_open(const struct watched_mount *list, struct fanotify_event_info_fid *file)
{
	const struct watched_mount *m = find(list, &file->fsid);
	_cleanup_close_ int directory = m ? open(m->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
	struct stat st;
	int fd;

	if (directory < 0 || fstat(directory, &st) < 0 || st.st_dev != m->device)
		return -ENODEV;
	fd = open_by_handle_at(directory, (void *)file->handle, O_PATH | O_CLOEXEC);
	return fd < 0 ? -errno : fd;
}

void watched_mounts_release(struct watched_mount **list)
{
	while (*list) {
		struct watched_mount *m = *list;

		*list = m->next;
		free(m);
	}
}

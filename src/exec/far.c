/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See far.h. A user may mount what he can see, in namespaces of his own: user_namespaces(7), mount_namespaces(7). */
#include "far.h"

#include <errno.h>
#include <fcntl.h>
#include <mntent.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>
#include "../base/cleanup.h"
#include "../files/files.h"
#include "../wire/reasons.h"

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
	FILE *mounts = *node ? setmntent("/proc/self/mounts", "re") : NULL;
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

static int write_once(const char *path, const char *text)
{
	_cleanup_close_ int fd = open(path, O_WRONLY | O_CLOEXEC);

	return fd < 0 || write(fd, text, strlen(text)) < 0 ? -errno : 0;
}

/* Mounts that only this process has; root needs no user namespace for them. */
static int own_mounts(void)
{
	uid_t uid = geteuid();
	gid_t gid = getegid();
	char map[64];
	int r;

	if (uid == 0)
		return unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_SLAVE | MS_REC, NULL) < 0 ? -errno : 0;
	if (unshare(CLONE_NEWUSER | CLONE_NEWNS) < 0)
		return -errno;
	(void)prctl(PR_SET_DUMPABLE, 1); /* else these files are root's */
	r = write_once("/proc/self/setgroups", "deny");
	(void)snprintf(map, sizeof(map), "%u %u 1", uid, uid);
	r = r < 0 ? r : write_once("/proc/self/uid_map", map);
	(void)snprintf(map, sizeof(map), "%u %u 1", gid, gid);
	return r < 0 ? r : write_once("/proc/self/gid_map", map);
}

/* Below /tmp it may be missing here: then there is a new /tmp, for this command alone, with nothing else in it. */
static int make_place(const char *top)
{
	struct stat st;

	if (stat(top, &st) == 0)
		return S_ISDIR(st.st_mode) ? 0 : -ENOTDIR;
	if (errno != ENOENT || strncmp(top, "/tmp/", 5) != 0)
		return -errno;
	return mount("godwit", "/tmp", "tmpfs", MS_NOSUID | MS_NODEV, "mode=1777") < 0 || mkdir(top, 0755) < 0 ? -errno
													       : 0;
}

int far_enter(const char *top, const struct place *want, const char *node, struct err *e)
{
	char from[2 * PATH_MAX], root[PATH_MAX], now[PATH_MAX];
	const char *dir = want->dir;
	struct stat st;
	int r = far_root(node, root);

	if (r < 0)
		return err_reason(e, REASON_DIRECTORY, r, "it does not see the files of %s (/mfs)", node);
	(void)snprintf(from, sizeof(from), "%s%s", root, top);
	r = own_mounts();
	if (r < 0)
		return err_reason(e, REASON_DIRECTORY, r, "users have no mounts of their own there: %s",
				  r == -ENOSPC ? "user.max_user_namespaces or user.max_mnt_namespaces is reached"
					       : strerror(-r));
	r = make_place(top);
	if (r < 0)
		return err_reason(e, REASON_DIRECTORY, r, "%.200s has no place there: %s", top, strerror(-r));
	if (mount(from, top, NULL, MS_BIND, NULL) < 0 || chdir(dir) < 0 || stat(".", &st) < 0)
		return err_reason(e, REASON_DIRECTORY, -errno, "%.200s of %s cannot be had there: %s", dir, node,
				  strerror(errno));
	if (st.st_ino != files_ino(node, want->dev, want->ino))
		return err_reason(e, REASON_DIRECTORY, -EXDEV, "%.200s is a directory that only this process has", dir);
	if (!getcwd(now, sizeof(now)) || strcmp(now, dir) != 0) /* by a link: names would differ in what is made */
		return err_reason(e, REASON_DIRECTORY, -EXDEV, "%.200s has another name there", dir);
	return 0;
}

/* Nobody waits for a file to be closed on its node. But statfs(2) always asks that node, and is answered last. */
void far_await_closes(void)
{
	struct statfs fs;

	(void)statfs(".", &fs);
}

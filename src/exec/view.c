/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See view.h. A view starts from this node's tree, or from an empty root if the caller's root is another file system.
 * Wherever either node has a mount point, the files may change sides, and each such change is one bind mount.
 */
#include "view.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "../base/confinement.h"
#include "../base/file.h"
#include "../files/files.h"
#include "../wire/reasons.h"
#include "far.h"
#include "mounts.h"

constexpr size_t BINDS_MAX = 512;
constexpr char BOOT_ID[] = "/proc/sys/kernel/random/boot_id";
constexpr char SHARED_MEMORY[] = "/dev/shm";

/* These describe the machine, or hold the sockets of its name services and its journal. */
static const char *const machine_dirs[] = {"/proc",      "/sys",       "/dev",         "/run/nscd",
					   "/run/nslcd", "/run/samba", "/run/systemd", "/var/lib/sss"};

struct bind {
	char *path;
	bool remote; /* The files are the caller's, through /mfs. */
	int fd; /* a detached copy of them */
};

struct plan {
	char root[PATH_MAX]; /* the caller's root in /mfs */
	char tree[PATH_MAX]; /* /mfs itself */
	const char *own[ARRAY_SIZE(machine_dirs) + 2]; /* the directories that stay this node's */
	size_t n_own;
	bool new_root;
	struct bind binds[BINDS_MAX]; /* parents first */
	size_t n;
};

static uint64_t digest_of(const struct mounts *t)
{
	uint64_t sum = getegid();

	for (const struct mounts_entry *m = t->list; m < t->list + t->n; m++)
		if (strncmp(m->type, "fuse.godwit", strlen("fuse.godwit")) != 0)
			sum = files_hash(files_hash(files_hash(files_hash(sum, m->id), m->dev), m->point), m->options);
	return sum | 1;
}

uint64_t view_digest()
{
	_cleanup_(mounts_release) struct mounts own = {};

	return mounts_read(&own, "/proc/self/mountinfo") < 0 ? 1 : digest_of(&own);
}

static uint64_t time_of(const char *path)
{
	struct stat st = {};

	(void)stat(path, &st);
	return (uint64_t)files_ns(st.st_mtim.tv_sec, st.st_mtim.tv_nsec);
}

uint64_t view_root_time()
{
	return time_of("/");
}

uint64_t view_server_time(const char *run)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/%s", run, FILES_SERVER_LOCK);
	return time_of(path);
}

/* ---- the plan ---------------------------------------------------------------------------------------------------- */

static int add_bind(struct plan *p, const char *path, bool remote)
{
	char *copy = p->n < BINDS_MAX ? strdup(path) : nullptr;

	if (!copy)
		return -E2BIG;
	p->binds[p->n++] = (struct bind){.path = copy, .remote = remote, .fd = -1};
	return 0;
}

static void list_own(struct plan *p, const struct view *v)
{
	for (size_t i = 0; i < ARRAY_SIZE(machine_dirs); i++)
		p->own[p->n_own++] = machine_dirs[i];
	p->own[p->n_own++] = v->run;
	p->own[p->n_own++] = p->tree;
}

static bool is_own(const struct plan *p, const char *path)
{
	for (size_t i = 0; i < p->n_own && !mounts_path_is_under(path, SHARED_MEMORY); i++)
		if (mounts_path_is_under(path, p->own[i]))
			return true;
	return false;
}

/* Returns true if the binds so far give the path to the caller. */
static bool is_remote(const struct plan *p, const char *path)
{
	for (size_t i = p->n; i--;)
		if (mounts_path_is_under(path, p->binds[i].path))
			return p->binds[i].remote;
	return p->new_root;
}

static bool is_one_kernel(const struct plan *p)
{
	char path[2 * PATH_MAX], theirs[80], ours[80];

	(void)snprintf(path, sizeof(path), "%s%s", p->root, BOOT_ID);
	return file_read_small(path, theirs, sizeof(theirs)) > 0 && file_read_small(BOOT_ID, ours, sizeof(ours)) > 0 &&
	       !strcmp(theirs, ours);
}

static int compare_paths(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static int plan_binds(struct plan *p, const struct mounts *theirs, const struct mounts *ours)
{
	_cleanup_free_ const char **points = calloc(theirs->n + ours->n + p->n_own + 1, sizeof(*points));
	bool one_kernel = is_one_kernel(p);
	size_t n = 0;
	int r = 0;

	if (!points)
		return -ENOMEM;
	points[n++] = SHARED_MEMORY;
	for (size_t i = 0; i < p->n_own; i++)
		points[n++] = p->own[i];
	for (size_t i = 0; i < theirs->n; i++)
		points[n++] = theirs->list[i].point;
	for (size_t i = 0; i < ours->n; i++)
		points[n++] = ours->list[i].point;
	qsort(points, n, sizeof(*points), compare_paths);
	p->new_root = !mounts_agree(theirs, ours, "/", one_kernel);
	for (size_t i = 0; i < n && r == 0; i++) {
		bool remote = !is_own(p, points[i]) && !mounts_agree(theirs, ours, points[i], one_kernel);

		if (remote != is_remote(p, points[i]))
			r = add_bind(p, points[i], remote);
	}
	return r;
}

/* /mfs shows the tree of the caller's node, so the caller must see that tree too. */
static int plan_whole_tree(struct plan *p, const struct view *v, struct err *e)
{
	_cleanup_(mounts_release) struct mounts theirs = {}, ours = {};
	char path[2 * PATH_MAX];
	int r;

	(void)snprintf(path, sizeof(path), "%s/proc/1/mountinfo", p->root);
	r = mounts_read(&theirs, path);
	if (r < 0)
		return err_reason(e, REASON_DIRECTORY, r, "it cannot read the files of %s through /mfs: %s", v->node,
				  strerror(-r));
	if (digest_of(&theirs) != v->digest)
		return err_reason(e, REASON_DIRECTORY, -EXDEV,
				  "it cannot give the command this process's files, as the process has mounts or a "
				  "group of its own");
	list_own(p, v);
	r = mounts_read(&ours, "/proc/self/mountinfo");
	if (r == 0)
		r = plan_binds(p, &theirs, &ours);
	return r < 0 ? err_reason(e, REASON_DIRECTORY, r, "the mounts cannot be compared: %s", strerror(-r)) : 0;
}

/* ---- mounting ---------------------------------------------------------------------------------------------------- */

static int copy_tree(const char *dir, const char *path)
{
	char whole[2 * PATH_MAX + 2];
	int fd;

	(void)snprintf(whole, sizeof(whole), "%s%s", dir, path);
	fd = open_tree(AT_FDCWD, whole, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE);
	return fd < 0 ? -errno : fd;
}

/* Mounts a detached tree, or passes on the error that came in its place. */
static int attach(int tree, int root, const char *path)
{
	struct open_how how = {.flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_IN_ROOT};
	_cleanup_close_ int target = tree < 0 ? -1 : (int)syscall(SYS_openat2, root, path, &how, sizeof(how));

	if (tree < 0)
		return tree;
	if (target < 0 || move_mount(tree, "", target, "", MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH) < 0)
		return -errno;
	return 0;
}

/* Mounts an empty directory, and returns it. Its source marks the namespace as a view. */
static int mount_empty(int root, const char *path, const char *mode)
{
	_cleanup_close_ int fs = fsopen("tmpfs", FSOPEN_CLOEXEC), fd = -1;
	int r;

	if (fs < 0 || fsconfig(fs, FSCONFIG_SET_STRING, "source", CONFINEMENT_VIEW, 0) < 0 ||
	    fsconfig(fs, FSCONFIG_SET_STRING, "mode", mode, 0) < 0 ||
	    fsconfig(fs, FSCONFIG_CMD_CREATE, nullptr, nullptr, 0) < 0)
		return -errno;
	fd = fsmount(fs, FSMOUNT_CLOEXEC, MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV);
	r = attach(fd < 0 ? -errno : fd, root, path);
	return r < 0 ? r : take_fd(&fd);
}

static int set_attributes(int tree, unsigned flags, uint64_t attributes)
{
	struct mount_attr a = {.attr_set = attributes};

	return mount_setattr(tree, "", AT_EMPTY_PATH | flags, &a, sizeof(a)) < 0 ? -errno : 0;
}

/* /mfs refuses a process with mounts of its own until it has the mark, which lies hidden below /proc. */
static int mark_namespace(int root)
{
	_cleanup_close_ int proc = copy_tree("", "/proc"), mark = mount_empty(root, "/proc", "755");

	return mark < 0 ? mark : attach(proc, root, "/proc");
}

static bool has_bind(const struct plan *p, const char *path)
{
	for (size_t i = 0; i < p->n; i++)
		if (!strcmp(p->binds[i].path, path))
			return true;
	return false;
}

static int copy_root_entry(const struct plan *p, int from, const char *name, int root)
{
	char path[NAME_MAX + 2], target[PATH_MAX] = "";
	_cleanup_close_ int tree = -1;
	struct stat st = {.st_mode = S_IFDIR};

	(void)snprintf(path, sizeof(path), "/%s", name);
	if (!is_own(p, path) && fstatat(from, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
		return errno == EACCES ? 0 : -errno;
	if (S_ISLNK(st.st_mode))
		return readlinkat(from, name, target, sizeof(target) - 1) < 0 || symlinkat(target, root, name) < 0
			   ? -errno
			   : 0;
	if (S_ISDIR(st.st_mode) ? mkdirat(root, name, 0555) < 0 : mknodat(root, name, S_IFREG, 0) < 0)
		return -errno;
	if (has_bind(p, path))
		return 0;
	tree = copy_tree(p->root, path);
	return attach(tree, root, path);
}

/* Makes a root with the entries of the caller's, and returns it. Mounts directly on /mfs would cost each path a round
 * trip, and the kernel drops them after a failed lookup. */
static int make_root(const struct plan *p, int old_root)
{
	_cleanup_closedir_ DIR *from = opendir(p->root);
	_cleanup_close_ int root = from ? mount_empty(old_root, "/", "755") : -errno;
	const struct dirent *de;
	int r = root < 0 ? root : 0;

	while (r == 0 && (errno = 0, de = readdir(from)))
		if (strcmp(de->d_name, ".") != 0 && strcmp(de->d_name, "..") != 0)
			r = copy_root_entry(p, dirfd(from), de->d_name, root);
	if (r == 0)
		r = errno ? -errno : set_attributes(root, 0, MOUNT_ATTR_RDONLY);
	return r < 0 ? r : take_fd(&root);
}

/* In this node's /mfs its own name leads to "/", which is the caller's in a view. So the view gets a /mfs of links into
 * the real one, and this node's tree beside it. Symbolic links in that tree would lead astray, and are not followed. */
static int replace_tree(const struct plan *p, int root, int tree, int own_root)
{
	_cleanup_close_ int top = mount_empty(root, p->tree, "755");
	_cleanup_closedir_ DIR *nodes = nullptr;
	const struct dirent *de;
	int r;

	if (top < 0 || mkdirat(top, ".all", 0555) < 0 || mkdirat(top, ".own", 0555) < 0)
		return top < 0 ? top : -errno;
	r = attach(tree, top, ".all");
	r = r < 0 ? r : set_attributes(own_root, AT_RECURSIVE, MOUNT_ATTR_NOSYMFOLLOW);
	r = r < 0 ? r : attach(own_root, top, ".own");
	nodes = r < 0 ? nullptr : fdopendir(openat(tree, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
	if (!nodes)
		return r < 0 ? r : -errno;
	while ((de = readdir(nodes))) {
		char target[NAME_MAX + 8] = "";
		bool is_place = !strcmp(de->d_name, "home") || !strcmp(de->d_name, "here");

		if (!is_place && readlinkat(tree, de->d_name, target, sizeof(target) - 1) < 0)
			continue;
		if (*target == '/')
			(void)strcpy(target, ".own");
		else
			(void)snprintf(target, sizeof(target), ".all/%s", de->d_name);
		if (symlinkat(target, top, de->d_name) < 0)
			return -errno;
	}
	return set_attributes(top, 0, MOUNT_ATTR_RDONLY);
}

static void copy_binds(struct plan *p, bool remote)
{
	for (struct bind *b = p->binds; b < p->binds + p->n; b++)
		if (b->remote == remote)
			b->fd = copy_tree(remote ? p->root : "", b->path);
}

/* Sets *ret_path to the path that has failed. */
static int mount_whole_tree(struct plan *p, int old_root, const char **ret_path)
{
	_cleanup_close_ int tree = -1, own_root = -1, new_root = -1;
	int root, r = 0;

	/* The copies of /mfs go on receiving its mounts. What this node mounts later must not hide a caller's file. */
	copy_binds(p, true);
	tree = copy_tree("", p->tree);
	own_root = copy_tree("", "/");
	new_root = p->new_root ? make_root(p, old_root) : -1;
	if (p->new_root && new_root < 0)
		return new_root;
	if (!p->new_root && mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) < 0)
		return -errno;
	root = p->new_root ? new_root : old_root;
	copy_binds(p, false);
	for (const struct bind *b = p->binds; b < p->binds + p->n; b++) {
		r = attach(b->fd, root, b->path);
		*ret_path = b->path;
		/* Where a directory of this node is missing or out of reach, the caller's stays. */
		if (r < 0 && (b->remote || (r != -ENOENT && r != -EACCES)))
			return r;
	}
	*ret_path = p->tree;
	r = own_root < 0 ? own_root : replace_tree(p, root, tree, own_root);
	if ((r < 0 && r != -ENOENT) || !p->new_root)
		return r;
	*ret_path = "/";
	return fchdir(root) < 0 || syscall(SYS_pivot_root, ".", ".") < 0 || umount2(".", MNT_DETACH) < 0 ? -errno : 0;
}

/* Below /tmp the directory may be missing here. Then the command gets a new /tmp with nothing else in it. */
static int mount_one_directory(const struct plan *p, int root, const char *top)
{
	_cleanup_close_ int tree = copy_tree(p->root, top), tmp = -1;

	if (access(top, F_OK) < 0 && errno == ENOENT && mounts_path_is_under(top, "/tmp")) {
		tmp = mount_empty(root, "/tmp", "1777");
		if (tmp < 0 || mkdir(top, 0755) < 0)
			return tmp < 0 ? tmp : -errno;
	}
	return attach(tree, root, top);
}

static int mount_view(struct plan *p, const struct view *v, struct err *e)
{
	const char *path = v->digest ? "/" : v->top;
	_cleanup_close_ int root = -1;
	int r;

	/* A set-user-ID program would trust files that the user has chosen. */
	if ((geteuid() != 0 && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0) || unshare(CLONE_NEWNS) < 0 ||
	    mount(nullptr, "/", nullptr, MS_REC | MS_SLAVE, nullptr) < 0 || (root = open("/", O_PATH | O_CLOEXEC)) < 0)
		return err_reason(e, REASON_DIRECTORY, -errno, "it cannot give a command mounts of its own: %s",
				  strerror(errno));
	r = mark_namespace(root);
	if (r == 0)
		r = v->digest ? mount_whole_tree(p, root, &path) : mount_one_directory(p, root, v->top);
	return r < 0 ? err_reason(e, REASON_DIRECTORY, r, "%.200s has no place there: %s", path, strerror(-r)) : 0;
}

static int fail_without_files(const struct view *v, struct err *e)
{
	return err_reason(e, REASON_DIRECTORY, -ENOENT, "it does not see the files of %s (/mfs)", v->node);
}

int view_enter(const struct view *v, struct err *e)
{
	_cleanup_free_ struct plan *p = calloc(1, sizeof(*p));
	_cleanup_close_ int root = -1;
	int r = p ? far_root(v->node, p->root) : -ENOMEM;

	if (r < 0 || (root = open(p->root, O_PATH | O_CLOEXEC)) < 0)
		return fail_without_files(v, e);
	(void)snprintf(p->tree, sizeof(p->tree), "%.*s", (int)(strrchr(p->root, '/') - p->root), p->root);
	if (v->digest)
		r = plan_whole_tree(p, v, e);
	if (r == 0)
		r = mount_view(p, v, e);
	for (struct bind *b = p->binds; b < p->binds + p->n; b++) {
		free(b->path);
		if (b->fd >= 0)
			(void)close(b->fd);
	}
	return r < 0 ? r : take_fd(&root);
}

int view_renew(const struct view *v, int root, struct err *e)
{
	bool is_dead = faccessat(root, ".", F_OK, 0) < 0 && errno == ENOTCONN;

	return is_dead ? fail_without_files(v, e) : 0;
}

int view_change_directory(const struct place *want, const char *node, struct err *e)
{
	char now[PATH_MAX];
	struct stat st;

	if (chdir(want->dir) < 0 || stat(".", &st) < 0)
		return err_reason(e, REASON_DIRECTORY, -errno, "%.200s of %s cannot be had there: %s", want->dir, node,
				  strerror(errno));
	if (st.st_ino != files_ino(node, want->dev, want->ino) && place_enter(want, e) < 0)
		return err_reason(e, REASON_DIRECTORY, -EXDEV, "%.200s is a directory that only this process has",
				  want->dir);
	if (!getcwd(now, sizeof(now)) ||
	    strcmp(now, want->dir) != 0) /* Its name may end up in what the command makes. */
		return err_reason(e, REASON_DIRECTORY, -EXDEV, "%.200s has another name there", want->dir);
	return 0;
}

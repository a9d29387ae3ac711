/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The questions about names, attributes and directories; see serve.h. */
#include "serving.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>
#include "../base/clock.h"

#define TREE_ROOT 1 /* the inode of /mfs itself, which is shown as an empty directory */

/* ---- entries ---------------------------------------------------------------------------------------------------- */

static int64_t ns_of(const struct statx_timestamp *t)
{
	return files_ns(t->tv_sec, t->tv_nsec);
}

static int look(int dir, const char *path, int flags, struct wire_file_entry *ret)
{
	struct statx x;

	if (statx(dir, path, flags | AT_SYMLINK_NOFOLLOW, STATX_BASIC_STATS | STATX_BTIME, &x) < 0)
		return -errno;
	*ret = (struct wire_file_entry){
	    .dev = makedev(x.stx_dev_major, x.stx_dev_minor),
	    .ino = x.stx_ino,
	    .born_ns = x.stx_mask & STATX_BTIME ? (uint64_t)ns_of(&x.stx_btime) : 0,
	    .mode = x.stx_mode,
	    .links = x.stx_nlink,
	    .uid = x.stx_uid,
	    .gid = x.stx_gid,
	    .rdev = makedev(x.stx_rdev_major, x.stx_rdev_minor),
	    .size = x.stx_size,
	    .blocks = x.stx_blocks,
	    .atime_ns = ns_of(&x.stx_atime),
	    .mtime_ns = ns_of(&x.stx_mtime),
	    .ctime_ns = ns_of(&x.stx_ctime),
	};
	if (!(S_ISDIR(x.stx_mode) && x.stx_ino == TREE_ROOT) && serving_is_tree(ret->dev))
		return -EACCES;
	return 0;
}

bool serving_leads_elsewhere(const char *path, bool directory, uint64_t identity)
{
	const char *end = directory ? strrchr(path, '/') : strchr(path, '\0');
	struct wire_file_entry e = {0};
	char part[PATH_MAX + 1];

	if (!identity || !end || end == path)
		return false;
	(void)snprintf(part, sizeof(part), "%.*s", (int)(end - path), path);
	return look(AT_FDCWD, part, 0, &e) == 0 &&
	       files_identity(e.dev, e.ino) != identity; /* the question itself finds any error */
}

static bool is_behind(const struct asked *q, uint64_t identity)
{
	for (size_t i = 0; i < q->n_behind; i++)
		if (q->behind[i] == identity)
			return true;
	return false;
}

static bool leads_behind(const struct asked *q, int dir, const char *path, int flags)
{
	struct wire_file_entry e = {0};

	return look(dir, path, flags, &e) == 0 && is_behind(q, files_identity(e.dev, e.ino));
}

bool serving_is_behind(const struct asked *q)
{
	return q->n_behind && ((q->m->what == FILES_MAY && is_behind(q, q->m->size)) ||
			       (q->second >= 0 && leads_behind(q, q->second, "", AT_EMPTY_PATH)) ||
			       (!q->f && leads_behind(q, AT_FDCWD, q->path, 0)) ||
			       (q->m->what == FILES_RENAME && leads_behind(q, AT_FDCWD, q->other, 0)));
}

/* Of a path, or an open file. */
static uint8_t is_plain(int fd, const char *path)
{
	return (path ? llistxattr(path, nullptr, 0) : flistxattr(fd, nullptr, 0)) == 0;
}

static bool is_root(const char *path)
{
	struct statx x, root;

	return statx(AT_FDCWD, path, 0, STATX_INO | STATX_MNT_ID, &x) == 0 &&
	       statx(AT_FDCWD, "/", 0, STATX_INO | STATX_MNT_ID, &root) == 0 && x.stx_mnt_id == root.stx_mnt_id &&
	       x.stx_ino == root.stx_ino;
}

/* Copies the target of the link at path to ret, without each ".." that is taken in the root directory. */
static void clamp(const char *path, const char *target, char *ret)
{
	char walked[2 * PATH_MAX + 1];
	const char *slash = strrchr(path, '/');
	size_t start = *target == '/' || !slash ? 0 : (size_t)(slash + 1 - path), at = start;

	memcpy(walked, path, start);
	walked[at] = '\0';
	for (size_t name, n; *target; target += n) {
		name = strcspn(target, "/");
		n = name + strspn(target + name, "/");
		if (name == 2 && !strncmp(target, "..", 2) && is_root(walked))
			continue;
		memcpy(walked + at, target, n);
		at += n;
		walked[at] = '\0';
	}
	(void)stpcpy(ret, at > start ? walked + start : ".");
}

/* The other node's kernel keeps the target of a symbolic link. In /proc and /sys targets change, so each one makes the
 * link another file. */
static void add_target(struct scratch *s, struct asked *q, const char *path)
{
	char *target = (char *)s->data, *clamped;
	ssize_t n = readlink(path, target, PATH_MAX - 1);

	if (n <= 0)
		return;
	target[n] = '\0';
	clamped = target + n + 1;
	clamp(path, target, clamped);
	s->entries[0].born_ns = files_hash(files_hash(s->entries[0].born_ns, target), clamped);
	q->a->data = (struct wire_bytes){s->data, (size_t)n + strlen(clamped) + 2};
}

int serving_add_entry(struct scratch *s, struct asked *q, const char *path)
{
	int r = q->f ? look(q->f->fd, "", AT_EMPTY_PATH, &s->entries[0]) : look(AT_FDCWD, path, 0, &s->entries[0]);

	if (r < 0)
		return r;
	if (!q->f && S_ISLNK(s->entries[0].mode))
		add_target(s, q, path);
	s->entries[0].plain = is_plain(q->f ? q->f->fd : -1, q->f ? nullptr : path);
	q->a->entries = (struct wire_list){.items = s->entries, .count = 1};
	return 0;
}

int serve_look(struct scratch *s, struct asked *q)
{
	static thread_local struct stat root;

	if (!root.st_mode && stat("/", &root) < 0)
		return -errno;
	q->a->value = root.st_dev;
	return serving_add_entry(s, q, q->path);
}

static int change_size(const struct asked *q)
{
	int fd, r;

	if (q->f)
		return ftruncate(q->f->fd, (off_t)q->m->size) < 0 ? -errno : 0;
	fd = open(q->path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return errno == EWOULDBLOCK ? LATER : -errno;
	r = ftruncate(fd, (off_t)q->m->size) < 0 ? -errno : 0;
	(void)close(fd);
	return r;
}

static struct timespec time_of(const struct asked *q, unsigned bit, int64_t ns)
{
	int64_t sec = ns / (int64_t)NSEC_PER_SEC, rest = ns % (int64_t)NSEC_PER_SEC;

	if (!(q->m->flags & bit))
		return (struct timespec){.tv_nsec = UTIME_OMIT};
	if (ns == FILES_NOW)
		return (struct timespec){.tv_nsec = UTIME_NOW};
	return rest < 0 ? (struct timespec){sec - 1, rest + (int64_t)NSEC_PER_SEC} : (struct timespec){sec, rest};
}

/* The owner first: to change it takes the set-user-ID bit away. */
int serve_change(struct scratch *s, struct asked *q)
{
	const struct wire_files_ask *m = q->m;
	const struct timespec times[] = {time_of(q, FILES_ATIME, m->atime_ns), time_of(q, FILES_MTIME, m->mtime_ns)};
	uid_t uid = m->flags & FILES_UID ? m->uid : (uid_t)-1;
	gid_t gid = m->flags & FILES_GID ? m->gid : (gid_t)-1;
	int r = m->flags & FILES_SIZE ? change_size(q) : 0;

	if (r == 0 && m->flags & (FILES_UID | FILES_GID))
		r = (q->f ? fchown(q->f->fd, uid, gid) : lchown(q->path, uid, gid)) < 0 ? -errno : 0;
	if (r == 0 && m->flags & FILES_MODE)
		r = (q->f ? fchmod(q->f->fd, m->mode & 07777) : chmod(q->path, m->mode & 07777)) < 0 ? -errno : 0;
	if (r == 0 && m->flags & (FILES_ATIME | FILES_MTIME))
		r = (q->f ? futimens(q->f->fd, times) : utimensat(AT_FDCWD, q->path, times, AT_SYMLINK_NOFOLLOW)) < 0
			? -errno
			: 0;
	return r ? r : serving_add_entry(s, q, q->path);
}

mode_t serving_take_umask(const struct asked *q)
{
	(void)umask(q->m->uid & 0777);
	return q->m->mode | (q->m->uid & 0777);
}

int serve_make(struct scratch *s, struct asked *q)
{
	mode_t mode = serving_take_umask(q);
	int r;

	if (S_ISDIR(q->m->mode))
		r = mkdir(q->path, mode & 07777);
	else if (S_ISLNK(q->m->mode))
		r = symlink(q->other, q->path);
	else
		r = mknod(q->path, mode, (dev_t)q->m->at);
	return r < 0 ? -errno : serving_add_entry(s, q, q->path);
}

int serve_remove(struct scratch *s, struct asked *q)
{
	return unlinkat(AT_FDCWD, q->path, (int)q->m->flags & AT_REMOVEDIR) < 0 ? -errno : 0;
}

int serve_rename(struct scratch *s, struct asked *q)
{
	return renameat2(AT_FDCWD, q->path, AT_FDCWD, q->other, q->m->flags) < 0 ? -errno : 0;
}

int serve_link(struct scratch *s, struct asked *q)
{
	return linkat(AT_FDCWD, q->path, AT_FDCWD, q->other, 0) < 0 ? -errno : serving_add_entry(s, q, q->other);
}

int serve_may(struct scratch *s, struct asked *q)
{
	return faccessat(AT_FDCWD, q->path, (int)q->m->mode & 7, AT_SYMLINK_NOFOLLOW) < 0 ? -errno : 0;
}

int serve_space(struct scratch *s, struct asked *q)
{
	struct statvfs v;

	if (statvfs(q->path, &v) < 0)
		return -errno;
	const uint64_t all[] = {v.f_bsize, v.f_frsize, v.f_blocks, v.f_bfree, v.f_bavail, v.f_files,
				v.f_ffree, v.f_favail, v.f_fsid,   v.f_flag,  v.f_namemax};

	memcpy(s->data, all, sizeof(all));
	q->a->data = (struct wire_bytes){s->data, sizeof(all)};
	return 0;
}

/* The pids 0 and -1 would mean this executor's group, and all of the user's processes. */
int serve_kill(struct scratch *s, struct asked *q)
{
	pid_t pid = (pid_t)q->m->flags;

	if (pid == 0 || pid == -1)
		return -EINVAL;
	return kill(pid, (int)q->m->mode) < 0 ? -errno : 0;
}

/* ---- extended attributes ---------------------------------------------------------------------------------------- */

int serving_give_data(const struct scratch *s, struct asked *q, ssize_t n)
{
	q->a->data = (struct wire_bytes){s->data, n > 0 ? (size_t)n : 0};
	return n < 0 ? -errno : 0;
}

int serve_get(struct scratch *s, struct asked *q)
{
	return serving_give_data(s, q,
				 q->f ? fgetxattr(q->f->fd, q->other, s->data, sizeof(s->data))
				      : lgetxattr(q->path, q->other, s->data, sizeof(s->data)));
}

int serve_get_all(struct scratch *s, struct asked *q)
{
	return serving_give_data(s, q,
				 q->f ? flistxattr(q->f->fd, (char *)s->data, sizeof(s->data))
				      : llistxattr(q->path, (char *)s->data, sizeof(s->data)));
}

int serve_set(struct scratch *s, struct asked *q)
{
	const struct wire_bytes *d = &q->m->data;

	return lsetxattr(q->path, q->other, d->data, d->len, (int)q->m->flags) < 0 ? -errno : 0;
}

int serve_unset(struct scratch *s, struct asked *q)
{
	return lremovexattr(q->path, q->other) < 0 ? -errno : 0;
}

/* ---- directories ------------------------------------------------------------------------------------------------ */

static int open_dir(struct asked *q)
{
	_cleanup_close_ int fd = open(q->path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	struct opened *f = q->opens;
	struct wire_file_entry e = {0};
	int r = fd < 0 ? -errno : look(fd, "", AT_EMPTY_PATH, &e);

	if (r < 0)
		return r;
	f->dir = fdopendir(fd);
	if (!f->dir)
		return -ENOMEM;
	f->fd = take_fd(&fd);
	f->identity = files_identity(e.dev, e.ino);
	f->hidden = serving_is_tree(e.dev);
	if (q->m->flags & FILES_TRY_LOCK && (flock(f->fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK))
		q->a->kept = FILES_LOCKED;
	q->f = f;
	return 0;
}

static void look_in(const struct asked *q, const struct dirent *d, struct wire_file_entry *ret)
{
	char path[32 + NAME_MAX];
	int dir = q->f->fd;

	if (look(dir, d->d_name, 0, ret) < 0 || is_behind(q, files_identity(ret->dev, ret->ino))) {
		*ret = (struct wire_file_entry){.ino = d->d_ino, .mode = DTTOIF(d->d_type)};
		return;
	}
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d/%s", dir, d->d_name);
	ret->plain = is_plain(-1, path); /* ls -l asks twice for each name */
}

int serve_list(struct scratch *s, struct asked *q)
{
	const struct dirent *d;
	uint32_t n = 0;
	int r = q->opens ? open_dir(q) : q->f ? 0 : -EBADF;

	if (r < 0)
		return r;
	/* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): -errno is negative */
	if (!q->f->dir)
		return -ENOTDIR;
	q->a->value = 1;
	if (q->f->hidden)
		return 0;
	if (q->m->at != q->f->dir_at)
		seekdir(q->f->dir, (long)q->m->at);
	for (errno = 0; n < LIST_ENTRIES && (d = readdir(q->f->dir)); n++, errno = 0) {
		struct wire_file_entry *e = &s->entries[n];

		look_in(q, d, e);
		(void)snprintf(s->names[n], sizeof(s->names[n]), "%s", d->d_name);
		e->name = wire_str(s->names[n]);
		e->next = q->f->dir_at = (uint64_t)d->d_off;
	}
	q->a->entries = (struct wire_list){.items = s->entries, .count = n};
	q->a->value = n < LIST_ENTRIES;
	return n < LIST_ENTRIES && errno ? -errno : 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See serve.h. One function for each question of files.h, and a table of them. A question that cannot be answered yet
 * is kept as it came and asked again: an open() that another node has to give a file up for, a read while much waits to
 * be sent.
 */
#include "serve.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../base/file.h"
#include "../base/sock.h"
#include "../wire/ticket.h"
#include "awake.h"
#include "files.h"
#include "locks.h"
#include "wal.h"

#define LIST_ENTRIES 512
#define OUT_MOST (16U << 20) /* bytes that wait to be sent: then reads wait, too */
#define AGAIN_NS (2 * NSEC_PER_MSEC)
#define AGAIN_MOST_NS (60 * NSEC_PER_SEC) /* the kernel takes a lease back after 45 s */
#define SETTLED_NS (20 * NSEC_PER_MSEC) /* times of files were that coarse before Linux 6.13 */

/* What a function gives besides 0 and -errno. */
#define LATER 1
#define SILENT 2

struct opened {
	int fd; /* -1: this number is free */
	DIR *dir; /* has the fd */
	uint64_t dir_at;
	bool kept; /* a lease: the other node may have its content */
	bool wanted; /* it was told to give that up */
	struct wal_claim *claim;
	uint64_t secret[2]; /* of its ticket; zeros: it has none */
};

struct later {
	struct later *next;
	uint64_t until_ns;
	size_t len;
	uint8_t body[];
};

struct serve {
	struct loop *loop;
	struct buf *out;
	void (*said)(void *arg);
	void *arg;
	struct awake awake;
	struct opened *files;
	uint32_t cap;
	struct locker *lockers;
	struct wal_claim *claims;
	struct later *later, **last;
	struct loop_watch *again, *synced_watch;
	uint64_t tickets; /* names the socket for them; 0: there is none yet */
	int synced[2]; /* pipe: what threads have brought to the disk */
	struct wire_file_entry entries[LIST_ENTRIES];
	char names[LIST_ENTRIES][NAME_MAX + 1];
	uint8_t data[FILES_XATTR_MAX];
};

struct sync {
	uint32_t id;
	int fd, error, to;
	bool data_only;
};

/* A question as its function sees it. */
struct asked {
	const struct wire_files_ask *m;
	struct wire_files_answer *a;
	struct opened *f; /* NULL: none was named */
	char path[PATH_MAX + 1], other[PATH_MAX + 1];
};

/* ---- entries ---------------------------------------------------------------------------------------------------- */

static int64_t ns_of(const struct statx_timestamp *t)
{
	return files_ns(t->tv_sec, t->tv_nsec);
}

/* The other node's kernel keeps where a symbolic link leads to, and may cut that to its size. In /proc and /sys links
 * have no true size, and change: so each target makes it another file. */
static void look_at_link(int dir, const char *path, struct wire_file_entry *e)
{
	char to[PATH_MAX] = "";
	ssize_t n = readlinkat(dir, path, to, sizeof(to) - 1);

	e->size = n < 0 ? e->size : (uint64_t)n;
	e->born_ns = files_hash(e->born_ns, to);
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
	if (S_ISLNK(x.stx_mode))
		look_at_link(dir, path, ret);
	return 0;
}

/* Of a path, or an open file. */
static uint8_t is_plain(int fd, const char *path)
{
	return (path ? llistxattr(path, NULL, 0) : flistxattr(fd, NULL, 0)) == 0;
}

/* Puts the entry of the file into the answer. */
static int add_entry(struct serve *s, struct asked *q, const char *path)
{
	int r = q->f ? look(q->f->fd, "", AT_EMPTY_PATH, &s->entries[0]) : look(AT_FDCWD, path, 0, &s->entries[0]);

	if (r < 0)
		return r;
	s->entries[0].plain = is_plain(q->f ? q->f->fd : -1, q->f ? NULL : path);
	q->a->entries = (struct wire_list){.items = s->entries, .count = 1};
	return 0;
}

static int on_look(struct serve *s, struct asked *q)
{
	return add_entry(s, q, q->path);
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
static int on_change(struct serve *s, struct asked *q)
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
	return r ? r : add_entry(s, q, q->path);
}

static int on_text(struct serve *s, struct asked *q)
{
	ssize_t n = readlink(q->path, (char *)s->data, PATH_MAX);

	q->a->data = (struct wire_bytes){s->data, n > 0 ? (size_t)n : 0};
	return n < 0 ? -errno : 0;
}

static int on_make(struct serve *s, struct asked *q)
{
	int r;

	if (S_ISDIR(q->m->mode))
		r = mkdir(q->path, q->m->mode & 07777);
	else if (S_ISLNK(q->m->mode))
		r = symlink(q->other, q->path);
	else
		r = mknod(q->path, q->m->mode, (dev_t)q->m->at);
	return r < 0 ? -errno : add_entry(s, q, q->path);
}

static int on_remove(struct serve *s, struct asked *q)
{
	return unlinkat(AT_FDCWD, q->path, (int)q->m->flags & AT_REMOVEDIR) < 0 ? -errno : 0;
}

static int on_rename(struct serve *s, struct asked *q)
{
	return renameat2(AT_FDCWD, q->path, AT_FDCWD, q->other, q->m->flags) < 0 ? -errno : 0;
}

static int on_link(struct serve *s, struct asked *q)
{
	return linkat(AT_FDCWD, q->path, AT_FDCWD, q->other, 0) < 0 ? -errno : add_entry(s, q, q->other);
}

static int on_may(struct serve *s, struct asked *q)
{
	return faccessat(AT_FDCWD, q->path, (int)q->m->mode & 7, AT_SYMLINK_NOFOLLOW) < 0 ? -errno : 0;
}

static int on_space(struct serve *s, struct asked *q)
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

/* ---- extended attributes ---------------------------------------------------------------------------------------- */

static int give_data(const struct serve *s, struct asked *q, ssize_t n)
{
	q->a->data = (struct wire_bytes){s->data, n > 0 ? (size_t)n : 0};
	return n < 0 ? -errno : 0;
}

static int on_get(struct serve *s, struct asked *q)
{
	return give_data(s, q,
			 q->f ? fgetxattr(q->f->fd, q->other, s->data, sizeof(s->data))
			      : lgetxattr(q->path, q->other, s->data, sizeof(s->data)));
}

static int on_get_all(struct serve *s, struct asked *q)
{
	return give_data(s, q,
			 q->f ? flistxattr(q->f->fd, (char *)s->data, sizeof(s->data))
			      : llistxattr(q->path, (char *)s->data, sizeof(s->data)));
}

static int on_set(struct serve *s, struct asked *q)
{
	const struct wire_bytes *d = &q->m->data;

	return lsetxattr(q->path, q->other, d->data, d->len, (int)q->m->flags) < 0 ? -errno : 0;
}

static int on_unset(struct serve *s, struct asked *q)
{
	return lremovexattr(q->path, q->other) < 0 ? -errno : 0;
}

/* ---- open files ------------------------------------------------------------------------------------------------- */

static struct opened *file_at(const struct serve *s, uint32_t number)
{
	return number && number < s->cap && s->files[number].fd >= 0 ? &s->files[number] : NULL;
}

/* A number that is free, as the caller says. */
static int take_number(struct serve *s, uint32_t number, struct opened **ret)
{
	uint32_t cap = s->cap ? s->cap : 64;
	struct opened *more;

	if (!number || number >= FILES_OPEN_MAX || file_at(s, number))
		return -EPROTO;
	while (cap <= number)
		cap *= 2;
	if (cap > s->cap) {
		more = reallocarray(s->files, cap, sizeof(*more));
		if (!more)
			return -ENOMEM;
		for (uint32_t i = s->cap; i < cap; i++)
			more[i] = (struct opened){.fd = -1};
		s->files = more;
		s->cap = cap;
	}
	*ret = &s->files[number];
	return 0;
}

static bool may_be_kept(int fd, int flags)
{
	return (flags & O_ACCMODE) == O_RDONLY && file_leases_tell_all(fd) && fcntl(fd, F_SETLEASE, F_RDLCK) == 0;
}

/* Is there so little room that a write may fail? Then the caller waits for each. */
static uint8_t is_short(int fd)
{
	struct statfs fs;

	return fstatfs(fd, &fs) < 0 || (uint64_t)fs.f_bavail * (uint64_t)fs.f_bsize < FILES_ROOM ? FILES_SHORT : 0;
}

static int on_open(struct serve *s, struct asked *q)
{
	const int may = O_ACCMODE | O_CREAT | O_EXCL | O_TRUNC | O_APPEND | O_SYNC | O_DSYNC | O_NOATIME;
	int flags = (int)q->m->flags & may, r;
	const struct wire_file_entry *e = s->entries;
	const struct opened *like;
	struct opened *f;
	ssize_t n = 0;
	int fd;

	r = take_number(s, q->m->file, &f);
	if (r < 0)
		return r;
	like = file_at(s, (uint32_t)q->m->to);
	if (like)
		(void)snprintf(q->path, sizeof(q->path), "/proc/self/fd/%d", like->fd);
	fd = open(q->path, flags | (like ? 0 : O_NOFOLLOW) | O_NONBLOCK | O_NOCTTY | O_CLOEXEC, q->m->mode & 07777);
	if (fd < 0)
		return errno == EWOULDBLOCK ? LATER : -errno;
	*f = (struct opened){.fd = fd, .kept = may_be_kept(fd, flags)};
	q->f = f;
	r = add_entry(s, q, NULL);
	if (r == 0 && !S_ISREG(e->mode))
		r = -ENXIO;
	if (r < 0) {
		(void)close(fd);
		*f = (struct opened){.fd = -1};
		return r;
	}
	if ((flags & O_ACCMODE) == O_RDWR && wal_is_index(q->path)) {
		f->claim = wal_claim(&s->claims, fd);
		q->a->kept = is_short(fd) | (f->claim ? FILES_CLAIMED : FILES_BARRED);
		return 0;
	}
	if (!f->kept) {
		q->a->kept = (flags & O_ACCMODE) == O_RDONLY ? 0 : is_short(fd);
		return 0;
	}
	q->a->kept = FILES_KEPT | FILES_TICKETS |
		     (clock_real_ns() > (uint64_t)e->ctime_ns + SETTLED_NS ? FILES_SETTLED : 0);
	if (e->size && e->size <= FILES_SMALL)
		n = pread(fd, s->data, sizeof(s->data), 0);
	q->a->data = (struct wire_bytes){s->data, n > 0 ? (size_t)n : 0};
	return 0;
}

static int on_close(struct serve *s, struct asked *q)
{
	locks_end_file(&s->lockers, q->f->fd);
	wal_release(&s->claims, q->f->claim);
	if (q->f->secret[0]) { /* an agent may have it open still */
		(void)fcntl(q->f->fd, F_SETLEASE, F_UNLCK);
		(void)flock(q->f->fd, LOCK_UN);
	}
	if (q->f->dir)
		(void)closedir(q->f->dir);
	else
		(void)close(q->f->fd);
	*q->f = (struct opened){.fd = -1};
	return SILENT;
}

/* The answer's place is where the bytes go to at once. */
static int on_read(struct serve *s, struct asked *q)
{
	size_t size = q->m->size < FILES_DATA_MAX ? (size_t)q->m->size : FILES_DATA_MAX, before = s->out->len;
	uint8_t *to;
	ssize_t n;

	if (before > OUT_MOST)
		return LATER;
	if (wire_files_answer_encode_reserve(q->a, size, s->out, &to) < 0)
		return -ENOMEM;
	n = pread(q->f->fd, to, size, (off_t)q->m->at);
	if (n == (ssize_t)size)
		return SILENT;
	q->a->error = n < 0 ? -errno : 0;
	s->out->len = before; /* the same again, shorter: what was read stays in its place */
	return wire_files_answer_encode_reserve(q->a, n > 0 ? (size_t)n : 0, s->out, &to) < 0 ? -ENOMEM : SILENT;
}

static int on_write(struct serve *s, struct asked *q)
{
	const struct wire_bytes *d = &q->m->data;
	size_t done = 0;

	q->a->kept = is_short(q->f->fd);

	while (done < d->len) {
		ssize_t n = pwrite(q->f->fd, d->data + done, d->len - done, (off_t)(q->m->at + done));

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0) {
			q->a->value = done;
			return done ? 0 : n < 0 ? -errno : -EIO;
		}
		done += (size_t)n;
	}
	q->a->value = done;
	return 0;
}

static int on_allocate(struct serve *s, struct asked *q)
{
	return fallocate(q->f->fd, (int)q->m->flags, (off_t)q->m->at, (off_t)q->m->size) < 0 ? -errno : 0;
}

static int on_seek(struct serve *s, struct asked *q)
{
	off_t to = lseek(q->f->fd, (off_t)q->m->at, (int)q->m->flags);

	q->a->value = to < 0 ? 0 : (uint64_t)to;
	return to < 0 ? -errno : 0;
}

/* A part at a time, for others are to be served as well. */
static int on_copy(struct serve *s, struct asked *q)
{
	const struct opened *to = file_at(s, q->m->flags);
	off_t in = (off_t)q->m->at, out = (off_t)q->m->to;
	uint64_t most = 64U << 20;
	ssize_t n;

	if (!to)
		return -EPROTO;
	n = copy_file_range(q->f->fd, &in, to->fd, &out, q->m->size < most ? q->m->size : most, 0);
	q->a->value = n < 0 ? 0 : (uint64_t)n;
	return n < 0 ? -errno : 0;
}

/* ---- fsync: may take long, and is not to hold up the others ----------------------------------------------------- */

static void *sync_thread(void *arg)
{
	struct sync *y = arg;

	y->error = (y->data_only ? fdatasync(y->fd) : fsync(y->fd)) < 0 ? -errno : 0;
	(void)close(y->fd);
	(void)!write(y->to, &y, sizeof(y)); /* it has room for all of them */
	return NULL;
}

static void synced(void *arg, int fd, uint32_t events)
{
	struct serve *s = arg;
	struct wire_files_answer a = {0};
	struct sync *y;

	while (read(fd, &y, sizeof(y)) == sizeof(y)) {
		a.id = y->id;
		a.error = y->error;
		free(y);
		(void)!wire_files_answer_encode(&a, s->out);
	}
	s->said(s->arg);
}

static int on_sync(struct serve *s, struct asked *q)
{
	struct sync *y = malloc(sizeof(*y));
	pthread_attr_t attr;
	pthread_t thread;
	int r = ENOMEM;

	if (y) {
		*y = (struct sync){.id = q->m->id,
				   .fd = fcntl(q->f->fd, F_DUPFD_CLOEXEC, 0),
				   .to = s->synced[1],
				   .data_only = q->m->flags & 1};
		(void)pthread_attr_init(&attr);
		(void)pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
		r = y->fd < 0 ? EMFILE : pthread_create(&thread, &attr, sync_thread, y);
		(void)pthread_attr_destroy(&attr);
	}
	if (r == 0)
		return SILENT;
	if (y && y->fd >= 0)
		(void)close(y->fd);
	free(y);
	return (q->m->flags & 1 ? fdatasync(q->f->fd) : fsync(q->f->fd)) < 0 ? -errno : 0;
}

/* ---- directories ------------------------------------------------------------------------------------------------ */

static int open_dir(struct serve *s, struct asked *q)
{
	struct opened *f;
	int r = take_number(s, q->m->file, &f), fd;

	if (r < 0)
		return r;
	fd = open(q->path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	*f = (struct opened){.fd = fd, .dir = fdopendir(fd)};
	if (!f->dir) {
		(void)close(take_fd(&f->fd));
		return -ENOMEM;
	}
	q->f = f;
	return 0;
}

static void look_in(int dir, const struct dirent *d, struct wire_file_entry *ret)
{
	char path[32 + NAME_MAX];

	if (look(dir, d->d_name, 0, ret) < 0) {
		*ret = (struct wire_file_entry){.ino = d->d_ino, .mode = DTTOIF(d->d_type)};
		return;
	}
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d/%s", dir, d->d_name);
	ret->plain = is_plain(-1, path); /* ls -l asks twice for each name */
}

static int on_list(struct serve *s, struct asked *q)
{
	const struct dirent *d;
	uint32_t n = 0;
	int r = q->f ? 0 : open_dir(s, q);

	if (r < 0)
		return r;
	/* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): -errno is negative */
	if (!q->f->dir)
		return -ENOTDIR;
	if (q->m->at != q->f->dir_at)
		seekdir(q->f->dir, (long)q->m->at);
	for (errno = 0; n < LIST_ENTRIES && (d = readdir(q->f->dir)); n++) {
		struct wire_file_entry *e = &s->entries[n];

		look_in(dirfd(q->f->dir), d, e);
		(void)snprintf(s->names[n], sizeof(s->names[n]), "%s", d->d_name);
		e->name = wire_str(s->names[n]);
		e->next = q->f->dir_at = (uint64_t)d->d_off;
	}
	q->a->entries = (struct wire_list){.items = s->entries, .count = n};
	q->a->value = n < LIST_ENTRIES;
	return n < LIST_ENTRIES && errno ? -errno : 0;
}

/* ---- locks ------------------------------------------------------------------------------------------------------ */

static struct flock lock_of(const struct asked *q)
{
	return (struct flock){.l_type = (short)q->m->mode,
			      .l_whence = SEEK_SET,
			      .l_start = (off_t)(q->m->at + (q->f->claim ? WAL_SHIFT : 0)),
			      .l_len = (off_t)q->m->size};
}

static int on_lock(struct serve *s, struct asked *q)
{
	struct flock l = lock_of(q);
	int fd = locks_of(&s->lockers, q->m->owner, q->f->fd);

	return fd < 0 ? fd : fcntl(fd, F_OFD_SETLK, &l) < 0 ? -errno : 0;
}

static int on_lock_test(struct serve *s, struct asked *q)
{
	struct flock l = lock_of(q);
	int fd = locks_of(&s->lockers, q->m->owner, q->f->fd);

	if (fd < 0 || fcntl(fd, F_OFD_GETLK, &l) < 0)
		return fd < 0 ? fd : -errno;
	if (q->f->claim)
		l.l_start &= (off_t)(WAL_SHIFT - 1);
	const uint64_t all[] = {(uint64_t)l.l_type, (uint64_t)l.l_start, (uint64_t)l.l_len, (uint64_t)l.l_pid};

	memcpy(s->data, all, sizeof(all));
	q->a->data = (struct wire_bytes){s->data, sizeof(all)};
	return 0;
}

static int on_unlock(struct serve *s, struct asked *q)
{
	locks_end_owner(&s->lockers, q->m->owner, q->f->fd);
	return 0;
}

static int on_lock_all(struct serve *s, struct asked *q)
{
	return flock(q->f->fd, (int)q->m->flags | LOCK_NB) < 0 ? -errno : 0;
}

/* ---- what others keep ------------------------------------------------------------------------------------------- */

void serve_wanted(struct serve *s)
{
	struct wire_files_wanted m = {.id = 0};

	for (m.file = 1; m.file < s->cap; m.file++) {
		struct opened *f = &s->files[m.file];

		if (f->fd < 0 || !f->kept || f->wanted || fcntl(f->fd, F_GETLEASE) == F_RDLCK)
			continue;
		f->wanted = true;
		(void)!wire_files_wanted_encode(&m, s->out);
	}
	s->said(s->arg);
}

static void ticket_shown(void *arg, int fd, uint32_t events)
{
	_cleanup_close_ int to = -1;
	struct ticket t = {0};
	const struct opened *f = sock_recv_fd(fd, &t, sizeof(t), &to) == sizeof(t) ? file_at(arg, (uint32_t)t.file)
										   : NULL;

	if (f && f->secret[0] && !((f->secret[0] ^ t.secret[0]) | (f->secret[1] ^ t.secret[1])))
		(void)!sock_send_fd(to, "f", 1, f->fd);
}

static int await_tickets(struct serve *s)
{
	_cleanup_close_ int fd = -1;
	uint64_t name;

	if (getrandom(&name, sizeof(name), 0) < 0)
		return -errno;
	fd = ticket_listen(name);
	if (fd < 0 || !loop_add_fd(s->loop, fd, EPOLLIN, ticket_shown, s))
		return fd < 0 ? fd : -ENOMEM;
	(void)take_fd(&fd);
	s->tickets = name;
	return 0;
}

static int on_ticket(struct serve *s, struct asked *q)
{
	uint64_t *secret = q->f->secret;
	int r = !q->f->kept ? -EBUSY : s->tickets ? 0 : await_tickets(s);

	if (r < 0)
		return r;
	if (!secret[0] && getrandom(secret, sizeof(q->f->secret), 0) < 0)
		return -errno;
	const struct ticket t = {s->tickets, q->m->file, {secret[0], secret[1]}};

	memcpy(s->data, &t, sizeof(t));
	return give_data(s, q, sizeof(t));
}

static void ask_again(void *arg);

static int on_dropped(struct serve *s, struct asked *q)
{
	(void)fcntl(q->f->fd, F_SETLEASE, F_UNLCK);
	q->f->kept = q->f->wanted = false;
	if (s->later) {
		loop_remove(s->again);
		s->again = loop_add_timer(s->loop, 0, ask_again, s);
	}
	return SILENT;
}

/* ---- questions -------------------------------------------------------------------------------------------------- */

static const struct {
	int (*fn)(struct serve *s, struct asked *q);
	bool file; /* must be open */
} known[FILES__MAX] = {
    [FILES_LOOK] = {on_look},
    [FILES_CHANGE] = {on_change},
    [FILES_TEXT] = {on_text},
    [FILES_MAKE] = {on_make},
    [FILES_REMOVE] = {on_remove},
    [FILES_RENAME] = {on_rename},
    [FILES_LINK] = {on_link},
    [FILES_OPEN] = {on_open},
    [FILES_CLOSE] = {on_close, true},
    [FILES_READ] = {on_read, true},
    [FILES_WRITE] = {on_write, true},
    [FILES_SYNC] = {on_sync, true},
    [FILES_LIST] = {on_list},
    [FILES_SPACE] = {on_space},
    [FILES_MAY] = {on_may},
    [FILES_GET] = {on_get},
    [FILES_GET_ALL] = {on_get_all},
    [FILES_SET] = {on_set},
    [FILES_UNSET] = {on_unset},
    [FILES_LOCK] = {on_lock, true},
    [FILES_LOCK_TEST] = {on_lock_test, true},
    [FILES_UNLOCK] = {on_unlock, true},
    [FILES_LOCK_ALL] = {on_lock_all, true},
    [FILES_ALLOCATE] = {on_allocate, true},
    [FILES_SEEK] = {on_seek, true},
    [FILES_COPY] = {on_copy, true},
    [FILES_DROPPED] = {on_dropped, true},
    [FILES_TICKET] = {on_ticket, true},
};

/* 0, LATER, or -EPROTO. */
static int answer(struct serve *s, const struct wire_files_ask *m)
{
	struct wire_files_answer a = {.id = m->id};
	struct asked q = {.m = m, .a = &a, .f = file_at(s, m->file)};
	int r;

	if (m->what >= FILES__MAX || !known[m->what].fn || wire_str_copy(q.path, sizeof(q.path), m->path) < 0 ||
	    wire_str_copy(q.other, sizeof(q.other), m->other) < 0)
		return -EPROTO;
	/* One that could not be opened may be closed: the caller did not wait for the answer. */
	r = known[m->what].file && !q.f ? -EBADF : known[m->what].fn(s, &q);
	if (r == SILENT || (r == -EBADF && (m->what == FILES_CLOSE || m->what == FILES_DROPPED)))
		return 0;
	if (r == LATER || r == -EPROTO)
		return r;
	if (r < 0)
		a = (struct wire_files_answer){.id = m->id, .error = r};
	return wire_files_answer_encode(&a, s->out) < 0 ? -EPROTO : 0;
}

/* In their order, but an open() that waits holds up no other question. */
static void ask_again(void *arg)
{
	struct serve *s = arg;
	struct later *list = take_ptr(s->later), *l;
	struct wire_files_answer late = {.error = -EAGAIN};
	struct wire_files_ask m;

	s->again = NULL;
	s->last = &s->later;
	while ((l = list)) {
		list = l->next;
		l->next = NULL;
		if (wire_files_ask_decode(&m, l->body, l->len) == 0 && answer(s, &m) == LATER) {
			if (clock_mono_ns() < l->until_ns) {
				*s->last = l;
				s->last = &l->next;
				continue;
			}
			late.id = m.id;
			(void)!wire_files_answer_encode(&late, s->out);
		}
		free(l);
	}
	if (s->later)
		s->again = loop_add_timer(s->loop, clock_mono_ns() + AGAIN_NS, ask_again, s);
	s->said(s->arg);
}

static int put_off(struct serve *s, const struct wire_files_ask *m)
{
	_cleanup_(buf_release) struct buf b = {0};
	struct later *l;

	buf_init(&b, 0);
	if (wire_files_ask_encode(m, &b) < 0)
		return -EPROTO;
	l = malloc(sizeof(*l) + b.len);
	if (!l)
		return -EPROTO;
	*l = (struct later){.until_ns = clock_mono_ns() + AGAIN_MOST_NS, .len = b.len - WIRE_HEADER_SIZE};
	memcpy(l->body, buf_head(&b) + WIRE_HEADER_SIZE, l->len);
	*s->last = l;
	s->last = &l->next;
	if (!s->again)
		s->again = loop_add_timer(s->loop, clock_mono_ns() + AGAIN_NS, ask_again, s);
	return s->again ? 0 : -EPROTO;
}

int serve_ask(struct serve *s, const struct wire_files_ask *m)
{
	int r = answer(s, m);

	awake_stay(&s->awake);
	return r == LATER ? put_off(s, m) : r;
}

int serve_new(struct serve **ret, struct loop *loop, struct buf *out, void (*said)(void *arg), void *arg)
{
	struct serve *s = calloc(1, sizeof(*s));

	if (!s)
		return -ENOMEM;
	*s = (struct serve){
	    .loop = loop, .out = out, .said = said, .arg = arg, .awake = {.loop = loop}, .last = &s->later};
	if (pipe2(s->synced, O_CLOEXEC | O_NONBLOCK) < 0) {
		free(s);
		return -errno;
	}
	s->synced_watch = loop_add_fd(loop, s->synced[0], EPOLLIN, synced, s);
	(void)umask(0); /* the caller's has counted already */
	*ret = s;
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The questions about open files and their locks; see serve.h. */
#include "serving.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>
#include "../base/clock.h"
#include "locks.h"
#include "wal.h"

#define ANSWER_MORE 64 /* bytes of an answer besides its data */
#define SETTLED_NS (20 * NSEC_PER_MSEC) /* times of files were that coarse before Linux 6.13 */

/* ---- open files ------------------------------------------------------------------------------------------------- */

/* Is there so little room that a write may fail? Then the caller waits for each. */
static uint8_t is_short(int fd)
{
	struct statfs fs;

	return fstatfs(fd, &fs) < 0 || (uint64_t)fs.f_bavail * (uint64_t)fs.f_bsize < FILES_ROOM ? FILES_SHORT : 0;
}

/* Will any change give it other times? On tmpfs a write into a mapped page that was read first does not. */
static bool is_settled(int fd, const struct wire_file_entry *e)
{
	struct statfs fs;

	return clock_real_ns() > (uint64_t)e->ctime_ns + SETTLED_NS && fstatfs(fd, &fs) == 0 &&
	       fs.f_type != TMPFS_MAGIC;
}

int serve_open(struct scratch *s, struct asked *q)
{
	const int may = O_ACCMODE | O_CREAT | O_EXCL | O_TRUNC | O_APPEND | O_SYNC | O_DSYNC | O_NOATIME;
	int flags = (int)q->m->flags & may, r;
	const struct wire_file_entry *e = s->entries;
	struct opened *f = q->opens;
	bool like = q->second >= 0, kept;
	ssize_t n = 0;
	int fd;

	if (like)
		(void)snprintf(q->path, sizeof(q->path), "/proc/self/fd/%d", q->second);
	fd = open(q->path, flags | (like ? 0 : O_NOFOLLOW) | O_NONBLOCK | O_NOCTTY | O_CLOEXEC,
		  flags & O_CREAT ? serving_take_umask(q) & 07777 : 0);
	if (fd < 0)
		return errno == EWOULDBLOCK ? LATER : -errno;
	kept = (flags & O_ACCMODE) == O_RDONLY && serving_lease(fd);
	f->fd = fd;
	f->appends = flags & O_APPEND;
	q->f = f;
	r = serving_add_entry(s, q, NULL);
	if (r == 0 && !S_ISREG(e->mode))
		r = -ENXIO;
	if (r < 0) {
		(void)close(take_fd(&f->fd));
		return r;
	}
	f->identity = files_identity(e->dev, e->ino);
	if ((flags & O_ACCMODE) == O_RDWR && wal_is_index(q->path)) {
		f->claim = wal_claim(fd);
		q->a->kept = is_short(fd) | (f->claim ? FILES_CLAIMED : FILES_BARRED);
		return 0;
	}
	if (!kept) {
		q->a->kept = (flags & O_ACCMODE) == O_RDONLY ? 0 : is_short(fd);
		return 0;
	}
	q->a->kept = FILES_KEPT | (is_settled(fd, e) ? FILES_SETTLED : 0);
	if (e->size && e->size <= FILES_SMALL)
		n = pread(fd, s->data, sizeof(s->data), 0);
	q->a->data = (struct wire_bytes){s->data, n > 0 ? (size_t)n : 0};
	return 0;
}

int serve_close(struct scratch *s, struct asked *q)
{
	locks_end_file(&q->f->lane->lockers, q->f->fd);
	wal_release(q->f->claim);
	if (q->f->secret[0]) { /* an agent may have it open still */
		(void)fcntl(q->f->fd, F_SETLEASE, F_UNLCK);
		(void)flock(q->f->fd, LOCK_UN);
	}
	if (q->f->dir)
		(void)closedir(q->f->dir);
	else
		(void)close(q->f->fd);
	q->f->fd = -1;
	return SILENT;
}

/* The answer's place is where the bytes go to at once. */
int serve_read(struct scratch *s, struct asked *q)
{
	size_t size = q->m->size < FILES_DATA_MAX ? (size_t)q->m->size : FILES_DATA_MAX;
	uint8_t *to;
	ssize_t n;

	if (!buf_reserve(&s->out, size + ANSWER_MORE))
		return -ENOMEM;
	if (q->m->flags & FILES_KEEP_AGAIN && !q->leased && serving_lease(q->f->fd))
		q->a->kept = FILES_KEPT;
	(void)!wire_files_answer_encode_reserve(q->a, size, &s->out, &to);
	n = pread(q->f->fd, to, size, (off_t)q->m->at);
	if (n == (ssize_t)size)
		return SILENT;
	q->a->error = n < 0 ? -errno : 0;
	s->out.len = 0; /* the same again, shorter: what was read stays in its place */
	(void)!wire_files_answer_encode_reserve(q->a, n > 0 ? (size_t)n : 0, &s->out, &to);
	return SILENT;
}

static int set_place(struct opened *f, enum files_place place)
{
	if (f->appends == (place == FILES_AT_END))
		return 0;
	if (fcntl(f->fd, F_SETFL, fcntl(f->fd, F_GETFL) ^ O_APPEND) < 0)
		return -errno;
	f->appends = !f->appends;
	return 0;
}

int serve_write(struct scratch *s, struct asked *q)
{
	const struct wire_bytes *d = &q->m->data;
	size_t done = 0;
	int r = set_place(q->f, q->m->flags);

	if (r < 0)
		return r;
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

int serve_allocate(struct scratch *s, struct asked *q)
{
	return fallocate(q->f->fd, (int)q->m->flags, (off_t)q->m->at, (off_t)q->m->size) < 0 ? -errno : 0;
}

int serve_seek(struct scratch *s, struct asked *q)
{
	off_t to = lseek(q->f->fd, (off_t)q->m->at, (int)q->m->flags);

	q->a->value = to < 0 ? 0 : (uint64_t)to;
	return to < 0 ? -errno : 0;
}

/* A part at a time, as others may want the file as well. */
int serve_copy(struct scratch *s, struct asked *q)
{
	off_t in = (off_t)q->m->at, out = (off_t)q->m->to;
	uint64_t most = 64U << 20;
	ssize_t n;

	if (q->second < 0)
		return -EBADF;
	n = copy_file_range(q->f->fd, &in, q->second, &out, q->m->size < most ? q->m->size : most, 0);
	q->a->value = n < 0 ? 0 : (uint64_t)n;
	return n < 0 ? -errno : 0;
}

int serve_sync(struct scratch *s, struct asked *q)
{
	return (q->m->flags & 1 ? fdatasync(q->f->fd) : fsync(q->f->fd)) < 0 ? -errno : 0;
}

/* ---- locks ------------------------------------------------------------------------------------------------------ */

static struct flock lock_of(const struct asked *q)
{
	return (struct flock){.l_type = (short)q->m->mode,
			      .l_whence = SEEK_SET,
			      .l_start = (off_t)(q->m->at + (q->f->claim ? WAL_SHIFT : 0)),
			      .l_len = (off_t)q->m->size};
}

/* The lock is held, whatever becomes of this. */
static int granted(struct scratch *s, struct asked *q)
{
	(void)serving_add_entry(s, q, NULL);
	return 0;
}

int serve_lock(struct scratch *s, struct asked *q)
{
	struct flock l = lock_of(q);
	int fd = locks_of(&q->f->lane->lockers, q->m->owner, q->f->fd);

	return fd < 0 ? fd : fcntl(fd, F_OFD_SETLK, &l) < 0 ? -errno : granted(s, q);
}

int serve_lock_test(struct scratch *s, struct asked *q)
{
	struct flock l = lock_of(q);
	int fd = locks_of(&q->f->lane->lockers, q->m->owner, q->f->fd);

	if (fd < 0 || fcntl(fd, F_OFD_GETLK, &l) < 0)
		return fd < 0 ? fd : -errno;
	if (q->f->claim)
		l.l_start &= (off_t)(WAL_SHIFT - 1);
	const uint64_t all[] = {(uint64_t)l.l_type, (uint64_t)l.l_start, (uint64_t)l.l_len, (uint64_t)l.l_pid};

	memcpy(s->data, all, sizeof(all));
	q->a->data = (struct wire_bytes){s->data, sizeof(all)};
	return 0;
}

int serve_unlock(struct scratch *s, struct asked *q)
{
	locks_end_owner(&q->f->lane->lockers, q->m->owner, q->f->fd);
	q->a->value = q->m->flags & FILES_BAR_OPENS && fcntl(q->f->fd, F_SETLEASE, F_WRLCK) == 0;
	if (q->a->value)
		q->f->bars_opens = true;
	return 0;
}

int serve_lock_all(struct scratch *s, struct asked *q)
{
	return flock(q->f->fd, (int)q->m->flags | LOCK_NB) < 0 ? -errno : granted(s, q);
}

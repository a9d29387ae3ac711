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
#include "../base/leases.h"
#include "locks.h"
#include "reserve.h"
#include "running.h"
#include "wal.h"

#define ANSWER_MORE 64 /* bytes of an answer besides its data */
#define RESERVE_AFTER 8 /* A reserve pays after so many writes without a pause. */
#define RESERVE_AGAIN 256 /* If there was none to be had, it is tried for again after so many. */

/* ---- open files ------------------------------------------------------------------------------------------------- */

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
	r = serving_add_entry(s, q, nullptr);
	if (r == 0 && !S_ISREG(e->mode))
		r = -ENXIO;
	if (r == 0 && q->m->flags & FILES_TO_EXECUTE)
		r = running_begin(fd);
	if (r < 0) {
		lease_close(take_fd(&f->fd));
		return r;
	}
	f->running = r;
	f->identity = files_identity(e->dev, e->ino);
	if ((flags & O_ACCMODE) == O_RDWR && wal_is_index(q->path)) {
		f->claim = wal_claim(fd);
		q->a->kept = f->claim ? FILES_CLAIMED : FILES_BARRED;
		return 0;
	}
	if (!kept) {
		q->a->kept = (flags & O_ACCMODE) != O_RDONLY && reserve_covers(&f->reserve, fd, 0, false)
				 ? FILES_RESERVED
				 : 0;
		return 0;
	}
	q->a->kept = FILES_KEPT | (is_settled(fd, e) ? FILES_SETTLED : 0);
	if (e->size && e->size <= FILES_SMALL && (q->watched || q->m->mtime_ns != e->ctime_ns))
		n = pread(fd, s->data, sizeof(s->data), 0);
	q->a->data = (struct wire_bytes){s->data, n > 0 ? (size_t)n : 0};
	return 0;
}

int serve_close(struct scratch *s, struct asked *q)
{
	locks_end_file(&q->f->lane->lockers, q->f->fd);
	wal_release(q->f->claim);
	running_end(q->f->running);
	(void)reserve_leave(&q->f->reserve, false);
	(void)flock(q->f->fd, LOCK_UN); /* An agent, or a child of running.h, may have it open still. */
	lease_drop(q->f->fd);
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

static int set_place(struct opened *f, bool at_end)
{
	if (f->appends == at_end)
		return 0;
	if (fcntl(f->fd, F_SETFL, fcntl(f->fd, F_GETFL) ^ O_APPEND) < 0)
		return -errno;
	f->appends = !f->appends;
	return 0;
}

/* Returns true if space was freed for a write that has failed with errno. One that is waited for must not use up what
 * has been promised to other files. */
static bool free_space(const struct asked *q)
{
	int error = errno;
	bool freed = (error == ENOSPC || error == EDQUOT) &&
		     (q->m->flags & FILES_ANSWERED ? reserve_spend(q->f->reserve, q->m->data.len)
						   : reserve_leave(&q->f->reserve, true));

	errno = error;
	return freed;
}

int serve_write(struct scratch *s, struct asked *q)
{
	const struct wire_bytes *d = &q->m->data;
	struct opened *f = q->f;
	size_t done = 0;
	int r = set_place(f, q->m->flags & FILES_AT_END);

	while (r == 0 && done < d->len) {
		ssize_t n = pwrite(f->fd, d->data + done, d->len - done, (off_t)(q->m->at + done));

		if (n > 0)
			done += (size_t)n;
		else if (n == 0 || (errno != EINTR && !free_space(q)))
			r = n ? -errno : -EIO;
	}
	q->a->value = done;
	if (r == 0 && reserve_covers(&f->reserve, f->fd, q->m->at + done, ++f->writes % RESERVE_AGAIN == RESERVE_AFTER))
		q->a->kept = FILES_RESERVED;
	else if (!(q->m->flags & FILES_ANSWERED))
		(void)reserve_leave(&f->reserve, true);
	return done && !(q->m->flags & FILES_ANSWERED) ? 0 : r;
}

int serve_pause(struct scratch *s, struct asked *q)
{
	(void)reserve_leave(&q->f->reserve, true);
	q->f->writes = 0;
	return SILENT;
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
	(void)serving_add_entry(s, q, nullptr);
	return 0;
}

int serve_lock(struct scratch *s, struct asked *q)
{
	struct flock l = lock_of(q);
	int fd = locks_of(&q->f->lane->lockers, q->m->owner, q->f->fd);

	if (fd < 0 || fcntl(fd, F_OFD_SETLK, &l) < 0)
		return fd < 0 ? fd : -errno;
	q->a->value = l.l_type != F_UNLCK || ((l.l_start || l.l_len) && locks_remain(fd));
	return granted(s, q);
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
	q->a->value = q->m->flags & FILES_BAR_OPENS && lease_bar_opens(q->f->fd) == 0;
	if (q->a->value)
		q->f->bars_opens = true;
	return 0;
}

int serve_lock_all(struct scratch *s, struct asked *q)
{
	return flock(q->f->fd, (int)q->m->flags | LOCK_NB) < 0 ? -errno : granted(s, q);
}

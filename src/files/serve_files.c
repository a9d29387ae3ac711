/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The questions about open files, their locks and their leases; see serve.h. */
#include "serving.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../base/file.h"
#include "../base/sock.h"
#include "../wire/ticket.h"
#include "locks.h"
#include "wal.h"

#define OUT_MOST (16U << 20) /* bytes that wait to be sent: then reads wait, too */
#define SETTLED_NS (20 * NSEC_PER_MSEC) /* times of files were that coarse before Linux 6.13 */

/* ---- open files ------------------------------------------------------------------------------------------------- */

struct opened *serving_file_at(const struct serve *s, uint32_t number)
{
	return number && number < s->cap && s->files[number].fd >= 0 ? &s->files[number] : NULL;
}

int serving_take_number(struct serve *s, uint32_t number, struct opened **ret)
{
	uint32_t cap = s->cap ? s->cap : 64;
	struct opened *more;

	if (!number || number >= FILES_OPEN_MAX || serving_file_at(s, number))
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

/* Will any change give it other times? On tmpfs a write into a mapped page that was read first does not. */
static bool is_settled(int fd, const struct wire_file_entry *e)
{
	struct statfs fs;

	return clock_real_ns() > (uint64_t)e->ctime_ns + SETTLED_NS && fstatfs(fd, &fs) == 0 &&
	       fs.f_type != TMPFS_MAGIC;
}

int serve_open(struct serve *s, struct asked *q)
{
	const int may = O_ACCMODE | O_CREAT | O_EXCL | O_TRUNC | O_APPEND | O_SYNC | O_DSYNC | O_NOATIME;
	int flags = (int)q->m->flags & may, r;
	const struct wire_file_entry *e = s->entries;
	const struct opened *like;
	struct opened *f;
	ssize_t n = 0;
	int fd;

	r = serving_take_number(s, q->m->file, &f);
	if (r < 0)
		return r;
	like = serving_file_at(s, (uint32_t)q->m->to);
	if (like)
		(void)snprintf(q->path, sizeof(q->path), "/proc/self/fd/%d", like->fd);
	fd = open(q->path, flags | (like ? 0 : O_NOFOLLOW) | O_NONBLOCK | O_NOCTTY | O_CLOEXEC,
		  flags & O_CREAT ? serving_take_umask(q) & 07777 : 0);
	if (fd < 0)
		return errno == EWOULDBLOCK ? LATER : -errno;
	*f = (struct opened){.fd = fd, .appends = flags & O_APPEND, .kept = may_be_kept(fd, flags)};
	q->f = f;
	r = serving_add_entry(s, q, NULL);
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
	q->a->kept = FILES_KEPT | FILES_TICKETS | (is_settled(fd, e) ? FILES_SETTLED : 0);
	if (e->size && e->size <= FILES_SMALL)
		n = pread(fd, s->data, sizeof(s->data), 0);
	q->a->data = (struct wire_bytes){s->data, n > 0 ? (size_t)n : 0};
	return 0;
}

int serve_close(struct serve *s, struct asked *q)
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
int serve_read(struct serve *s, struct asked *q)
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

static int set_place(struct opened *f, enum files_place place)
{
	if (place == FILES_AS_OPENED || f->appends == (place == FILES_AT_END))
		return 0;
	if (fcntl(f->fd, F_SETFL, fcntl(f->fd, F_GETFL) ^ O_APPEND) < 0)
		return -errno;
	f->appends = !f->appends;
	return 0;
}

int serve_write(struct serve *s, struct asked *q)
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

int serve_allocate(struct serve *s, struct asked *q)
{
	return fallocate(q->f->fd, (int)q->m->flags, (off_t)q->m->at, (off_t)q->m->size) < 0 ? -errno : 0;
}

int serve_seek(struct serve *s, struct asked *q)
{
	off_t to = lseek(q->f->fd, (off_t)q->m->at, (int)q->m->flags);

	q->a->value = to < 0 ? 0 : (uint64_t)to;
	return to < 0 ? -errno : 0;
}

/* A part at a time, for others are to be served as well. */
int serve_copy(struct serve *s, struct asked *q)
{
	const struct opened *to = serving_file_at(s, q->m->flags);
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

struct sync {
	uint32_t id;
	int fd, error, to;
	bool data_only;
};

static void *sync_thread(void *arg)
{
	struct sync *y = arg;

	y->error = (y->data_only ? fdatasync(y->fd) : fsync(y->fd)) < 0 ? -errno : 0;
	(void)close(y->fd);
	(void)!write(y->to, &y, sizeof(y)); /* it has room for all of them */
	return NULL;
}

void serving_synced(void *arg, int fd, uint32_t events)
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

int serve_sync(struct serve *s, struct asked *q)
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

/* ---- locks ------------------------------------------------------------------------------------------------------ */

static struct flock lock_of(const struct asked *q)
{
	return (struct flock){.l_type = (short)q->m->mode,
			      .l_whence = SEEK_SET,
			      .l_start = (off_t)(q->m->at + (q->f->claim ? WAL_SHIFT : 0)),
			      .l_len = (off_t)q->m->size};
}

/* The lock is held, whatever becomes of this. */
static int granted(struct serve *s, struct asked *q)
{
	(void)serving_add_entry(s, q, NULL);
	return 0;
}

int serve_lock(struct serve *s, struct asked *q)
{
	struct flock l = lock_of(q);
	int fd = locks_of(&s->lockers, q->m->owner, q->f->fd);

	return fd < 0 ? fd : fcntl(fd, F_OFD_SETLK, &l) < 0 ? -errno : granted(s, q);
}

int serve_lock_test(struct serve *s, struct asked *q)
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

int serve_unlock(struct serve *s, struct asked *q)
{
	locks_end_owner(&s->lockers, q->m->owner, q->f->fd);
	return 0;
}

int serve_lock_all(struct serve *s, struct asked *q)
{
	return flock(q->f->fd, (int)q->m->flags | LOCK_NB) < 0 ? -errno : granted(s, q);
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
	const struct opened *f = sock_recv_fd(fd, &t, sizeof(t), &to) == sizeof(t)
				     ? serving_file_at(arg, (uint32_t)t.file)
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

int serve_ticket(struct serve *s, struct asked *q)
{
	uint64_t *secret = q->f->secret;
	int r = !q->f->kept ? -EBUSY : s->tickets ? 0 : await_tickets(s);

	if (r < 0)
		return r;
	if (!secret[0] && getrandom(secret, sizeof(q->f->secret), 0) < 0)
		return -errno;
	const struct ticket t = {s->tickets, q->m->file, {secret[0], secret[1]}};

	memcpy(s->data, &t, sizeof(t));
	return serving_give_data(s, q, sizeof(t));
}

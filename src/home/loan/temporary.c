/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A temporary file lives on the host (direct.c), so home's disk may have filled up when it comes back.
 * Promise: no byte is lost then. The process gets a file in memory in its place, which cannot grow. If the file system
 * has shut down, it keeps its own file, which fails as it would have. Must not: give it a file that lacks a piece.
 * The host has given up its copy, so a piece that fits nowhere costs the process.
 *
 * The process notices that the file system has shut down only when the content comes home. Reads on the host do not
 * advance the access time, and SEEK_HOLE may miss a range that fallocate() has reserved.
 */
#include "temporary.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/transport/link.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/pidfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/log.h"
#include "wire/direct.h"
#include "wire/loan_table.h"
#include "wire/reasons.h"

#define ZERO_IN_ELF 9 /* e_ident[EI_PAD] of the vdso, for an empty name */

struct spare {
	struct spare *next;
	int fd;
	int numbers[LOAN_FDS];
	size_t numbers_n;
};

static bool is_zero(const uint8_t *p, size_t n)
{
	return !p[0] && memcmp(p, p + 1, n - 1) == 0;
}

/* If it cannot be read, the host is told another end than its size, and refuses it. */
int temporary_send(struct shepherd *s, uint32_t id, int fd, uint64_t size)
{
	struct wire_direct_content m = {.file = id};
	ssize_t n;
	int r = 0;

	for (; r == 0 && m.at < size; m.at += (uint64_t)n) {
		n = pread(fd, s->page_buffer, size - m.at < DIRECT_PIECE ? size - m.at : DIRECT_PIECE, (off_t)m.at);
		if (n <= 0)
			break;
		if (is_zero(s->page_buffer, (size_t)n))
			continue;
		m.content = (struct wire_bytes){s->page_buffer, (uint32_t)n};
		r = wire_direct_content_encode(&m, link_out(s->link));
		if (r == 0)
			r = shepherd_send(s);
	}
	m.content = (struct wire_bytes){0};
	return r < 0 ? r : wire_direct_content_encode(&m, link_out(s->link));
}

/* Holes stay holes. Moves the position of `from`. */
static int copy_file(int to, int from)
{
	static uint8_t piece[DIRECT_PIECE];
	off_t size = lseek(from, 0, SEEK_END);
	ssize_t n;

	for (off_t at = 0; (at = lseek(from, at, SEEK_DATA)) >= 0; at += n) {
		int r;

		n = pread(from, piece, sizeof(piece), at);
		r = n > 0 ? direct_put(to, piece, (size_t)n, (uint64_t)at) : -EIO;
		if (r < 0)
			return r;
	}
	return errno != ENXIO || ftruncate(to, size) < 0 ? -errno : 0;
}

static bool is_unreadable(int fd)
{
	char byte;

	return pread(fd, &byte, 1, 0) < 0 && errno == EIO;
}

/* The file has not taken something, for that reason. */
static int make_spare(int fd, struct temporary_return *t, int error)
{
	if (error == -EIO && is_unreadable(fd)) {
		log_warn("a temporary file that comes home is lost: its file system can be neither written nor read");
		t->state = TEMPORARY_DEAD;
		return 0;
	}
	log_warn("a temporary file that comes home goes into memory: %s", strerror(-error));
	t->spare = memfd_create("godwit-temporary", MFD_CLOEXEC);
	if (t->spare < 0)
		return -errno;
	t->state = TEMPORARY_SPARE;
	return copy_file(t->spare, fd);
}

void temporary_release(struct temporary_return *t)
{
	if (t->state == TEMPORARY_SPARE)
		(void)close(t->spare);
	t->state = TEMPORARY_OWN;
}

static int require_kept(struct shepherd *s, int r)
{
	char text[160];

	if (r >= 0)
		return 0;
	(void)snprintf(text, sizeof(text),
		       "one of its temporary files fits neither on its disk at home nor into memory: %s", strerror(-r));
	return deputy_lost_for(s, REASON_INTERNAL, text);
}

int temporary_put(struct shepherd *s, int fd, struct temporary_return *t, struct wire_bytes content, uint64_t at)
{
	int r = t->state == TEMPORARY_OWN ? direct_put(fd, content.data, content.len, at) : 0;

	if (r < 0)
		r = make_spare(fd, t, r);
	if (r == 0 && t->state == TEMPORARY_SPARE)
		r = direct_put(t->spare, content.data, content.len, at);
	return require_kept(s, r);
}

int temporary_finish(struct shepherd *s, int fd, struct temporary_return *t, const struct stat *st, uint64_t position)
{
	struct stat now;
	/* ftruncate() would free what fallocate() has reserved. */
	bool fits = fstat(fd, &now) == 0 && now.st_size == st->st_size;
	int r = 0;

	if (t->state == TEMPORARY_DEAD && !is_unreadable(fd))
		return deputy_lost_for(s, REASON_INTERNAL,
				       "an I/O error at home has destroyed a part of one of its temporary files");
	if (t->state == TEMPORARY_OWN &&
	    ((!fits && ftruncate(fd, st->st_size) < 0) || lseek(fd, (off_t)position, SEEK_SET) < 0))
		r = make_spare(fd, t, -errno);
	if (r == 0 && t->state == TEMPORARY_SPARE &&
	    (ftruncate(t->spare, st->st_size) < 0 || lseek(t->spare, (off_t)position, SEEK_SET) < 0))
		r = -errno;
	(void)futimens(fd, (struct timespec[]){{.tv_nsec = UTIME_OMIT}, st->st_mtim}); /* only its owner may */
	return require_kept(s, r);
}

int temporary_replace_soon(struct shepherd *s, struct temporary_return *t, const int *numbers, size_t n)
{
	struct spare *p;

	if (t->state != TEMPORARY_SPARE)
		return 0;
	p = malloc(sizeof(*p));
	if (!p)
		return deputy_lost_for(s, REASON_INTERNAL, "out of memory");
	*p = (struct spare){.next = s->spares, .fd = t->spare, .numbers_n = n};
	t->state = TEMPORARY_OWN;
	memcpy(p->numbers, numbers, n * sizeof(*numbers));
	s->spares = p;
	return 0;
}

/* The result, or -errno. */
static int inject_call(struct deputy *d, unsigned nr, uint64_t a0, uint64_t a1, uint64_t a2)
{
	int64_t v;
	int r = tracee_syscall(&d->t, &v, nr, a0, a1, a2, 0, 0, 0);

	return r < 0 ? r : (int)v;
}

/* The deputy cannot take a descriptor from us, so it makes the memory itself. */
static int replace_one(struct deputy *d, const struct spare *p)
{
	_cleanup_close_ int process = pidfd_open(d->s->pid, 0), same = -1;
	off_t position = lseek(p->fd, 0, SEEK_CUR);
	int fd = inject_call(d, SYS_memfd_create, d->s->head.vdso_start + ZERO_IN_ELF, MFD_ALLOW_SEALING, 0), r;

	if (fd < 0)
		return fd;
	same = (int)syscall(SYS_pidfd_getfd, process, fd, 0);
	r = same < 0 ? -errno : copy_file(same, p->fd);
	if (r == 0 && (lseek(same, position, SEEK_SET) < 0 || fcntl(same, F_ADD_SEALS, F_SEAL_GROW) < 0))
		r = -errno;
	for (size_t i = 0; r >= 0 && i < p->numbers_n; i++) {
		r = inject_call(d, SYS_fcntl, (uint64_t)p->numbers[i], F_GETFD, 0);
		if (r >= 0)
			r = inject_call(d, SYS_dup3, (uint64_t)fd, (uint64_t)p->numbers[i],
					r & FD_CLOEXEC ? O_CLOEXEC : 0);
	}
	return r < 0 ? r : inject_call(d, SYS_close, (uint64_t)fd, 0, 0);
}

static void drop_spare(struct shepherd *s)
{
	_cleanup_free_ struct spare *p = s->spares;

	s->spares = p->next;
	(void)close(p->fd);
}

int temporary_replace(struct deputy *d)
{
	bool masked = d->t.masked;
	int r = 0;

	if (!d->s->spares)
		return 0;
	if (!masked)
		r = tracee_mask_all(&d->t);
	for (; r == 0 && d->s->spares; drop_spare(d->s))
		r = replace_one(d, d->s->spares);
	return require_kept(d->s, r < 0 || masked ? r : tracee_unmask(&d->t));
}

void temporary_forget(struct shepherd *s)
{
	while (s->spares)
		drop_spare(s);
}

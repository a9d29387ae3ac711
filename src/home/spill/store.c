/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The file has every page: in home's page cache while there is room, and else on its disk. A keeper has copies, so that
 * the disk need not be read.
 * Promise: a keeper may end or fall silent at any time, and that costs only speed.
 */
#include "store.h"
#include "home/core/disk_file.h"
#include "keeper.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#define SEGMENTS (SPILL_STORE_MAX / KEEPER_SEGMENT)
#define WRITE_BYTES \
	(8U << 20) /* then the disk begins: dirty pages cannot be reclaimed, and home may be short of memory */

struct store *store_new(int fd)
{
	struct store *s = calloc(1, sizeof(*s));

	if (s && (s->kept_by = calloc(SEGMENTS, sizeof(*s->kept_by)))) {
		s->fd = fd;
		return s;
	}
	free(s);
	(void)close(fd);
	return NULL;
}

static struct store_keeper *keeper_of(struct store *s, uint64_t at)
{
	unsigned place = s->kept_by[at / KEEPER_SEGMENT];

	return place ? &s->keepers[place - 1] : NULL;
}

static void end_keeper(struct store *s, struct store_keeper *k)
{
	for (uint64_t at = 0; at < s->size; at += KEEPER_SEGMENT) {
		if (keeper_of(s, at) == k)
			s->kept_by[at / KEEPER_SEGMENT] = 0;
	}
	(void)close(k->sock);
	*k = (struct store_keeper){0};
}

void store_free(struct store *s)
{
	if (!s)
		return;
	for (struct store_keeper *k = s->keepers; k < s->keepers + SPILL_KEEPERS_MAX; k++) {
		if (k->pid)
			(void)close(k->sock);
	}
	(void)close(s->fd);
	free(s->kept_by);
	free(s);
}

static size_t in_segment(uint64_t at, size_t n)
{
	return MIN(n, KEEPER_SEGMENT - at % KEEPER_SEGMENT);
}

int store_write(struct store *s, uint64_t at, const uint8_t *p, size_t n)
{
	ssize_t written;

	if (at > SPILL_STORE_MAX - n)
		return -EFBIG;
	if (!s->unwritten && !disk_file_has_room(s->fd, WRITE_BYTES))
		return -ENOSPC;
	written = pwrite(s->fd, p, n, (off_t)at);
	if (written != (ssize_t)n)
		return written < 0 ? -errno : -ENOSPC;
	s->size = MAX(s->size, at + n);
	s->unwritten += n;
	if (s->unwritten >= WRITE_BYTES) {
		(void)sync_file_range(s->fd, 0, 0, SYNC_FILE_RANGE_WRITE);
		s->unwritten = 0;
	}
	for (size_t done = 0, part; done < n; done += part) {
		struct store_keeper *k = keeper_of(s, at + done);

		part = in_segment(at + done, n - done);
		if (k && keeper_put(k->sock, at + done, p + done, part) < 0)
			end_keeper(s, k);
	}
	return 0;
}

static int read_file(const struct store *s, uint64_t at, uint8_t *p, size_t n)
{
	ssize_t got = pread(s->fd, p, n, (off_t)at);

	return got < 0 ? -errno : (size_t)got == n ? 0 : -EIO;
}

int store_read(struct store *s, uint64_t at, uint8_t *p, size_t n)
{
	int r = at <= s->size && n <= s->size - at ? 0 : -EPROTO;

	for (size_t done = 0, part; r == 0 && done < n; done += part) {
		struct store_keeper *k = keeper_of(s, at + done);

		part = in_segment(at + done, n - done);
		if (k && keeper_get(k->sock, at + done, p + done, part) == 0)
			continue;
		if (k)
			end_keeper(s, k);
		r = read_file(s, at + done, p + done, part);
	}
	return r;
}

void store_trim(struct store *s, uint64_t size)
{
	if (size >= s->size || s->size - size < KEEPER_SEGMENT || ftruncate(s->fd, (off_t)size) < 0)
		return;
	for (uint64_t at = roundup(size, KEEPER_SEGMENT); at < s->size; at += KEEPER_SEGMENT) {
		struct store_keeper *k = keeper_of(s, at);

		s->kept_by[at / KEEPER_SEGMENT] = 0;
		if (k)
			k->bytes -= KEEPER_SEGMENT;
		if (k && keeper_drop(k->sock, at) < 0)
			end_keeper(s, k);
	}
	s->size = size;
}

int store_order_keeper(struct store *s, pid_t pid, uint64_t most)
{
	struct store_keeper *k = s->keepers;

	while (k < s->keepers + SPILL_KEEPERS_MAX && k->pid != pid)
		k++;
	if (k == s->keepers + SPILL_KEEPERS_MAX) /* it has just ended, or there are enough */
		return 0;
	if (!pid) {
		k->sock = keeper_start(&k->pid);
		return k->sock < 0 ? k->sock : 0;
	}
	k->most = most;
	if (!most)
		end_keeper(s, k);
	return 0;
}

static int copy_segment(const struct store *s, const struct store_keeper *k, uint64_t start, uint8_t *buffer,
			size_t room)
{
	int r = 0;

	for (uint64_t at = start, part; r == 0 && at < start + KEEPER_SEGMENT; at += part) {
		part = in_segment(at, room);
		r = read_file(s, at, buffer, part);
		if (r == 0)
			r = keeper_put(k->sock, at, buffer, part);
	}
	(void)posix_fadvise(s->fd, (off_t)start, KEEPER_SEGMENT, POSIX_FADV_DONTNEED);
	return r;
}

/* The oldest go first: home's page cache has the newest. */
bool store_spread(struct store *s, uint8_t *buffer, size_t room)
{
	struct store_keeper *k = s->keepers;
	uint64_t at = 0;

	while (k < s->keepers + SPILL_KEEPERS_MAX && k->bytes + KEEPER_SEGMENT > k->most)
		k++;
	while (at + KEEPER_SEGMENT <= s->size && keeper_of(s, at))
		at += KEEPER_SEGMENT;
	if (k == s->keepers + SPILL_KEEPERS_MAX || at + KEEPER_SEGMENT > s->size)
		return false;
	s->kept_by[at / KEEPER_SEGMENT] = (uint8_t)(k - s->keepers + 1);
	k->bytes += KEEPER_SEGMENT;
	if (copy_segment(s, k, at, buffer, room) < 0)
		end_keeper(s, k);
	return true;
}

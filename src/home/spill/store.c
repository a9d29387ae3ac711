/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The file has every page: in home's page cache while there is room, and else on its disk. A keeper has copies, so that
 * the disk need not be read. Each page of the file is encrypted by itself, and its seal stays in our memory.
 * Promise: a keeper may end or fall silent at any time, and that costs only speed.
 */
#include "store.h"
#include "keeper.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#define SEGMENTS (SPILL_STORE_MAX / KEEPER_SEGMENT)

static constexpr size_t PAGE_BYTES = 4096;
static constexpr size_t WRITE_PAGES = 16; /* are encrypted for one write */

struct store *store_new(struct disk_file *file)
{
	_cleanup_free_ struct store *s = calloc(1, sizeof(*s));
	_cleanup_free_ uint8_t *kept_by = calloc(SEGMENTS, sizeof(*kept_by));

	if (!s || !kept_by || !(s->seals = calloc(SEGMENTS, sizeof(*s->seals)))) {
		disk_file_free(file);
		return nullptr;
	}
	s->file = file;
	s->kept_by = take_ptr(kept_by);
	return take_ptr(s);
}

static struct store_keeper *keeper_of(struct store *s, uint64_t at)
{
	unsigned place = s->kept_by[at / KEEPER_SEGMENT];

	return place ? &s->keepers[place - 1] : nullptr;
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

static void drop_seals(struct store *s, uint64_t from, uint64_t to)
{
	for (uint64_t i = howmany(from, KEEPER_SEGMENT); i < howmany(to, KEEPER_SEGMENT); i++) {
		if (s->seals[i])
			free(take_ptr(s->seals[i]));
	}
}

void store_free(struct store *s)
{
	if (!s)
		return;
	for (struct store_keeper *k = s->keepers; k < s->keepers + SPILL_KEEPERS_MAX; k++) {
		if (k->pid)
			(void)close(k->sock);
	}
	drop_seals(s, 0, SPILL_STORE_MAX);
	disk_file_free(s->file);
	free(s->seals);
	free(s->kept_by);
	free(s);
}

static size_t in_segment(uint64_t at, size_t n)
{
	return MIN(n, KEEPER_SEGMENT - at % KEEPER_SEGMENT);
}

static bool is_whole_pages(uint64_t at, size_t n)
{
	return at % PAGE_BYTES == 0 && n % PAGE_BYTES == 0;
}

/* Writes at most WRITE_PAGES within one segment. */
static int write_pages(struct store *s, uint64_t at, const uint8_t *p, size_t n)
{
	struct disk_seal **segment = &s->seals[at / KEEPER_SEGMENT], seals[WRITE_PAGES];
	uint8_t pages[WRITE_PAGES * PAGE_BYTES];
	int r = 0;

	if (!*segment && !(*segment = calloc(KEEPER_SEGMENT / PAGE_BYTES, sizeof(**segment))))
		return -ENOMEM;
	memcpy(pages, p, n);
	for (size_t i = 0; r == 0 && i < n / PAGE_BYTES; i++)
		r = disk_file_seal(s->file, at + i * PAGE_BYTES, pages + i * PAGE_BYTES, PAGE_BYTES, &seals[i]);
	if (r == 0)
		r = disk_file_write(s->file, at, pages, n);
	if (r == 0)
		memcpy(*segment + at % KEEPER_SEGMENT / PAGE_BYTES, seals, n / PAGE_BYTES * sizeof(*seals));
	return r;
}

int store_write(struct store *s, uint64_t at, const uint8_t *p, size_t n)
{
	int r = at > SPILL_STORE_MAX - n ? -EFBIG : is_whole_pages(at, n) ? 0 : -EPROTO;

	for (size_t done = 0, part; r == 0 && done < n; done += part) {
		part = in_segment(at + done, MIN(n - done, WRITE_PAGES * PAGE_BYTES));
		r = write_pages(s, at + done, p + done, part);
	}
	if (r < 0)
		return r;
	s->size = MAX(s->size, at + n);
	for (size_t done = 0, part; done < n; done += part) {
		struct store_keeper *k = keeper_of(s, at + done);

		part = in_segment(at + done, n - done);
		if (k && keeper_put(k->sock, at + done, p + done, part) < 0)
			end_keeper(s, k);
	}
	return 0;
}

/* Reads whole pages within one segment. */
static int read_file(const struct store *s, uint64_t at, uint8_t *p, size_t n)
{
	const struct disk_seal *segment = s->seals[at / KEEPER_SEGMENT];
	int r = disk_file_read(s->file, at, p, n);

	for (size_t done = 0; r == 0 && done < n; done += PAGE_BYTES) {
		const struct disk_seal *seal = segment ? &segment[(at + done) % KEEPER_SEGMENT / PAGE_BYTES] : nullptr;

		if (seal && seal->nonce)
			r = disk_file_unseal(s->file, at + done, p + done, PAGE_BYTES, seal);
		else
			memset(p + done, 0, PAGE_BYTES);
	}
	return r;
}

int store_read(struct store *s, uint64_t at, uint8_t *p, size_t n)
{
	int r = at <= s->size && n <= s->size - at && is_whole_pages(at, n) ? 0 : -EPROTO;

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
	if (size >= s->size || s->size - size < KEEPER_SEGMENT || disk_file_truncate(s->file, size) < 0)
		return;
	drop_seals(s, size, s->size);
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
	(void)posix_fadvise(disk_file_fd(s->file), (off_t)start, KEEPER_SEGMENT, POSIX_FADV_DONTNEED);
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

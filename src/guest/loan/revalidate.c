/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Asks home for content in such a way that what the host still has need not cross the network again.
 * Promise: the guest gets only bytes that home has just compared with the file. Must not: rely on a file's times, on a
 * lease that has ended, or on anything in the cache (blocks.c).
 *
 * What the cache has is a guess. We put it where home's answer would go, beyond what the guest may read, and send its
 * checksum with the question (FILE_GUESS). Home reads the file as ever, and answers FILE_SAME or with the content. So a
 * wrong guess takes no further trip.
 *
 * Storing bytes costs us about as much as receiving them. So on a fast network we store only what comes twice. On a
 * slow one we also store what the guest writes, except on standard output and error. Reads that are trips and mapped
 * pages are not cached. The cache is the process's own, and is lost at a move.
 */
#include "lent.h"
#include "guest/core/link.h"

#include <sys/param.h>
#include <sys/sysinfo.h>

#include "base/file.h"
#include "base/log.h"
#include "base/overcommit.h"
#include "link/checksum.h"

#define MEMORY_PART 16 /* of the host's, for each guest */
#define BYTES_MOST (4ULL << 30)

/* Once for each guest. A kernel that does not overcommit would count the cache against its limit for good. */
static void begin_cache(struct agent *a)
{
	struct sysinfo host;

	a->loans->cache_tried = true;
	if (memory_is_overcommitted() && sysinfo(&host) == 0)
		a->loans->cache = blocks_new(MIN(host.totalram * host.mem_unit / MEMORY_PART, BYTES_MOST));
	if (!a->loans->cache)
		log_info("guest %d gets no cache of files: this node has no memory for one, or does not overcommit",
			 a->guest.home_pid);
}

/* A file's first block mostly comes with its open(). */
static void keep_bytes(struct agent *a, const struct guest_file *f, uint64_t at, struct wire_bytes b,
		       enum cache_takes if_fast)
{
	struct loans *all = a->loans;
	uint64_t first = at < CACHE_BLOCK ? CACHE_BLOCK - at : 0;
	enum cache_takes takes;

	if (!f->cached.file || b.len <= first || at > AT_MOST)
		return;
	takes = link_is_slow(a->link) ? CACHE_TAKES_ALL : if_fast;
	if (!all->cache_tried && takes != CACHE_TAKES_NONE)
		begin_cache(a);
	if (all->cache && lent_look_soon(a)) /* that calls blocks_rest() */
		blocks_put(all->cache, (struct cache_place){f->cached.file, at + first}, b.data + first, b.len - first,
			   takes);
}

void cached_note_read(struct agent *a, const struct guest_file *f, uint64_t at, struct wire_bytes content)
{
	keep_bytes(a, f, at, content, CACHE_TAKES_REPEATED);
}

void cached_note_write(struct agent *a, struct guest_file *f, const struct wire_file_write *m)
{
	if (f->has_position)
		f->cached.at = f->position;
	keep_bytes(a, f, m->placed ? m->at : f->cached.at, m->content, CACHE_TAKES_NONE);
	if (!m->placed && f->cached.at != PLACE_UNKNOWN)
		f->cached.at += m->content.len;
}

uint64_t cached_run(const struct agent *a, const struct guest_file *f, uint64_t at, uint64_t most, bool *ret_there)
{
	*ret_there = false;
	if (!a->loans->cache || !f->cached.file)
		return most;
	return blocks_run(a->loans->cache, (struct cache_place){f->cached.file, at}, most, ret_there);
}

static bool make_guess(const struct agent *a, const struct guest_file *f, uint64_t at, uint64_t until,
		       struct checksum *ret)
{
	struct iovec parts[2]; /* the ring may end in between */
	size_t n = 0;

	for (; at < until; at += parts[n++].iov_len) {
		parts[n] = content_span(&f->content, at, until);
		blocks_get(a->loans->cache, (struct cache_place){f->cached.file, at}, parts[n].iov_base,
			   parts[n].iov_len);
	}
	return checksum_make(parts, n, ret);
}

int cached_ask(struct agent *a, const struct guest_file *f, uint64_t at, uint32_t bytes)
{
	struct checksum sum;
	const struct wire_file_guess m = {.file = f->loan.id,
					  .at = at,
					  .bytes = bytes,
					  .round = f->content.round,
					  .checksum = {(void *)&sum, sizeof(sum)}};
	bool there;
	int r;

	if (cached_run(a, f, at, bytes, &there) < bytes || !there || !make_guess(a, f, at, at + bytes, &sum))
		return wire_file_ask_encode(&(struct wire_file_ask){f->loan.id, at, bytes}, link_out(a->link));
	r = wire_file_guess_encode(&m, link_out(a->link));
	return r < 0 ? r : agent_send(a); /* home checks this one while we make the next */
}

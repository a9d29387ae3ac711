/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Blocks of files, each with one range of bytes. The kernel counts their pages as page cache, and replaces them by
 * zeros when it needs memory (MADV_FREE).
 * Promise: it takes no more than its size, and only a few MiB of that are not free for the kernel. Must not: be
 * believed. The bytes may be old, zeros, or those of another file.
 *
 * A program that goes round and round through more than fits would find nothing if each new block displaced the oldest.
 * So a full cache takes only one run of blocks in eight.
 */
#include "blocks.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "base/buf.h"

#define ENTRIES_PER_SLOT 8
#define RUN 32U /* blocks */
#define RUNS 8U
#define HELD_MOST 32 /* blocks that have been written since the last MADV_FREE */

/* Its place in the table follows from the file and the block's number. */
struct entry {
	uint32_t tag;
	uint32_t slot; /* from 1; 0: the block has only been offered */
	uint32_t from, to;
};

struct blocks {
	uint32_t slots, used;
	uint32_t hand; /* the slot that is displaced next */
	uint32_t contests; /* how often a block has wanted the place of another */
	uint32_t held[HELD_MOST], held_n;
	struct entry *table;
	uint32_t *owners; /* for each slot, its entry */
	uint8_t *blocks; /* writable as far as they are used */
};

static size_t entries_of(const struct blocks *c)
{
	return (size_t)c->slots * ENTRIES_PER_SLOT;
}

static size_t index_bytes(const struct blocks *c)
{
	return roundup(entries_of(c) * sizeof(*c->table) + c->slots * sizeof(*c->owners), CACHE_BLOCK);
}

static size_t mapping_bytes(const struct blocks *c)
{
	return index_bytes(c) + (size_t)c->slots * CACHE_BLOCK;
}

void blocks_free(struct blocks *c)
{
	if (c && c->table != MAP_FAILED)
		(void)munmap(c->table, mapping_bytes(c));
	free(c);
}

/* No huge pages: the kernel would take time to find them, and split each for MADV_FREE. */
struct blocks *blocks_new(uint64_t bytes)
{
	struct blocks *c = calloc(1, sizeof(*c));

	if (!c)
		return nullptr;
	c->slots = (uint32_t)(bytes / CACHE_BLOCK);
	c->table = mmap(nullptr, mapping_bytes(c), PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (c->table == MAP_FAILED || madvise(c->table, mapping_bytes(c), MADV_DONTFORK) < 0 ||
	    mprotect(c->table, index_bytes(c), PROT_READ | PROT_WRITE) < 0) {
		blocks_free(c);
		return nullptr;
	}
	(void)madvise(c->table, mapping_bytes(c), MADV_NOHUGEPAGE);
	c->owners = (uint32_t *)(c->table + entries_of(c));
	c->blocks = (uint8_t *)c->table + index_bytes(c);
	return c;
}

/* Consecutive inodes get places far apart: Knuth's multiplicative hashing. */
uint64_t blocks_name(uint64_t device, uint64_t inode)
{
	const uint64_t golden = 0x9e3779b97f4a7c15ULL;

	return (inode + device * golden) * golden | 1;
}

static struct entry *entry_of(const struct blocks *c, struct cache_place p)
{
	return &c->table[(((p.file >> 32) * entries_of(c) >> 32) + p.at / CACHE_BLOCK) % entries_of(c)];
}

static uint32_t tag_of(struct cache_place p)
{
	return (uint32_t)(p.file + p.at / CACHE_BLOCK);
}

static uint8_t *slot_bytes(const struct blocks *c, uint32_t slot)
{
	return c->blocks + (size_t)(slot - 1) * CACHE_BLOCK;
}

void blocks_rest(struct blocks *c)
{
	for (uint32_t i = 0, n; i < c->held_n; i += n) {
		for (n = 1; i + n < c->held_n && c->held[i + n] == c->held[i] + n;)
			n++;
		(void)madvise(slot_bytes(c, c->held[i]), (size_t)n * CACHE_BLOCK, MADV_FREE);
	}
	c->held_n = 0;
}

/* Gets the pages before they are written, as a page fault might wait for memory. False: there is none. */
static bool hold_slot(struct blocks *c, uint32_t slot)
{
	for (uint32_t i = c->held_n; i-- > 0;) {
		if (c->held[i] == slot)
			return true;
	}
	if (c->held_n == HELD_MOST)
		blocks_rest(c);
	c->held[c->held_n++] = slot;
	if (madvise(slot_bytes(c, slot), CACHE_BLOCK, MADV_POPULATE_WRITE) == 0)
		return true;
	blocks_rest(c);
	return false;
}

static bool may_displace(struct blocks *c)
{
	return c->contests++ / RUN % RUNS == RUNS - 1;
}

/* 0: there is none. */
static uint32_t take_slot(struct blocks *c)
{
	if (c->used < c->slots)
		return mprotect(slot_bytes(c, c->used + 1), CACHE_BLOCK, PROT_READ | PROT_WRITE) < 0 ? 0 : ++c->used;
	if (!may_displace(c))
		return 0;
	c->hand = c->hand % c->slots + 1;
	c->table[c->owners[c->hand - 1]].slot = 0;
	return c->hand;
}

/* A block counts as offered with its first byte. */
static void offer_block(struct blocks *c, struct entry *e, uint32_t tag, enum cache_takes takes)
{
	bool known = e->tag == tag;

	if (e->slot && (known || takes == CACHE_TAKES_NONE || !may_displace(c)))
		return;
	*e = (struct entry){.tag = takes == CACHE_TAKES_NONE ? 0 : tag, .slot = e->slot};
	if (e->slot || takes == CACHE_TAKES_NONE || (takes == CACHE_TAKES_REPEATED && !known))
		return;
	e->slot = take_slot(c);
	if (e->slot)
		c->owners[e->slot - 1] = (uint32_t)(e - c->table);
}

static void put_in_block(struct blocks *c, struct entry *e, uint32_t from, const uint8_t *bytes, uint32_t n)
{
	bool apart = from > e->to || from + n < e->from;

	if (!hold_slot(c, e->slot)) {
		e->from = e->to = 0;
		return;
	}
	buf_copy(slot_bytes(c, e->slot) + from, bytes, n);
	e->to = apart ? from + n : MAX(e->to, from + n);
	e->from = apart ? from : MIN(e->from, from);
}

void blocks_put(struct blocks *c, struct cache_place p, const uint8_t *bytes, size_t n, enum cache_takes takes)
{
	for (size_t part; n; n -= part, bytes += part, p.at += part) {
		struct entry *e = entry_of(c, p);
		uint32_t from = p.at % CACHE_BLOCK;

		part = MIN(n, CACHE_BLOCK - from);
		if (!from)
			offer_block(c, e, tag_of(p), takes);
		if (e->slot && e->tag == tag_of(p))
			put_in_block(c, e, from, bytes, (uint32_t)part);
	}
}

/* As blocks_run(), within one block. */
static size_t run_in_block(const struct blocks *c, struct cache_place p, bool *ret_there)
{
	const struct entry *e = entry_of(c, p);
	uint32_t at = p.at % CACHE_BLOCK;
	bool ahead = e->slot && e->tag == tag_of(p) && at < e->to;

	*ret_there = ahead && at >= e->from;
	return (*ret_there ? e->to : ahead ? e->from : CACHE_BLOCK) - at;
}

size_t blocks_run(const struct blocks *c, struct cache_place p, size_t most, bool *ret_there)
{
	size_t n = run_in_block(c, p, ret_there);

	while (n < most) {
		bool there;
		size_t more = run_in_block(c, (struct cache_place){p.file, p.at + n}, &there);

		if (there != *ret_there)
			break;
		n += more;
	}
	return MIN(n, most);
}

void blocks_get(const struct blocks *c, struct cache_place p, uint8_t *to, size_t n)
{
	for (size_t part; n; n -= part, to += part, p.at += part) {
		uint32_t from = p.at % CACHE_BLOCK;

		part = MIN(n, CACHE_BLOCK - from);
		buf_copy(to, slot_bytes(c, entry_of(c, p)->slot) + from, part);
	}
}

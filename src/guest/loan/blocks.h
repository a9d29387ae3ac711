/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The probable content of files, in memory that the kernel may take at any time. */
#ifndef GODWIT_GUEST_BLOCKS_H
#define GODWIT_GUEST_BLOCKS_H

#include <stddef.h>
#include <stdint.h>

#define CACHE_BLOCK (64U << 10)

struct blocks;

struct cache_place {
	uint64_t file; /* blocks_name() */
	uint64_t at;
};

/* Whether a block is taken in. One that is there already always gets the new bytes. */
enum cache_takes {
	CACHE_TAKES_NONE, /* and earlier offers of it are forgotten */
	CACHE_TAKES_REPEATED, /* if it has been offered in this way once before */
	CACHE_TAKES_ALL,
};

struct blocks *blocks_new(uint64_t bytes); /* nullptr: out of memory. A child of fork() cannot use it */
void blocks_free(struct blocks *c);
uint64_t blocks_name(uint64_t device, uint64_t inode); /* never 0 */
void blocks_put(struct blocks *c, struct cache_place p, const uint8_t *bytes, size_t n, enum cache_takes takes);
/* Of the next `most` bytes, so many in a row are all there, or all missing. */
size_t blocks_run(const struct blocks *c, struct cache_place p, size_t most, bool *ret_there);
void blocks_get(const struct blocks *c, struct cache_place p, uint8_t *to, size_t n); /* blocks_run() has found them */
void blocks_rest(struct blocks *c); /* the kernel may now take what was put last, too */

#endif

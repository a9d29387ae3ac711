/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where the spilled pages of a process lie: in a file at home, and for speed in the memory of keepers. */
#ifndef GODWIT_HOME_STORE_H
#define GODWIT_HOME_STORE_H

#include <sys/types.h>

#include "base/cleanup.h"
#include "link/disk_file.h"
#include "wire/wire.h"

struct store_keeper {
	pid_t pid; /* 0: the place is free */
	int sock;
	uint64_t bytes, most;
};

/* Only store.c writes it. */
struct store {
	struct disk_file *file;
	uint64_t size; /* bytes */
	struct disk_seal *
	    *seals; /* for each segment, those of its pages; nullptr, or a nonce of 0: it was never written */
	struct store_keeper keepers[SPILL_KEEPERS_MAX];
	uint8_t *kept_by; /* for each segment: 1 + the place of its keeper, or 0 */
};

struct store *store_new(struct disk_file *file); /* takes over the file. nullptr: out of memory */
void store_free(struct store *s); /* its keepers end */
/* These transfer whole pages. */
[[nodiscard]] int store_write(struct store *s, uint64_t at, const uint8_t *p, size_t n);
[[nodiscard]] int store_read(struct store *s, uint64_t at, uint8_t *p, size_t n);
void store_trim(struct store *s, uint64_t size);
[[nodiscard]] int store_order_keeper(struct store *s, pid_t pid, uint64_t most); /* as in HELPER_KEEPER */
bool store_spread(struct store *s, uint8_t *buffer,
		  size_t room); /* copies one segment to a keeper. False: none is due */

#endif

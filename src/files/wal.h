/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * SQLite's write-ahead log. Its processes share an index by mapping the file NAME-shm, and two kernels cannot share a
 * mapping. So one node at a time claims that file: it locks all bytes that SQLite ever locks, and its own processes
 * lock their bytes WAL_SHIFT further on. All others find the database busy, as while somebody rebuilds the index.
 * Promise: a claim lasts until the last mapping has been written back. Must not: treat any other file so.
 */
#ifndef GODWIT_FILES_WAL_H
#define GODWIT_FILES_WAL_H

#include <stdint.h>
#include <string.h>

#define WAL_SHIFT (1ULL << 62)

static inline bool wal_name_ends(const char *name, const char *end)
{
	size_t n = name ? strlen(name) : 0;

	return n > strlen(end) && !strcmp(name + n - strlen(end), end);
}
#define wal_is_log_name(name) wal_name_ends(name, "-wal")
#define wal_is_index_name(name) wal_name_ends(name, "-shm")

/* For the executor, in any of its threads: */

struct wal_claim;

bool wal_is_index(const char *path); /* by its name, and a log beside it */
/* Claims the file that is open as fd, or shares the claim on it. nullptr: others use it. */
struct wal_claim *wal_claim(int fd);
void wal_release(struct wal_claim *c); /* nullptr is legal */

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Disk space for the writes that the caller answers ahead. It is held by a nameless file on the same file system, and
 * under the same quota. Space beyond the end of the written file itself could not be given back safely, as others may
 * append to it.
 * Promise: all functions are thread-safe. Must not: take space that is short, or change the written file.
 */
#ifndef GODWIT_FILES_RESERVE_H
#define GODWIT_FILES_RESERVE_H

#include <stdint.h>

struct reserve;

/* Returns true if FILES_AHEAD more bytes are sure to fit, at the file's end or behind `end`. *own is the file's share
 * of a reserve, at first nullptr. Without may_create, only a reserve that exists already is used. */
bool reserve_covers(struct reserve **own, int fd, uint64_t end, bool may_create);
/* Frees enough for a write of so many bytes that has found the disk full. Returns false if nothing is left. */
bool reserve_spend(struct reserve *r, uint64_t bytes);
/* Ends a file's share. If it was the last one, and with at_once, frees the reserve and returns true. */
bool reserve_leave(struct reserve **own, bool at_once);

#endif

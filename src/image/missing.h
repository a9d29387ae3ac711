/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which parts of a process's memory are still to come, and where each of them lies in the place that it comes from.
 * Promise: pure data, ascending by the process's addresses. Must not: know of a task or the link.
 */
#ifndef GODWIT_IMAGE_MISSING_H
#define GODWIT_IMAGE_MISSING_H

#include <stddef.h>
#include <stdint.h>
#include "../base/err.h"

struct missing_part {
	uint64_t start, end; /* the guest's addresses, whole pages */
	uint64_t home; /* where start is at home */
};

struct missing {
	struct missing_part *v; /* owned, with free places on both sides: */
	size_t n, before, cap; /* parts; places before them; all places */
};

void missing_release(struct missing *m); /* leaves an empty one */

/* After -ENOMEM of one of these the list is of no use any more.
 * [start,end) is to come from home's address `home`, and nothing else that was awaited there. */
[[nodiscard]] int missing_add(struct missing *m, uint64_t start, uint64_t end, uint64_t home);
[[nodiscard]] int missing_add_spilled(struct missing *m, const uint8_t *body, size_t n); /* of IMAGE_SPILLED; -EPROTO */
/* Nothing is awaited in [start,end) any more. */
[[nodiscard]] int missing_cut(struct missing *m, uint64_t start, uint64_t end);
/* The guest has moved `len` bytes of its memory from one place to another, mremap(2). */
[[nodiscard]] int missing_move(struct missing *m, uint64_t from, uint64_t to, uint64_t len);

/* The part that has addr, or the next one above it; nullptr: there is none. */
const struct missing_part *missing_from(const struct missing *m, uint64_t addr);
/* Is addr still to come? */
bool missing_at(const struct missing *m, uint64_t addr, uint64_t *ret_home);
/* The first awaited part, by the guest's addresses, of what lies in [start,end) at home. */
bool missing_of_home(const struct missing *m, uint64_t start, uint64_t end, struct missing_part *ret);

#endif

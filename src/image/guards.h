/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pages that a process may not touch although their mapping allows it: madvise(2) with MADV_GUARD_INSTALL, since Linux
 * 6.13. The C library guards the stacks of threads so, from glibc 2.42 on.
 * Promise: a process has the same guards wherever it runs. Must not: take a page that cannot be read for another reason
 * for a guard where the kernel tells them apart (6.15).
 *
 * In IMAGE_VMAS a guard is a mapping of its own, so that a version that knows of none maps memory there that nobody may
 * touch. In all lists here it is part of the mapping that it lies in.
 */
#ifndef GODWIT_IMAGE_GUARDS_H
#define GODWIT_IMAGE_GUARDS_H

#include "../wire/wire.h"
#include "build.h"

bool guards_is_advice(uint64_t advice); /* of madvise(2) */
/* Has this kernel such guards? */
bool guards_known(void);
/* Linux 6.13 and 6.14: it has, and shows them as if they were swapped out. */
bool guards_hidden(int pagemap_fd);
/* Those in the mappings of a task, into ret: of each only start and end. 0 or -errno. */
[[nodiscard]] int guards_find(struct image_maps *ret, int pagemap_fd, pid_t pid, const struct image_maps *maps,
			      struct err *e);
/* The same in [start, end), for a kernel that hides them: pages that cannot be read. */
[[nodiscard]] int guards_find_hidden(struct image_maps *ret, int pagemap_fd, pid_t pid, uint64_t start, uint64_t end);
/* The first part of [at, end) that lies in a guard or outside of all: it goes up to *ret_end. True: in a guard. */
bool guards_part(const struct image_maps *guards, uint64_t at, uint64_t end, uint64_t *ret_end);

/* The mapping v as it travels, from `at` on; returns where the next part begins. */
uint64_t guards_encode(const struct image_maps *guards, const struct image_vma *v, uint64_t at, struct wire_vma *ret);
/* Takes a mapping that has come into the lists of mappings and guards. -ENOMEM */
[[nodiscard]] int guards_decode(struct image_maps *maps, struct image_maps *guards, const struct wire_vma *v);

/* Guards the pages of the image, and no others, in a task that has all its mappings; what is there is dropped. A fresh
 * task is refused where the kernel has no guards, a deputy gets pages that nobody may touch. */
[[nodiscard]] int guards_make(struct builder *b, struct err *e);

#endif

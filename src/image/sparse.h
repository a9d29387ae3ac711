/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Vast and nearly empty address spaces, on Linux before 6.7. Without PAGEMAP_SCAN each page of a mapping has to be
 * asked for, which takes seconds for a TiB. Runtimes reserve that much, and sanitizers map a hundred times more.
 * Promise: what is only reserved is not searched. Must not: make a difference on a kernel with PAGEMAP_SCAN.
 *
 * Each GiB that is searched adds about 4 ms to a freeze. Empty anonymous mappings of 256 MiB or more that are not
 * writable are skipped if the process has 16 GiB of them.
 */
#ifndef GODWIT_IMAGE_SPARSE_H
#define GODWIT_IMAGE_SPARSE_H

#include "../base/err.h"
#include "image.h"

#define SPARSE_VAST (16ULL << 30) /* a range that is worth some trouble not to search */

bool sparse_is_slow(int pagemap_fd, uint64_t bytes); /* to search a range of that size */
bool sparse_is_too_much(int pagemap_fd, uint64_t writable_bytes);
/* For a process with these mappings: 0, or -ENOTSUP with the sentence and REASON_NODE_NO_KERNEL in e. */
[[nodiscard]] int sparse_check(int pagemap_fd, const struct image_maps *m, struct err *e);
/* Gives VMA_RESERVED to the large mappings of m that have no page of their own, if together they are vast. For an
 * image, the process must be frozen. If that cannot be found out, none gets it. */
void sparse_mark(struct image_maps *m, pid_t pid, int pagemap_fd);

#endif

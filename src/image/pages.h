/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which pages of a process hold something that is nowhere else, and must therefore be sent.
 * Promise: every page that differs from its file, or from zero, is reported; a page may be reported in vain.
 * Must not: read the pages themselves.
 */
#ifndef GODWIT_IMAGE_PAGES_H
#define GODWIT_IMAGE_PAGES_H

#include "image.h"

/* /proc/PID/pagemap, which the functions here read; the caller closes it. -errno */
[[nodiscard]] int pages_open(pid_t pid);

bool pages_can_skip(int pagemap_fd); /* do the scans below pass over what is empty at no cost? PAGEMAP_SCAN */

/* Called for each run of pages, ascending. A negative return ends the scan and is its result. */
typedef int (*pages_fn)(void *ctx, uint64_t addr, uint64_t pages);

/* Scans [start,end) of the process whose /proc/PID/pagemap is pagemap_fd. PAGEMAP_SCAN where the kernel has it (6.7),
 * else the plain file. 0 or -errno. */
[[nodiscard]] int pages_scan(int pagemap_fd, uint64_t start, uint64_t end, pages_fn fn, void *ctx);
/* The same for mappings of files. There the kernel's page of zeros counts, too: KSM puts it in the place of a page that
 * the process has cleared (use_zero_pages). written_only: the range is write-protect tracked (userfaultfd WP_ASYNC), so
 * only pages written since they were put there count; the caller knows that the kernel tracks. */
[[nodiscard]] int pages_changed(int pagemap_fd, uint64_t start, uint64_t end, bool written_only, pages_fn fn,
				void *ctx);
/* pages_scan() for memory that is of no file, and faster. */
[[nodiscard]] int pages_each(int pagemap_fd, uint64_t start, uint64_t end, pages_fn fn, void *ctx);
/* Those of them that were written since they were protected. */
[[nodiscard]] int pages_written(int pagemap_fd, uint64_t start, uint64_t end, pages_fn fn, void *ctx);
/* Pages of a mapped file that the process has in its tables and has not changed. */
[[nodiscard]] int pages_clean(int pagemap_fd, uint64_t start, uint64_t end, pages_fn fn, void *ctx);

/* The first run of such pages in [start,end), at most max of them: *ret_at is where it begins and *ret_pages its
 * length. 0 pages: there is none up to *ret_at, from where to go on; at `end` all has been seen. For one who looks at a
 * big range of anonymous memory piece by piece. */
[[nodiscard]] int pages_next(int pagemap_fd, uint64_t start, uint64_t end, uint64_t max, uint64_t *ret_at,
			     uint64_t *ret_pages);

/* For anonymous memory that userfaultfd tracks by WP_ASYNC. -ENOTTY and others without such a kernel (6.7).
 * pages_take() is pages_next() of pages that were written since they were taken last, or of all, and takes them: the
 * caller reads them afterwards. Those that are not tracked always count as written.
 * pages_sort() is pages_scan() that also tells whether that is so, and takes nothing; -EPERM where nothing is tracked.
 */
[[nodiscard]] int pages_take(int pagemap_fd, uint64_t start, uint64_t end, uint64_t max, bool all, uint64_t *ret_at,
			     uint64_t *ret_pages);
typedef int (*pages_sort_fn)(void *ctx, uint64_t addr, uint64_t pages, bool written);
[[nodiscard]] int pages_sort(int pagemap_fd, uint64_t start, uint64_t end, pages_sort_fn fn, void *ctx);

/* pages_scan() of other pages: those that the process has guarded, MADV_GUARD_INSTALL (-EOPNOTSUPP before Linux 6.15);
 * and those that have no memory but something in the page table: swapped out, and in Linux 6.13 and 6.14 guarded. */
[[nodiscard]] int pages_guards(int pagemap_fd, uint64_t start, uint64_t end, pages_fn fn, void *ctx);
[[nodiscard]] int pages_swapped(int pagemap_fd, uint64_t start, uint64_t end, pages_fn fn, void *ctx);

/* Is page addr there (in memory or swapped out)? 1, 0 or -errno. A write-protected page of a file that was dropped
 * leaves a marker, which looks swapped out. */
[[nodiscard]] int pages_present(int pagemap_fd, uint64_t addr);
[[nodiscard]] int pages_resident(int pagemap_fd, uint64_t addr); /* the same: in memory */
/* Is one of them of no file, and in another process too, as after fork()? */
bool pages_any_shared(int pagemap_fd, uint64_t addr, uint64_t pages);

#define PAGES_HUGE 512 /* in a transparent huge page */
#define PAGES_HUGE_BYTES (PAGES_HUGE * IMAGE_PAGE)
#define PAGES_NEARLY_FULL (PAGES_HUGE - PAGES_HUGE / 8) /* pages of zeros do not travel */
/* How many of those from addr on are in memory, of no file, and in no other process. 0 if one is swapped out or a
 * guard, or if that cannot be read. */
unsigned pages_own(int pagemap_fd, uint64_t addr);

#endif

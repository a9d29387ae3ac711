/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Shared memory to which no name leads (MAP_SHARED | MAP_ANONYMOUS, memfd_create(2); VMA_NAMELESS) and that nobody else
 * has: only a fork() can change that. So it may travel, is shared memory on the host as well, and a guest that has some
 * goes home to fork.
 * A small file that nobody else has open may travel likewise (VMA_FILED), as long as others are kept from opening it:
 * src/home/shm/exclusive_shm.c.
 * Promise: never says so of memory that another process maps; what a process has mapped twice, it has twice everywhere.
 */
#ifndef GODWIT_IMAGE_ALONE_H
#define GODWIT_IMAGE_ALONE_H

#include "build.h"
#include "maps.h"

#define ALONE_MAX ((uint64_t)64 << 20) /* bytes: all of it travels while the process stands still */
#define ALONE_FILED_MAX ((size_t)256 << 10) /* of them in files: they are looked at before each call */
/* What a JVM's file of statistics begins with: PerfDataPrologue, in HotSpot's runtime/perfMemory.hpp. */
#define ALONE_JAVA_MAGIC "\xca\xfe\xc0\xc0"

/* Is the process alone with all such memory that its mappings (with flags) have? True also if there is none. Else
 * *ret_other is who has some of it, too, or 0. */
bool alone_with_memory(pid_t pid, const struct image_maps *m, pid_t *ret_other);
/* The kernel's own file system, in which such memory is: nobody can make a file there. */
bool alone_find_device(uint64_t *ret);

/* Which piece of memory lies at address `at` of such a mapping, and where in it: as offsets of files in a guest's memfd
 * (build.h). Equal for two addresses: it is the same memory. */
static inline uint64_t alone_place(const struct image_vma *v, uint64_t at)
{
	return ((uint64_t)v->file << BUILD_FILE_SHIFT | v->offset) + (at - v->start);
}
/* Does mapping number i of m have memory of this piece? */
bool alone_has(const struct image_maps *m, size_t i, uint64_t place);
/* The first part of [at, end of mapping number i) that a mapping before it has, too, or that none has: it goes up to
 * *ret_end. True: one has it. */
bool alone_part(const struct image_maps *m, size_t i, uint64_t at, uint64_t *ret_end);
/* Does the thread with this robust list hold a mutex in such a file? At its end only a kernel that has the list would
 * release it, and home's has not while it is away: get_robust_list(2). */
bool alone_holds_lock(const struct image_maps *m, uint64_t list,
		      int (*read)(void *ctx, uint64_t addr, void *p, size_t n), void *ctx);

#endif

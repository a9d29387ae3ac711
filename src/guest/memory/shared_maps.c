/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * On a host, a read-only shared mapping of a file is a private one, which the kernel would let become writable. And
 * only what is mapped of shared memory travels, although mremap() could map the rest again. Promise: the guest comes
 * home for both calls. Must not: make the filter ask for each mprotect(), as malloc() makes one for every page by which
 * a thread's heap grows.
 *
 * The filter cannot change. So new shared mappings go into an area that it knows, far below the other mappings.
 */
#include "shared_maps.h"

#include <sys/mman.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "image/alone.h"

static constexpr uint64_t AREA_BYTES = 128ULL << 30; /* ThreadSanitizer allows mappings down to 512 GiB below. */

static struct sysc_range area;

static bool is_read_only_file(const struct image_vma *v)
{
	return v->file && (v->flags & (VMA_SHARED | VMA_NAMELESS | VMA_AT_HOME)) == VMA_SHARED;
}

void shared_maps_begin(const struct agent *a, uint64_t mmap_base, struct sysc_range ret_read_only[static 2])
{
	uint64_t bytes = MIN(AREA_BYTES, mmap_base / 8) & ~(IMAGE_PAGE - 1), end = mmap_base - 2 * bytes;

	ret_read_only[0] = area = (struct sysc_range){end - bytes, end};
	ret_read_only[1] = (struct sysc_range){};
	for (const struct image_vma *v = a->b.target.v; v < a->b.target.v + a->b.target.n; v++) {
		struct sysc_range *near = &ret_read_only[v->start >= area.end + bytes];

		if (is_read_only_file(v))
			*near = sysc_span(*near, (struct sysc_range){v->start, v->end});
	}
}

struct sysc_range shared_maps_area(void)
{
	return area;
}

struct sysc_range shared_maps_memory(const struct agent *a)
{
	struct sysc_range all = {};

	for (const struct image_vma *v = a->b.target.v; v < a->b.target.v + a->b.target.n; v++) {
		if (v->flags & VMA_NAMELESS)
			all = sysc_span(all, (struct sysc_range){v->start, v->end});
	}
	return all;
}

/* Returns true if one piece of shared memory lies on both sides of the address. */
static bool splits_memory(const struct image_maps *m, uint64_t at)
{
	const struct image_vma *below = maps_find(m, at - 1), *above = maps_find(m, at);

	return below && above && (below->flags & above->flags & VMA_NAMELESS) &&
	       alone_place(below, at) == alone_place(above, at);
}

bool shared_maps_need_home(const struct agent *a, unsigned nr, const uint64_t args[6])
{
	const struct image_maps *m = &a->b.target;
	uint64_t start = args[0], end = (start + args[1] + IMAGE_PAGE - 1) & ~(IMAGE_PAGE - 1);

	if (nr == SYS_munmap || (nr == SYS_mmap && (args[3] & MAP_FIXED)))
		return splits_memory(m, start) || splits_memory(m, end);
	if (nr != SYS_mprotect || !(args[2] & PROT_WRITE))
		return false;
	for (size_t i = maps_above(m->v, m->n, sizeof(*m->v), start); i < m->n && m->v[i].start < end; i++) {
		if (is_read_only_file(&m->v[i]))
			return true;
	}
	return false;
}

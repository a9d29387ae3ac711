/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Empty memory in a deputy, for the pages that a host sends ahead.
 * Promise: it can become one mapping with what the image puts beside it. Must not: take the place of a file, or of the
 * vdso.
 */
#include "precopy_room.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "layout.h"

#define FEW_CHANGES 1024 /* of protection or advice, from one mapping to the next */

/* How many mappings the deputy has kept of which v is the sum, from *ret on; 0: it has no such ones. They are written
 * whatever their protection is, unless a kernel forbids that (proc_mem.force_override). */
static size_t kept_parts(struct builder *b, const struct image_vma *v, const struct image_vma **ret)
{
	const uint32_t same = VMA_GROWSDOWN | VMA_NORESERVE;
	size_t first = maps_above(b->current.v, b->current.n, sizeof(*v), v->start);
	size_t n = b->keeps ? maps_side_by_side(&b->current, first, same) : 0, i = 0;
	const struct image_vma *c = *ret = &b->current.v[first];
	bool forced = false;

	if (!n || c->start > v->start || c->end >= v->end || c[n - 1].end < v->end || ((c->flags ^ v->flags) & same))
		return 0;
	for (; i < n && c[i].start < v->end; i++) {
		if (c[i].flags & VMA_LOCKED)
			return 0;
		if (!forced && !(c[i].prot & PROT_WRITE) && tracee_write(b->t, c[i].start, "", 1) < 0)
			return 0;
		forced |= !(c[i].prot & PROT_WRITE);
	}
	return i;
}

static size_t count_changes(const struct image_vma *c, size_t n)
{
	size_t changes = 0;

	for (size_t i = 1; i < n; i++)
		changes += c[i].prot != c[i - 1].prot || ((c[i].flags ^ c[i - 1].flags) & VMA_ADVICE);
	return changes;
}

static bool are_writable(const struct image_vma *c, size_t n)
{
	while (n && (c[n - 1].prot & PROT_WRITE))
		n--;
	return !n;
}

/* The image brings the advice, but the pages come first, and may have to be huge ones. */
static int map_empty(struct builder *b, const struct image_vma *v, uint32_t prot, struct err *e)
{
	const struct image_vma bare = {.prot = prot, .flags = v->flags & (VMA_HUGEPAGE | ~(uint32_t)VMA_ADVICE)};

	return layout_map_memory(b, &bare, v->start, v->end, e);
}

/* v with the protections of these parts, as what was only reserved must not count as committed. They are cut from one
 * mapping that has had a page, so the kernel can merge them again (anon_vma: mm/vma.c). */
static int map_in_parts(struct builder *b, const struct image_vma *v, const struct image_vma *c, size_t n,
			struct err *e)
{
	int r = map_empty(b, v, PROT_NONE, e);

	if (r == 0)
		r = builder_run(b, e);
	if (r == 0)
		r = tracee_write(b->t, v->start, "", 1);
	for (uint64_t i = 0, at = v->start; r == 0 && i < n; i++) {
		uint64_t end = MIN(c[i].end, v->end);

		if (i + 1 < n && c[i + 1].prot == c[i].prot)
			continue;
		r = builder_call(b, e, "changing protection", SYS_mprotect, at, end - at, c[i].prot, 0, 0, 0);
		at = end;
	}
	return r;
}

/* New, because old mappings do not become one with what lies beside them, and mremap(2) takes one at a time: rejoin.c
 * would copy their pages in the freeze. But to make very many anew would take long, too. */
int precopy_room_make(struct builder *b, const struct image_vma *v, struct err *e)
{
	int r = b->current.n ? 0 : maps_read(&b->current, b->t->pid, true, e);
	const struct image_vma *parts = nullptr;
	size_t n = r == 0 ? kept_parts(b, v, &parts) : 0;

	if (count_changes(parts, n) > FEW_CHANGES)
		return 1;
	for (size_t i = 0; r == 0 && i < b->current.n; i++) {
		const struct image_vma *c = &b->current.v[i];

		if (c->start < v->end && v->start < c->end && (c->file || (c->flags & (VMA_VDSO | VMA_VVAR))))
			return err_set(e, -EEXIST, "the deputy has something else at %#" PRIx64, c->start);
	}
	if (r == 0)
		r = builder_call(b, e, "unmapping", SYS_munmap, v->start, v->end - v->start, 0, 0, 0, 0);
	if (r == 0)
		r = are_writable(parts, n) ? map_empty(b, v, v->prot, e) : map_in_parts(b, v, parts, n, e);
	return r < 0 ? r : builder_run(b, e);
}

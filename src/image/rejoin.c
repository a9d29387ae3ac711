/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A process may replace and grow mappings while the deputy holds its pages. One mapping of the image then lies over
 * several of the deputy's. The kernel does not merge two that both have had pages (anon_vma: mm/vma.c), and mremap(2)
 * refuses a range with two. So the largest part is extended over the others, whose pages are copied.
 * Promise: each page has afterwards what it had before. Must not: look at a mapping that has one origin.
 *
 * The process stands still meanwhile, for 0.7 to 2.5 ms per MB. More than 1,024 changes of protection between adjacent
 * mappings can have the same effect.
 */
#include "rejoin.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "layout.h"
#include "pages.h"

#define STEP (4ULL << 20) /* bytes that are made anew at a time */

/* The pages of one step, while they have no mapping. */
struct saved {
	struct builder *b;
	uint64_t start;
	uint8_t *bytes;
	bool has[STEP / IMAGE_PAGE];
};

static int save_run(void *ctx, uint64_t at, uint64_t pages)
{
	struct saved *s = ctx;

	memset(s->has + (at - s->start) / IMAGE_PAGE, true, pages);
	s->b->rejoined += pages * IMAGE_PAGE;
	return tracee_read(s->b->t, at, s->bytes + (at - s->start), pages * IMAGE_PAGE);
}

static int restore_pages(const struct saved *s)
{
	int r = 0;

	for (size_t i = 0, n; r == 0 && i < ARRAY_SIZE(s->has); i += n + 1) {
		for (n = 0; i + n < ARRAY_SIZE(s->has) && s->has[i + n];)
			n++;
		if (n)
			r = tracee_write(s->b->t, s->start + i * IMAGE_PAGE, s->bytes + i * IMAGE_PAGE, n * IMAGE_PAGE);
	}
	return r;
}

typedef int (*extend_fn)(struct builder *b, const struct image_vma *t, uint64_t start, uint64_t end, struct err *e);

static int extend_upwards(struct builder *b, const struct image_vma *t, uint64_t start, uint64_t end, struct err *e)
{
	return builder_call(b, e, "extending memory", SYS_mremap, start - IMAGE_PAGE, IMAGE_PAGE,
			    IMAGE_PAGE + (end - start), 0, 0, 0);
}

/* A new mapping would rather merge with the one below. So it is like none until it is like the one above, which has
 * MADV_DONTFORK for the time. */
static int extend_downwards(struct builder *b, const struct image_vma *t, uint64_t start, uint64_t end, struct err *e)
{
	struct image_vma unlike = *t;
	int r;

	unlike.prot = PROT_READ;
	unlike.flags |= VMA_DONTFORK;
	r = layout_map_memory(b, &unlike, start, end, e);
	return r < 0 ? r : builder_call(b, e, "extending memory", SYS_mprotect, start, end - start, t->prot, 0, 0, 0);
}

static int make_anew(struct builder *b, const struct image_vma *t, uint64_t start, uint64_t end, extend_fn extend,
		     struct err *e)
{
	_cleanup_free_ uint8_t *bytes = malloc(end - start);
	struct saved saved = {.b = b, .start = start, .bytes = bytes};
	int r = bytes ? pages_each(b->pagemap, start, end, save_run, &saved) : -ENOMEM;

	if (r < 0)
		return r;
	r = builder_call(b, e, "unmapping", SYS_munmap, start, end - start, 0, 0, 0, 0);
	if (r == 0)
		r = extend(b, t, start, end, e);
	if (r == 0)
		r = builder_run(b, e);
	if (r == 0)
		r = restore_pages(&saved);
	b->ruined = r < 0;
	return r;
}

/* What lies below the part at [start, end). This may fail to merge, if the process had moved that part. */
static int rejoin_below(struct builder *b, const struct image_vma *t, uint64_t start, uint64_t end, struct err *e)
{
	int r = builder_call(b, e, "marking memory", SYS_madvise, start, end - start, MADV_DONTFORK, 0, 0, 0);

	for (uint64_t at = start; r == 0 && at > t->start; at -= MIN(STEP, at - t->start))
		r = make_anew(b, t, at - MIN(STEP, at - t->start), at, extend_downwards, e);
	if (r == 0 && !(t->flags & VMA_DONTFORK))
		r = builder_call(b, e, "marking memory", SYS_madvise, t->start, end - t->start, MADV_DOFORK, 0, 0, 0);
	return r < 0 ? r : builder_run(b, e);
}

/* As far as it lies in t. */
static int part_at(struct maps_probe *now, const struct image_vma *t, uint64_t at, struct image_vma *ret)
{
	int r = maps_probe_at(now, at, ret);

	ret->start = MAX(ret->start, t->start);
	ret->end = MIN(ret->end, t->end);
	return r;
}

/* t may be read and written. */
static int rejoin_parts(struct builder *b, struct maps_probe *now, const struct image_vma *t, struct err *e)
{
	struct image_vma part = {.end = t->start}, largest = {0};
	int r = 0;

	while (r == 0 && part.end < t->end) {
		r = part_at(now, t, part.end, &part);
		largest = part.end - part.start > largest.end - largest.start ? part : largest;
	}
	if (r == 0 && largest.start > t->start)
		r = rejoin_below(b, t, largest.start, largest.end, e);
	maps_probe_anew(now);
	if (r == 0)
		r = part_at(now, t, t->start, &part);
	for (uint64_t at = part.end; r == 0 && at < t->end; at += STEP)
		r = make_anew(b, t, at, MIN(at + STEP, t->end), extend_upwards, e);
	return r;
}

static int protect(struct builder *b, struct maps_probe *now, const struct image_vma *t, struct err *e)
{
	int r = builder_call(b, e, "changing protection", SYS_mprotect, t->start, t->end - t->start, t->prot, 0, 0, 0);

	maps_probe_anew(now);
	return r < 0 ? r : builder_run(b, e);
}

static int rejoin_one(struct builder *b, struct maps_probe *now, const struct image_vma *t, struct err *e)
{
	struct image_vma open = *t, first = {0};
	int r = part_at(now, t, t->start, &first);

	if (r < 0 || first.end == t->end)
		return r;
	open.prot = PROT_READ | PROT_WRITE;
	r = protect(b, now, &open, e);
	if (r == 0)
		r = rejoin_parts(b, now, &open, e);
	return r < 0 ? r : protect(b, now, t, e);
}

/* Nobody remaps a stack or the heap. To open a large reservation might take more memory than there is. The parts of an
 * intact one were apart before the process left, and only the host's kernel has merged them. */
static bool may_be_in_parts(const struct builder *b, const struct image_vma *t)
{
	const struct image_vma *had = maps_find(&b->current, t->start);
	const uint32_t other = VMA_SHARED | VMA_NAMELESS | VMA_GROWSDOWN | VMA_LOCKED | VMA_VDSO | VMA_VVAR |
			       VMA_INTACT;
	uint64_t brk = b->head.mm.brk;

	return !t->file && !(t->flags & other) && ((t->prot & PROT_WRITE) || t->end - t->start <= BUILD_OPEN_MOST) &&
	       (!had || had->end < t->end) && !(t->start < brk && brk <= t->end) &&
	       !maps_free(b->room, t->start, t->end);
}

int rejoin_all(struct builder *b, struct err *e)
{
	_cleanup_(maps_probe_close) struct maps_probe now = maps_probe_open(b->t->pid);
	int r = 0;

	for (size_t i = 0; r == 0 && i < b->target.n; i++) {
		const struct image_vma *t = &b->target.v[i];

		r = may_be_in_parts(b, t) ? rejoin_one(b, &now, t, e) : 0;
		if (r < 0 && !(e && e->code))
			return err_set(e, r, "joining the memory at %#" PRIx64 ": %s", t->start, strerror(-r));
	}
	return r;
}

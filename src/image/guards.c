/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarded pages; see guards.h. What marks them in the page table: pagemap.rst of the kernel, PAGE_IS_GUARD. */
#include "guards.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include "../wire/reasons.h"
#include "../base/page_abilities.h"
#include "alone.h"
#include "batch.h"
#include "maps.h"
#include "pages.h"

/* Advice for madvise(2); asm-generic/mman-common.h */
#define INSTALL MADV_GUARD_INSTALL_
#define REMOVE 103

/* Where a guard's mapping keeps its own protection, which says that nobody may touch it: bits of VMA flags. */
#define PROT_SHIFT 13
static_assert(VMA_GUARD == 1 << (PROT_SHIFT - 1), "both are in the 16 bits that travel");

bool guards_known(void)
{
	static enum { UNKNOWN, YES, NO } known;
	void *page;

	if (known == UNKNOWN) {
		page = mmap(nullptr, IMAGE_PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
		if (page == MAP_FAILED)
			return true; /* whoever needs them is told by the call that makes them */
		known = madvise(page, IMAGE_PAGE, INSTALL) == 0 ? YES : NO;
		(void)munmap(page, IMAGE_PAGE);
	}
	return known == YES;
}

bool guards_is_advice(uint64_t advice)
{
	return (int)advice == INSTALL || (int)advice == REMOVE;
}

static int nothing(void *ctx, uint64_t addr, uint64_t pages)
{
	(void)ctx;
	(void)addr;
	(void)pages;
	return 0;
}

bool guards_hidden(int pagemap_fd)
{
	return guards_known() && pages_guards(pagemap_fd, 0, IMAGE_PAGE, nothing, nullptr) == -EOPNOTSUPP;
}

static int note(void *ctx, uint64_t addr, uint64_t pages)
{
	return maps_append(ctx, &(struct image_vma){.start = addr, .end = addr + pages * IMAGE_PAGE});
}

struct reader {
	struct image_maps *found;
	struct tracee t;
};

static int note_unreadable(void *ctx, uint64_t addr, uint64_t pages)
{
	struct reader *reader = ctx;
	uint8_t byte;
	int r = 0;

	for (uint64_t end = addr + pages * IMAGE_PAGE; r == 0 && addr < end; addr += IMAGE_PAGE) {
		if (tracee_read(&reader->t, addr, &byte, 1) < 0)
			r = note(reader->found, addr, 1);
	}
	return r;
}

int guards_find_hidden(struct image_maps *ret, int pagemap_fd, pid_t pid, uint64_t start, uint64_t end)
{
	struct reader reader = {.found = ret};
	int r;

	tracee_init(&reader.t, pid);
	r = pages_swapped(pagemap_fd, start, end, note_unreadable, &reader);
	tracee_release(&reader.t);
	return r;
}

int guards_find(struct image_maps *ret, int pagemap_fd, pid_t pid, const struct image_maps *maps, struct err *e)
{
	int r = 0;

	for (size_t i = 0, n; r == 0 && guards_known() && i < maps->n; i += n ? n : 1) {
		const struct image_vma *v = &maps->v[i];

		n = maps_without_gap(maps, i);
		if (!n)
			continue;
		r = pages_guards(pagemap_fd, v->start, v[n - 1].end, note, ret);
		if (r == -EOPNOTSUPP)
			r = guards_find_hidden(ret, pagemap_fd, pid, v->start, v[n - 1].end);
	}
	return r < 0 ? err_set(e, r, "the guarded pages cannot be listed: %s", strerror(-r)) : 0;
}

bool guards_part(const struct image_maps *guards, uint64_t at, uint64_t end, uint64_t *ret_end)
{
	size_t i = maps_above(guards->v, guards->n, sizeof(*guards->v), at);
	const struct image_vma *g = i < guards->n ? &guards->v[i] : nullptr;
	bool inside = g && g->start <= at;
	uint64_t until = !g ? end : inside ? g->end : g->start;

	*ret_end = until < end ? until : end;
	return inside;
}

uint64_t guards_encode(const struct image_maps *guards, const struct image_vma *v, uint64_t at, struct wire_vma *ret)
{
	uint32_t file = v->flags & VMA_NAMELESS ? 0 : v->file;

	*ret = (struct wire_vma){.start = at,
				 .offset = file                      ? v->offset + (at - v->start)
					   : v->flags & VMA_NAMELESS ? alone_place(v, at)
								     : 0,
				 .prot = v->flags & VMA_AT_HOME ? PROT_NONE : v->prot,
				 .flags = v->flags & VMA_TRAVELS,
				 .file = file};
	if (guards_part(guards, at, v->end, &ret->end)) {
		ret->flags |= VMA_GUARD | v->prot << PROT_SHIFT;
		ret->prot = PROT_NONE;
	} else {
		ret->flags |= v->flags & VMA_INTACT;
	}
	return ret->end;
}

/* A guard and what lies beside it were one mapping. */
static bool continues(const struct image_vma *before, const struct image_vma *v)
{
	bool placed = v->file || (v->flags & VMA_NAMELESS);

	return before->end == v->start && before->prot == v->prot && before->flags == v->flags &&
	       before->file == v->file && (!placed || before->offset + (v->start - before->start) == v->offset);
}

int guards_decode(struct image_maps *maps, struct image_maps *guards, const struct wire_vma *v)
{
	struct image_vma x = {v->start, v->end, v->offset, v->prot, v->flags & VMA_TRAVELS, v->file};
	struct image_vma *before = maps->n ? &maps->v[maps->n - 1] : nullptr;
	bool beside = guards->n && guards->v[guards->n - 1].end == v->start;

	if (v->flags & VMA_GUARD) {
		int r = maps_append(guards, &(struct image_vma){.start = v->start, .end = v->end});

		if (r < 0)
			return r;
		x.prot = (v->flags >> PROT_SHIFT) & (PROT_READ | PROT_WRITE | PROT_EXEC);
		beside = true;
	} else {
		x.flags |= v->flags & VMA_INTACT;
	}
	if (!beside || !before || !continues(before, &x))
		return maps_append(maps, &x);
	before->end = x.end;
	return 0;
}

struct maker {
	struct builder *b;
	struct err *e;
};

static int take_away(void *ctx, uint64_t addr, uint64_t pages)
{
	const struct maker *m = ctx;

	return builder_call(m->b, m->e, "taking a guard away", SYS_madvise, addr, pages * IMAGE_PAGE, REMOVE, 0, 0, 0);
}

/* A deputy keeps its mappings of files, and the guards in them, which the guest may have taken away since. */
static int clear_kept(struct builder *b, struct err *e)
{
	_cleanup_close_ int pagemap = pages_open(b->t->pid);
	struct maker m = {b, e};
	int r = 0;

	for (size_t i = 0, n; r == 0 && i < b->target.n; i += n ? n : 1) {
		size_t first = i, last;

		n = maps_without_gap(&b->target, i);
		while (first < i + n && !b->target.v[first].file)
			first++;
		for (last = i + n; last > first && !b->target.v[last - 1].file;)
			last--;
		if (first < last) /* what is taken from other memory in between is made again as well */
			r = pages_guards(pagemap, b->target.v[first].start, b->target.v[last - 1].end, take_away, &m);
	}
	return r == -EOPNOTSUPP ? 0 : r < 0 ? r : builder_run(b, e); /* only since 6.15 there are some */
}

static int make(struct builder *b, uint64_t start, uint64_t size, struct err *e)
{
	int r = -EOPNOTSUPP;

	if (guards_known())
		r = b->fresh
			? builder_call(b, e, "guarding pages", SYS_madvise, start, size, INSTALL, 0, 0, 0)
			: batch_inject(b, e, "guarding pages", nullptr, SYS_madvise, start, size, INSTALL, 0, 0, 0);
	else if (b->fresh)
		return err_reason(e, REASON_NODE_NO_KERNEL, r,
				  "Linux there is older than 6.13 and cannot guard the page at %#" PRIx64, start);
	return r < 0 && !b->fresh ? builder_call(b, e, "closing pages", SYS_mprotect, start, size, PROT_NONE, 0, 0, 0)
				  : r;
}

int guards_make(struct builder *b, struct err *e)
{
	int r = b->fresh || !guards_known() ? 0 : clear_kept(b, e);

	for (size_t i = 0; r == 0 && i < b->guards.n; i++)
		r = make(b, b->guards.v[i].start, b->guards.v[i].end - b->guards.v[i].start, e);
	return r;
}

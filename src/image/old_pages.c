/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A deputy may have pages that came ahead, or that it never gave up. The guest may have dropped some of them since.
 * Promise: afterwards only those are there that the image has named or that are held, and all that it has called kept.
 * Must not: search what is held, which may be most of a big process.
 */
#include "old_pages.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "layout.h"
#include "pages.h"
#include "sparse.h"

#define STEP (4ULL << 20) /* bytes; a third of a millisecond, if each page is a mapping */
#define STEPS_MOST 1024 /* of one range, which may be vast and empty */

static int note_run(void *ctx, uint64_t at, uint64_t pages)
{
	return missing_add(ctx, at, at + pages * IMAGE_PAGE, at);
}

static int list_range(struct builder *b, uint64_t at, uint64_t end)
{
	int r = 0;

	while (r == 0 && at < end) {
		const struct missing_part *held = missing_from(&b->held, at);
		uint64_t until = held && held->start < end ? held->start : end;

		if (at < until && sparse_is_slow(b->pagemap, until - at))
			r = missing_add(&b->old.unsearched, at, until, at);
		else if (at < until)
			r = pages_each(b->pagemap, at, until, note_run, &b->old.seen);
		at = until < end ? held->end : end;
	}
	return r;
}

static int not_listed(int r, struct err *e)
{
	return e && e->code ? r : err_set(e, r, "the pages of the deputy cannot be listed: %s", strerror(-r));
}

/* Finds the next memory of the image that lies in the room. */
static bool find_range(struct builder *b)
{
	struct old_pages *o = &b->old;

	for (; o->room < b->room->n; o->room++, o->at = 0) {
		const struct image_vma *room = &b->room->v[o->room];

		if (!layout_next_memory(b, MAX(o->at, room->start), &o->at, &o->end) || o->at >= room->end)
			continue;
		o->end = MIN(o->end, room->end);
		o->step = MAX(STEP, (o->end - o->at) / STEPS_MOST & ~(IMAGE_PAGE - 1));
		return true;
	}
	o->at = o->end = 0;
	return false;
}

int old_pages_list_some(struct builder *b, struct err *e)
{
	struct old_pages *o = &b->old;
	uint64_t until;
	int r;

	if (b->pagemap <= 0)
		b->pagemap = pages_open(b->t->pid);
	if (b->pagemap < 0)
		return not_listed(b->pagemap, e);
	if (o->at == o->end && !find_range(b))
		return 0;
	until = sparse_is_slow(b->pagemap, o->end - o->at) ? o->end : MIN(o->at + o->step, o->end);
	r = list_range(b, o->at, until);
	o->at = until;
	return r < 0 ? not_listed(r, e) : 1;
}

/* Of the pages in [at, end), those that the image has not named. */
static int drop_unnamed(struct builder *b, uint64_t at, uint64_t end, struct err *e)
{
	int r = 0;

	while (r == 0 && at < end) {
		const struct missing_part *named = missing_from(&b->named, at);
		uint64_t until = named && named->start < end ? named->start : end;

		if (at < until)
			r = builder_call(b, e, "dropping pages", SYS_madvise, at, until - at, DONTNEED_LOCKED, 0, 0, 0);
		at = until < end ? named->end : end;
	}
	return r;
}

static int check_kept(const struct builder *b, const struct missing_part *kept, struct err *e)
{
	uint64_t at, pages = 1;
	int r = 0;

	for (uint64_t next = kept->start; r == 0 && pages && next < kept->end; next = at + pages * IMAGE_PAGE) {
		r = pages_next(b->pagemap, next, kept->end, (kept->end - next) / IMAGE_PAGE, &at, &pages);
		if (at == next)
			continue;
		/* The scan skips the kernel's page of zeros. That stands for a page that was never written, or for one
		 * of zeros that KSM has merged or that was part of a huge page. */
		at = next;
		pages = pages_present(b->pagemap, next) == 1;
	}
	if (r < 0 || !pages)
		return err_set(e, r < 0 ? r : -ENODATA, "of the pages at %#" PRIx64 " not all have been kept",
			       kept->start);
	return 0;
}

int old_pages_drop(struct builder *b, struct err *e)
{
	const struct missing *seen = &b->old.seen, *unsearched = &b->old.unsearched;
	int r;

	while ((r = old_pages_list_some(b, e)) > 0)
		;
	for (size_t i = 0; r == 0 && i < seen->n; i++) {
		r = missing_cut(&b->kept, seen->v[i].start, seen->v[i].end);
		if (r == 0)
			r = drop_unnamed(b, seen->v[i].start, seen->v[i].end, e);
	}
	for (size_t i = 0; r == 0 && i < unsearched->n; i++)
		r = drop_unnamed(b, unsearched->v[i].start, unsearched->v[i].end, e);
	for (size_t i = 0; r == 0 && i < b->kept.n; i++) /* the list had nearly all */
		r = check_kept(b, &b->kept.v[i], e);
	return r < 0 ? not_listed(r, e) : builder_run(b, e); /* before others come, that were left to later */
}

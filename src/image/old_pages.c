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
			r = missing_add(&b->unsearched, at, until, at);
		else if (at < until)
			r = pages_each(b->pagemap, at, until, note_run, &b->old);
		at = until < end ? held->end : end;
	}
	return r;
}

static int not_listed(int r, struct err *e)
{
	return e && e->code ? r : err_set(e, r, "the pages of the deputy cannot be listed: %s", strerror(-r));
}

int old_pages_list(struct builder *b, struct err *e)
{
	int r;

	b->pagemap = pages_open(b->t->pid);
	r = MIN(b->pagemap, 0);
	for (size_t i = 0; r == 0 && i < b->room->n; i++) {
		const struct image_vma *room = &b->room->v[i];
		uint64_t start, end;

		for (uint64_t at = room->start; r == 0 && layout_next_memory(b, at, &start, &end) && start < room->end;
		     at = end)
			r = list_range(b, start, MIN(end, room->end));
	}
	return r < 0 ? not_listed(r, e) : 0;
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
	int r = 0;

	for (size_t i = 0; r == 0 && i < b->old.n; i++) {
		r = missing_cut(&b->kept, b->old.v[i].start, b->old.v[i].end);
		if (r == 0)
			r = drop_unnamed(b, b->old.v[i].start, b->old.v[i].end, e);
	}
	for (size_t i = 0; r == 0 && i < b->unsearched.n; i++)
		r = drop_unnamed(b, b->unsearched.v[i].start, b->unsearched.v[i].end, e);
	for (size_t i = 0; r == 0 && i < b->kept.n; i++) /* the list had nearly all */
		r = check_kept(b, &b->kept.v[i], e);
	return r < 0 ? not_listed(r, e) : builder_run(b, e); /* before others come, that were left to later */
}

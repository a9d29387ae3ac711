/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Turns the process into a deputy, and drops its memory.
 * Promise: the deputy keeps what a running call uses, and what the guest has yet to get. Must not: run before STARTED.
 */
#include "empty.h"
#include "home/core/absent.h"
#include "home/core/buffers.h"
#include "home/core/deputy.h"
#include "home/core/mailbox.h"
#include "home/core/transfer.h"
#include "home/signal/ignored_signals.h"
#include "home/signal/stop.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/fault.h"
#include "image/capture.h"
#include "image/pages.h"

#define PART_BYTES (16ULL << 20) /* This much memory is dropped at a time, in 1.5 ms. */
#define PARTS_MOST 1024 /* One mapping, which may be huge and empty, is dropped in this many parts at most. */
#define PARTS_RESERVED 4 /* The limit is lower for an inaccessible mapping, which hardly ever has pages. */
#define HUGE_PAGE (2ULL << 20)

static int keep_range(struct image_maps *kept, uint64_t start, uint64_t end)
{
	const struct image_vma v = {.start = start & ~(IMAGE_PAGE - 1),
				    .end = (end + IMAGE_PAGE - 1) & ~(IMAGE_PAGE - 1)};

	return v.start < v.end ? maps_replace(kept, &v) : 0;
}

/* Lists all that the guest may still have to get. What the process has written into mappings of files is dropped in any
 * case. It was in the image, and would hide the file from a guest that discards such a page. */
static int list_to_come(const struct shepherd *s, struct image_maps *ret)
{
	/* After a failed return, only a small part may be left of a large mapping. */
	uint64_t least = s->postcopy->held || s->postcopy->changed ? 0 : CAPTURE_LATER_PAGES * IMAGE_PAGE;
	int r = 0;

	for (size_t i = 0, n; r == 0 && i < s->maps.n; i += n ? n : 1) {
		const struct image_vma *v = &s->maps.v[i];

		n = maps_side_by_side(&s->maps, i, 0);
		if (n && v[n - 1].end - v->start >= least)
			r = maps_append(ret, &(struct image_vma){.start = v->start, .end = v[n - 1].end});
	}
	return r;
}

/* Lists the ranges that must not be dropped. */
static int list_kept(const struct shepherd *s, struct image_maps *ret)
{
	int r = s->postcopy->kept ? list_to_come(s, ret) : 0;

	if (r == 0) /* ps(1) reads the arguments and the environment from the process's own stack. */
		r = keep_range(ret, s->facts.mm.arg_start, s->facts.mm.env_end);
	if (r == 0)
		r = keep_range(ret, MAILBOX_AT, MAILBOX_AT + mailbox_size(s));
	for (size_t i = 0; r == 0 && i < s->maps.n; i++) {
		const struct image_vma *m = &s->maps.v[i];

		/* No page fault brings back a page of a ring. */
		if (((m->flags & (VMA_VDSO | VMA_VVAR | VMA_SHARED)) && !(m->flags & VMA_NAMELESS)) ||
		    (m->flags & VMA_RING))
			r = keep_range(ret, m->start, m->end);
	}
	for (size_t i = 0; r == 0 && i < s->threads_n; i++) {
		const struct deputy *d = s->threads[i];
		uint64_t start, end;

		if (d->scratch)
			r = keep_range(ret, d->scratch, d->scratch + d->scratch_size + IMAGE_PAGE);
		if (r == 0 && buffers_in_place(d, &start, &end))
			r = keep_range(ret, start, end);
	}
	return r;
}

/* This uses few calls, as each costs two stops. Gaps make madvise(2) fail with ENOMEM, but only after it has dropped
 * the rest. */
static int drop_range(struct deputy *d, const struct image_maps *kept, uint64_t at, uint64_t end)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i <= kept->n && at < end; i++) {
		uint64_t until = i < kept->n && kept->v[i].start < end ? kept->v[i].start : end;
		int64_t v;

		if (at < until)
			r = tracee_syscall(&d->t, &v, SYS_madvise, at, until - at, DONTNEED_LOCKED, 0, 0, 0);
		if (i < kept->n && kept->v[i].end > at)
			at = kept->v[i].end;
	}
	return r;
}

/* Returns the address of the next present page in a large mapping, and otherwise `at`. */
static uint64_t skip_empty(const struct shepherd *s, uint64_t at)
{
	const struct image_vma *v = maps_find(&s->maps, at);
	_cleanup_close_ int pagemap = v && !v->file && v->end - v->start >= 4 * PART_BYTES ? pages_open(s->pid) : -1;
	uint64_t next, pages;

	if (pagemap < 0 || !pages_can_skip(pagemap))
		return at;
	return pages_next(pagemap, at, v->end, 1, &next, &pages) < 0 ? at : next;
}

/* Returns the end of the part that starts at `at`. */
static uint64_t part_end(const struct image_maps *maps, uint64_t at)
{
	uint64_t bytes = 0;

	for (size_t i = maps_above(maps->v, maps->n, sizeof(*maps->v), at); i < maps->n; i++) {
		const struct image_vma *v = &maps->v[i];
		uint64_t start = MAX(at, v->start);
		uint64_t most = MAX(PART_BYTES, (v->end - v->start) / (v->prot ? PARTS_MOST : PARTS_RESERVED));

		if (bytes + (v->end - start) > most)
			return (start + (most - MIN(bytes, most)) + HUGE_PAGE) / HUGE_PAGE * HUGE_PAGE;
		bytes += v->end - start;
	}
	return UINT64_MAX;
}

int deputy_drop_memory(struct deputy *d, uint64_t *at, uint64_t until_ns)
{
	_cleanup_(maps_release) struct image_maps kept = {0};
	const struct image_maps *maps = &d->s->maps;
	uint64_t end = maps->n ? maps->v[maps->n - 1].end : 0;
	int r = list_kept(d->s, &kept);

	for (*at = MAX(*at, maps->n ? maps->v[0].start : 0); r == 0 && *at < end;) {
		uint64_t from = *at;

		*at = until_ns == UINT64_MAX ? end : MIN(part_end(maps, skip_empty(d->s, from)), end);
		r = drop_range(d, &kept, from, *at);
		if (r == 0 && *at < end && clock_mono_ns() >= until_ns)
			return 1;
	}
	/* For shared memory, the above has only dropped this task's view. */
	for (size_t i = 0; r == 0 && i < maps->n; i++) {
		const struct image_vma *m = &maps->v[i];
		int64_t v;

		if ((m->flags & VMA_NAMELESS) && !(m->flags & VMA_FILED) && maps_free(&kept, m->start, m->end))
			r = tracee_syscall(&d->t, &v, SYS_madvise, m->start, m->end - m->start, MADV_REMOVE, 0, 0, 0);
	}
	return r;
}

int deputy_empty(struct deputy *d)
{
	int r = absent_prepare(d);

	if (r == 0 && !d->s->postcopy->kept)
		absent_protect(d->s);
	return r < 0 ? r : deputy_drop_memory(d, &(uint64_t){0}, UINT64_MAX);
}

/* Unregisters the rseq area, which the kernel would write whenever the task is preempted. */
static int drop_rseq(struct deputy *d)
{
	int64_t v;

	if (!d->image->rseq.ptr)
		return 0;
	return tracee_syscall(&d->t, &v, SYS_rseq, d->image->rseq.ptr, d->image->rseq.len, 1 /* UNREGISTER */,
			      d->image->rseq.sig, 0, 0);
}

int deputy_make(struct shepherd *s, struct err *e)
{
	int r = 0;

	mailbox_forget(s);
	ignored_forget(s);
	for (size_t i = 0; r == 0 && i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];

		d->t.patience_ns = LINK_PATIENCE_NS;
		r = tracee_exitkill(&d->t, true);
		if (r == 0)
			r = tracee_mask_all(&d->t);
		if (r == 0)
			r = drop_rseq(d);
		d->scratch = 0;
		d->scratch_size = 0;
	}
	if (r == 0)
		r = deputy_empty(s->threads[0]);
	/* Only the task's segments and flags matter here. The other registers are set for each call. */
	for (size_t i = 0; r == 0 && i < s->threads_n; i++)
		r = tracee_get_regs(&s->threads[i]->t, &s->threads[i]->idle_regs);
	if (r == 0 && fault_point(FAULT_SHEP_DEPUTY) < 0)
		r = -EIO;
	for (size_t i = 0; r == 0 && i < s->threads_n; i++)
		r = deputy_idle(s->threads[i]);
	return r < 0 ? err_set(e, r, "process %d cannot be made a deputy: %s", s->pid, strerror(-r)) : 0;
}

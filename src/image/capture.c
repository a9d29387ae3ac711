/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sending a user context; see capture.h. */
#include "capture.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "../base/clock.h"
#include "alone.h"
#include "guards.h"
#include "pages.h"
#include "send.h"
#include "twin.h"

#define VMAS_PER_MESSAGE 256
#define RUN_MIN 4 /* pages; shorter runs are not worth a row */

int capture_thread(struct tracee *t, struct image_thread *ret, struct err *e)
{
	const struct cpu_rseq had = ret->rseq;
	size_t len = 0;
	void *robust = nullptr;
	ssize_t n;
	int r = tracee_get_regs(t, &ret->regs);

	if (r == 0)
		r = cpu_get_rseq(t, &ret->rseq);
	if (r == 0)
		r = cpu_rseq_abort(t, &ret->rseq, &ret->regs);
	if (r < 0)
		return err_set(e, r, "the registers cannot be read: %s", strerror(-r));
	if (ret->rseq.ptr == had.ptr && had.len) /* the kernel here may have been told of fewer bytes */
		ret->rseq.len = had.len;
	n = cpu_get_xstate(t, ret->xstate);
	if (n < 0)
		return err_set(e, (int)n, "the extended registers cannot be read: %s", strerror((int)-n));
	ret->xstate_len = (size_t)n;
	if (syscall(SYS_get_robust_list, t->pid, &robust, &len) == 0) {
		ret->robust_ptr = (uintptr_t)robust;
		ret->robust_len = len;
	}
	return 0;
}

static int send_vmas(struct capture *c, struct link *link, struct err *e)
{
	struct wire_vma batch[VMAS_PER_MESSAGE];
	struct wire_image_vmas m = {.vmas = {.items = batch}};
	int r = 0;

	for (size_t i = 0; r == 0 && i < c->maps->n; i++) {
		const struct image_vma *v = &c->maps->v[i];

		for (uint64_t at = v->start; r == 0 && at < v->end && !(v->flags & VMA_SCRATCH);) {
			at = guards_encode(c->guards, v, at, &batch[m.vmas.count++]);
			if (m.vmas.count == VMAS_PER_MESSAGE) {
				r = wire_image_vmas_encode(&m, link_out(link));
				m.vmas.count = 0;
			}
		}
	}
	if (r == 0 && m.vmas.count)
		r = wire_image_vmas_encode(&m, link_out(link));
	return r < 0 ? err_set(e, r, "the mappings cannot be queued: %s", strerror(-r)) : 0;
}

struct runs {
	struct wire_page_run v[SEND_RUNS_MAX];
	uint32_t n;
};

static int note_run(void *ctx, uint64_t addr, uint64_t pages)
{
	struct runs *runs = ctx;

	if (runs->n < SEND_RUNS_MAX)
		runs->v[runs->n++] = (struct wire_page_run){.addr = addr, .pages = pages};
	return 0;
}

static int note_long_run(void *ctx, uint64_t addr, uint64_t pages)
{
	return pages >= RUN_MIN ? note_run(ctx, addr, pages) : 0;
}

static bool has_twin(const struct capture *c, const struct image_vma *v)
{
	for (const uint32_t *file = c->twins; file && *file; file++) {
		if (*file == v->file)
			return true;
	}
	return false;
}

static int announce(struct capture *c, struct link *link, struct err *e)
{
	_cleanup_free_ struct runs *runs = calloc(1, sizeof(*runs));
	struct wire_image_ahead m;
	int r;

	if (!runs)
		return err_set(e, -ENOMEM, "out of memory");
	r = send_vmas(c, link, e);
	if (r < 0)
		return r;
	for (size_t i = 0; r == 0 && !c->postcopy && i < c->maps->n && runs->n < SEND_RUNS_MAX; i++) {
		const struct image_vma *v = &c->maps->v[i];

		if (!v->file && (v->prot & PROT_WRITE) && !(v->flags & (VMA_VDSO | VMA_VVAR | VMA_SCRATCH)))
			r = pages_scan(c->pagemap_fd, v->start, v->end, note_long_run, runs);
	}
	for (size_t i = 0; r == 0 && c->twins && i < c->maps->n && runs->n < SEND_RUNS_MAX; i++) {
		const struct image_vma *v = &c->maps->v[i];

		if (has_twin(c, v) && !(v->prot & PROT_WRITE) && v->prot && v->end - v->start <= TWIN_MAPPED_MOST)
			r = pages_clean(c->pagemap_fd, v->start, v->end, note_run, runs);
	}
	/* What the process unmaps meanwhile cannot be scanned, and need not be: the list is only a hint. */
	m = (struct wire_image_ahead){.runs = {.items = runs->v, .count = runs->n}};
	r = wire_image_ahead_encode(&m, link_out(link));
	return r < 0 ? err_set(e, r, "the image cannot be announced: %s", strerror(-r)) : 0;
}

/* For as long as something is sent; *ret is to be released. */
static int find_guards(struct capture *c, struct image_maps *ret, struct err *e)
{
	int r;

	maps_init(ret);
	r = c->unguarded ? 0 : guards_find(ret, c->pagemap_fd, c->t->pid, c->maps, e);
	c->guards = ret;
	c->guarded = ret->n > 0;
	return r;
}

int capture_announce(struct capture *c, struct link *link, struct err *e)
{
	struct image_maps guards;
	int r;

	r = find_guards(c, &guards, e);
	if (r == 0)
		r = announce(c, link, e);
	c->guards = nullptr;
	maps_release(&guards);
	return r;
}

static uint8_t *new_batch(void)
{
	return aligned_alloc(IMAGE_PAGE, CAPTURE_BATCH); /* see buf_copy() */
}

int capture_send_range(struct capture *c, uint64_t start, uint64_t end, struct link *link, struct err *e)
{
	_cleanup_free_ uint8_t *batch = new_batch();
	struct sender s = {.c = c, .link = link, .e = e, .zeros = true, .batch = batch};

	return batch ? send_pages(&s, start, (end - start) / IMAGE_PAGE) : err_set(e, -ENOMEM, "out of memory");
}

/* Once, wherever it is mapped. Its pages may be there without being in the tables of this process. */
static int send_alone(struct sender *s, size_t i)
{
	const struct image_vma *v = &s->c->maps->v[i];
	uint64_t end;
	int r = 0;

	s->zeros = v->flags & VMA_FILED; /* home has something there */
	for (uint64_t at = v->start; r == 0 && at < v->end; at = end) {
		if (!alone_part(s->c->maps, i, at, &end))
			r = send_pages(s, at, (end - at) / IMAGE_PAGE);
	}
	return r;
}

/* A private mapping of a file is accounted from the moment it may be written, and stays so: mprotect_fixup() in
 * mm/mprotect.c. With MAP_NORESERVE it never is. */
static bool was_never_writable(const struct image_vma *v)
{
	return !(v->prot & PROT_WRITE) && !(v->flags & (VMA_ACCOUNTED | VMA_NORESERVE));
}

/* On a host, a page that was fetched from home looks like one that the process has written, unless it is tracked. */
static int send_file(struct sender *s, const struct image_vma *v)
{
	const struct capture *c = s->c;
	const struct missing_part *p;
	int r = 0;

	if (!c->brought || !was_never_writable(v))
		return pages_changed(c->pagemap_fd, v->start, v->end, c->track, send_pages, s);
	for (uint64_t at = v->start; r == 0 && at < v->end; at = p->end) {
		p = missing_from(c->brought, at);
		if (!p || p->start >= v->end)
			break;
		r = pages_changed(c->pagemap_fd, MAX(at, p->start), MIN(v->end, p->end), false, send_pages, s);
	}
	return r;
}

static int send_image(struct capture *c, struct image_head *h, const struct image_threads *threads, struct link *link,
		      struct err *e)
{
	_cleanup_free_ uint8_t *own = c->batch ? nullptr : new_batch();
	_cleanup_free_ bool *left = calloc(c->maps->n, sizeof(*left));
	struct sender s = {.c = c, .link = link, .e = e, .batch = c->batch ? c->batch : own};
	struct wire_image_end end;
	int r;

	if (!s.batch || !left)
		return err_set(e, -ENOMEM, "out of memory");
	cpu_layout_here(&h->cpu);
	(void)!buf_reserve(link_out(link), CAPTURE_BATCH); /* to grow it step by step would copy it each time */
	r = image_head_encode(h, link_out(link));
	for (size_t i = 0; r == 0 && i < threads->n; i++)
		r = image_thread_encode(threads->v[i], link_out(link));
	if (r < 0)
		return err_set(e, r, "the image cannot be queued: %s", strerror(-r));
	r = send_vmas(c, link, e);
	if (r == 0)
		r = send_flush(c, link, true, e); /* the target builds while the pages are on their way */
	if (r == 0 && c->postcopy)
		r = postcopy_leave(&s, threads, left);
	for (size_t i = 0, n; r == 0 && i < c->maps->n; i += n) {
		const struct image_vma *v = &c->maps->v[i];
		size_t beside = maps_side_by_side(c->maps, i, c->held ? VMA_UFFD : 0);

		for (n = 1; n < beside && left[i + n] == left[i];)
			n++;
		if (left[i] || (v->flags & (VMA_VVAR | VMA_SCRATCH | VMA_RESERVED)))
			continue;
		if (v->flags & VMA_VDSO) {
			r = c->send_vdso ? capture_send_range(c, v->start, v->end, link, e) : 0;
			continue;
		}
		if (v->flags & VMA_NAMELESS) {
			r = send_alone(&s, i);
			continue;
		}
		s.zeros = v->file != 0;
		if (c->held && !v->file && (v->flags & VMA_UFFD)) {
			r = postcopy_send_written(&s, v->start, v[n - 1].end);
			continue;
		}
		if (v->file)
			r = send_file(&s, v);
		else if (c->ahead)
			r = precopy_send_rest(&s, v, n);
		else
			r = pages_scan(c->pagemap_fd, v->start, v[n - 1].end, send_pages, &s);
		if (r < 0 && e && !e->code)
			(void)err_set(e, r, "the pages at %#" PRIx64 " cannot be listed: %s", v->start, strerror(-r));
	}
	if (r < 0)
		return r;
	end = (struct wire_image_end){.pages = c->pages, .bytes = c->bytes};
	r = wire_image_end_encode(&end, link_out(link));
	if (r < 0)
		return err_set(e, r, "the image cannot be queued: %s", strerror(-r));
	return send_flush(c, link, true, e);
}

int capture_send(struct capture *c, struct image_head *h, const struct image_threads *threads, struct link *link,
		 struct err *e)
{
	struct image_maps guards;
	int r;

	r = find_guards(c, &guards, e);
	if (r == 0)
		r = send_image(c, h, threads, link, e);
	c->guards = nullptr;
	maps_release(&guards);
	return r;
}

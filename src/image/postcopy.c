/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Post-copy, where the memory is: which of it an image leaves for later, and giving it when it is asked for.
 * See capture.h and send.h.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "guards.h"
#include "pages.h"
#include "send.h"

#define STACK_PAGES 8 /* above the stack pointer */
#define HOT_PAGES (STACK_PAGES + 16) /* of a thread, at most */

static int by_value(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return x < y ? -1 : x > y;
}

/* Pages that the threads touch at once, or that a kernel writes to where it cannot wait: the top of the stack, what a
 * thread has told the kernel of, and what its registers point to (a futex that it waits for). Sorted; *ret is owned. */
static int list_hot_pages(const struct image_threads *threads, uint64_t **ret, size_t *ret_n)
{
	uint64_t *v = calloc(threads->n, HOT_PAGES * sizeof(*v));
	size_t n = 0;

	if (!v)
		return -ENOMEM;
	for (size_t i = 0; i < threads->n; i++) {
		const struct image_thread *t = threads->v[i];
		const struct regs *g = &t->regs;
		const uint64_t at[] = {REG_IP(g),   REG_TLS(g),    REG_TLS(g) - IMAGE_PAGE,
				       t->rseq.ptr, t->robust_ptr, t->tid_address,
				       REG_ARG0(g), REG_ARG1(g),   REG_ARG2(g),
				       REG_ARG3(g), REG_ARG4(g),   REG_ARG5(g)};

		for (uint64_t k = 0; k <= STACK_PAGES; k++)
			v[n++] = (REG_SP(g) - IMAGE_PAGE + k * IMAGE_PAGE) & ~(IMAGE_PAGE - 1);
		for (size_t k = 0; k < ARRAY_SIZE(at); k++)
			v[n++] = at[k] & ~(IMAGE_PAGE - 1);
	}
	qsort(v, n, sizeof(*v), by_value);
	*ret = v;
	*ret_n = n;
	return 0;
}

static int send_hot_pages(struct sender *s, uint64_t start, uint64_t end, const uint64_t *pages, size_t n)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < n && pages[i] < end;) {
		uint64_t first = pages[i++], until = first + IMAGE_PAGE;

		if (first < start)
			continue;
		for (; i < n && pages[i] <= until && pages[i] < end; i++)
			until = pages[i] + IMAGE_PAGE;
		r = send_pages(s, first, (until - first) / IMAGE_PAGE);
	}
	return r;
}

struct later {
	struct wire_page_run v[SEND_RUNS_MAX];
	uint32_t n;
};

static int send_later(struct later *later, struct link *link)
{
	struct wire_image_later m = {.ranges = {.items = later->v, .count = later->n}};

	if (!later->n)
		return 0;
	later->n = 0;
	return wire_image_later_encode(&m, link_out(link));
}

/* Without its guards, which are not to come. */
static int leave(struct sender *s, const struct image_vma *v, struct later *later)
{
	int r = 0;

	for (uint64_t at = v->start, end; r == 0 && at < v->end; at = end) {
		if (guards_part(s->c->guards, at, v->end, &end))
			continue;
		later->v[later->n++] = (struct wire_page_run){at, (end - at) / IMAGE_PAGE};
		if (later->n == SEND_RUNS_MAX)
			r = send_later(later, s->link);
	}
	return r;
}

int postcopy_leave(struct sender *s, const struct image_threads *threads, bool *left)
{
	_cleanup_free_ struct later *later = calloc(1, sizeof(*later));
	_cleanup_free_ uint64_t *hot = nullptr;
	const struct image_maps *maps = s->c->maps;
	size_t hot_n = 0;
	int r = later ? list_hot_pages(threads, &hot, &hot_n) : -ENOMEM;

	for (size_t i = 0, n; r == 0 && i < maps->n; i += n ? n : 1) {
		const struct image_vma *v = &maps->v[i];

		n = maps_side_by_side(maps, i, 0);
		if (!n || !send_is_big(s->c, v->start, v[n - 1].end))
			continue;
		for (size_t k = 0; r == 0 && k < n; k++) {
			left[i + k] = s->c->left = true;
			r = leave(s, &v[k], later);
		}
		if (r == 0)
			r = send_hot_pages(s, v->start, v[n - 1].end, hot, hot_n);
	}
	if (r == 0)
		r = send_later(later, s->link);
	return r < 0 && s->e && !s->e->code ? err_set(s->e, r, "memory cannot be left for later: %s", strerror(-r)) : r;
}

static int send_or_keep(void *ctx, uint64_t addr, uint64_t pages, bool written)
{
	struct sender *s = ctx;
	struct wire_image_kept kept = {.addr = addr, .pages = pages};

	return written ? send_pages(s, addr, pages) : wire_image_kept_encode(&kept, link_out(s->link));
}

int postcopy_send_written(struct sender *s, uint64_t start, uint64_t end)
{
	const struct missing_part *p = missing_from(s->c->held, start);
	int r = pages_sort(s->c->pagemap_fd, start, end, send_or_keep, s);

	if (r < 0 && s->e && !s->e->code)
		return err_set(s->e, r, "what was written cannot be listed: %s", strerror(-r));
	for (; r == 0 && p && p->start < end; p = missing_from(s->c->held, p->end)) {
		uint64_t from = p->start > start ? p->start : start, until = p->end < end ? p->end : end;
		struct wire_image_held m = {.addr = from, .pages = (until - from) / IMAGE_PAGE};

		r = wire_image_held_encode(&m, link_out(s->link));
	}
	return r;
}

/* Of a run of pages in the buffer, without the zeros at both ends: they need not travel. */
static struct wire_bytes trim(const uint8_t *data, uint64_t pages, uint64_t *at)
{
	while (pages && image_page_is_zero(data + (pages - 1) * IMAGE_PAGE))
		pages--;
	while (pages && image_page_is_zero(data)) {
		data += IMAGE_PAGE;
		*at += IMAGE_PAGE;
		pages--;
	}
	return (struct wire_bytes){data, (uint32_t)(pages * IMAGE_PAGE)};
}

/* The pages before a guard; or of the guard itself one, as if it were zero. */
static int read_unguarded(struct tracee *t, uint64_t at, uint8_t *buffer, uint64_t *pages)
{
	uint64_t n = 0;

	while (n < *pages && tracee_read(t, at + n * IMAGE_PAGE, buffer + n * IMAGE_PAGE, IMAGE_PAGE) == 0)
		n++;
	if (!n)
		memset(buffer, 0, IMAGE_PAGE);
	*pages = n ? n : 1;
	return 0;
}

int capture_give(struct capture *c, const struct wire_postcopy_request *m, uint8_t *buffer, size_t room,
		 struct link *link)
{
	const struct image_vma *v = maps_find(c->maps, m->addr);
	size_t beside = v ? maps_side_by_side(c->maps, (size_t)(v - c->maps->v), 0) : 0;
	struct wire_postcopy_reply out;
	uint64_t at = 0, pages = 0, wanted, run, end;
	int r;

	if ((m->addr & (IMAGE_PAGE - 1)) || !m->pages || !beside)
		return -EPROTO;
	end = v[beside - 1].end;
	wanted = m->pages < room / IMAGE_PAGE ? m->pages : room / IMAGE_PAGE;
	r = pages_next(c->pagemap_fd, m->addr, end, wanted, &at, &run);
	if (r == 0 && run) {
		/* What lies between pages is zero, and cheaper sent than said; unless there is a guard. */
		pages = (end - at) / IMAGE_PAGE < wanted ? (end - at) / IMAGE_PAGE : wanted;
		if (send_read(c, at, buffer, pages) < 0) {
			pages = run;
			r = send_read(c, at, buffer, pages);
		}
		/* Linux 6.13 and 6.14 count the guard itself; nobody waits for it. */
		if (r < 0 && guards_hidden(c->pagemap_fd))
			r = read_unguarded(c->t, at, buffer, &pages);
	}
	if (r < 0)
		return -EFAULT;
	out = (struct wire_postcopy_reply){.addr = m->addr, .at = at, .end = at + pages * IMAGE_PAGE};
	out.data = trim(buffer, pages, &out.at);
	return wire_postcopy_reply_encode(&out, link_out(link));
}

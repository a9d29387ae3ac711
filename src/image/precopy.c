/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pre-copy, where the memory is: pages travel while the process runs on, again and again those that have changed, and
 * the image says of the others that the target has them. See capture.h and send.h.
 *
 * The kernel notes what is written (userfaultfd WP_ASYNC, PAGEMAP_SCAN). A page that is protected is one that was sent,
 * if that was in these rounds: so it counts only in the mappings that were chosen, and up to where they have come. What
 * was mapped anew since is not tracked, and travels whole.
 */
#include <errno.h>
#include <linux/userfaultfd.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "../base/clock.h"
#include "maps.h"
#include "pages.h"
#include "send.h"

#define VMAS_MAX 512 /* of PRECOPY_VMAS; the others travel at the end */
#define SAMPLES 16 /* of the blocks of a mapping */
#define ROUNDS_FREE 4 /* then the source is slowed down */
#define ROUNDS_IN_VAIN 3 /* of those: a busy host may fail to hold the source once, and that spoils a round */
#define ROUNDS_MAX 12
#define LITTLE_PAGES 1024 /* a few ms */
#define SLICE (64ULL << 20) /* of a paced source, so much is searched at a time: it runs freely meanwhile */
#define SEARCH_NS (300 * NSEC_PER_USEC) /* after so long, an empty slice ends the answer */
#define SLICES_MOST 1024 /* of one mapping, which may be huge and empty */
#define LESS_PERCENT \
	70 /* where more than that has changed again while it was sent, another such round is not worth it */

/* Mappings from number i on that lie side by side and agree in the flags `same`, as one. Returns how many. */
static size_t join_mappings(const struct image_maps *maps, size_t i, uint32_t same, struct image_vma *ret)
{
	size_t n = maps_side_by_side(maps, i, same);

	*ret = maps->v[i];
	if (n > 1) {
		ret->end = maps->v[i + n - 1].end;
		ret->prot = PROT_READ | PROT_WRITE;
		ret->flags &= same | VMA_UFFD;
	}
	return n;
}

/* The target gives huge pages only where it knows beforehand that they are wanted. That takes places in the list. */
static uint32_t huge_if_few(const struct image_maps *maps)
{
	size_t n = 0;

	for (size_t i = 0; i < maps->n; i++)
		n += !!(maps->v[i].flags & VMA_HUGEPAGE);
	return n <= VMAS_MAX / 4 ? VMA_HUGEPAGE : 0;
}

/* Of a huge page with few that come, the target would have to drop the rest while the process stands still. */
static bool is_dense(const struct capture *c, const struct image_vma *v)
{
	uint64_t first = howmany(v->start, PAGES_HUGE_BYTES), end = v->end / PAGES_HUGE_BYTES;
	unsigned full = 0, sparse = 0;

	for (uint64_t block = first; block < end; block += howmany(end - first, SAMPLES)) {
		unsigned pages = pages_own(c->pagemap_fd, block * PAGES_HUGE_BYTES);

		full += pages >= PAGES_NEARLY_FULL;
		sparse += pages && pages < PAGES_NEARLY_FULL;
	}
	return full && sparse <= 1;
}

/* False: no private memory is at that address. */
static bool memory_at(struct maps_probe *p, uint64_t addr, struct image_vma *ret)
{
	return maps_probe_at(p, addr, ret) == 0 && !ret->file && !(ret->flags & VMA_SHARED);
}

/* To register a part of a mapping splits it, and mremap(2) then refuses the whole. The source runs, and the list that
 * the range is from is some ms old. So it is widened. */
static int track_range(struct maps_probe *p, int uffd, uint64_t start, uint64_t end)
{
	struct uffdio_register reg = {.mode = UFFDIO_REGISTER_MODE_WP};
	struct image_vma v;

	start = memory_at(p, start, &v) ? v.start : start;
	end = memory_at(p, end - 1, &v) ? v.end : end;
	reg.range = (struct uffdio_range){start, end - start};
	return ioctl(uffd, UFFDIO_REGISTER, &reg) < 0 ? -errno : 0;
}

/* Registers the neighbour of the mapping at addr, on one side, unless that was there before. */
static void track_neighbour(struct maps_probe *p, const struct image_maps *before, int uffd, uint64_t addr, bool above)
{
	const struct image_vma *old;
	struct image_vma v;

	if (!memory_at(p, addr, &v) || !memory_at(p, above ? v.end : v.start - 1, &v))
		return;
	old = maps_find(before, v.start);
	if (!old || old->start != v.start || old->end != v.end)
		(void)track_range(p, uffd, v.start, v.end);
}

/* A call that was under way may have grown a mapping just before we registered it. Its parts become one again if both
 * are registered, and the next mremap(2) waits for our caller. */
static void mend_splits(const struct capture *c, const struct image_maps *chosen, int uffd)
{
	_cleanup_(maps_probe_close) struct maps_probe now = maps_probe_open(c->t->pid);

	for (const struct image_vma *v = chosen->v; v < chosen->v + chosen->n; v++) {
		track_neighbour(&now, c->maps, uffd, v->start, false);
		track_neighbour(&now, c->maps, uffd, v->end - 1, true);
	}
}

int capture_choose(struct capture *c, struct capture_ahead *ahead, int uffd, struct link *link)
{
	const uint32_t same = VMA_GROWSDOWN | VMA_NORESERVE | (uffd < 0 ? VMA_UFFD : 0);
	const uint32_t told = same | (uffd < 0 ? 0 : huge_if_few(c->maps));
	_cleanup_(maps_probe_close) struct maps_probe now = maps_probe_open(c->t->pid);
	struct wire_vma chosen[VMAS_MAX];
	struct wire_precopy_vmas m = {.vmas = {.items = chosen}};
	int r = 0;

	maps_release(&ahead->maps);
	memset(ahead, 0, sizeof(*ahead));
	for (size_t i = 0, n; r == 0 && c->track && i < c->maps->n && m.vmas.count < VMAS_MAX; i += n ? n : 1) {
		struct image_vma v;

		n = join_mappings(c->maps, i, same, &v);
		if (!n || (v.flags & (VMA_SHARED | VMA_GROWSDOWN)) ||
		    (uffd < 0 ? !(v.flags & VMA_UFFD)
			      : !send_is_big(c, v.start, v.end) || track_range(&now, uffd, v.start, v.end) < 0))
			continue;
		for (size_t k = i; r == 0 && k < i + n && m.vmas.count < VMAS_MAX;) {
			k += join_mappings(c->maps, k, told, &v);
			if ((v.flags & VMA_HUGEPAGE) && !is_dense(c, &v))
				v.flags &= ~(uint32_t)VMA_HUGEPAGE;
			chosen[m.vmas.count++] = (struct wire_vma){
			    .start = v.start, .end = v.end, .prot = v.prot, .flags = v.flags & 0xffff};
			r = maps_append(&ahead->maps, &v);
		}
	}
	if (uffd >= 0)
		mend_splits(c, &ahead->maps, uffd);
	ahead->round = ahead->held = uffd < 0;
	return r < 0 ? r : wire_precopy_vmas_encode(&m, link_out(link));
}

static int count(void *ctx, uint64_t addr, uint64_t pages)
{
	(void)addr;
	*(uint64_t *)ctx += pages;
	return 0;
}

static void judge_free_round(const struct capture *c, struct capture_ahead *a)
{
	uint64_t changed = 0;
	int r = 0;

	for (size_t i = 0; r == 0 && i < a->maps.n; i++)
		r = pages_written(c->pagemap_fd, a->maps.v[i].start, a->maps.v[i].end, count, &changed);
	if (r < 0 || changed <= LITTLE_PAGES)
		a->state = AHEAD_DONE;
	else if (changed * 100 > a->pages * LESS_PERCENT || a->round >= ROUNDS_FREE)
		a->state = AHEAD_PACED;
}

/* By what was sent: while all pages were counted, the source would write more than a short round has. */
static void judge_paced_round(struct capture_ahead *a)
{
	a->in_vain += a->before && a->pages * 100 > a->before * LESS_PERCENT;
	a->before = a->pages;
	if (a->pages <= 2 * LITTLE_PAGES || a->in_vain == ROUNDS_IN_VAIN || a->round >= ROUNDS_MAX)
		a->state = AHEAD_DONE;
}

static void end_round(const struct capture *c, struct capture_ahead *a)
{
	a->round++;
	if (a->state == AHEAD_PACED)
		judge_paced_round(a);
	else
		judge_free_round(c, a);
	a->pages = a->i = a->at = 0;
}

/* Up to where the present mapping is searched for one answer. */
static uint64_t slice_end(const struct capture_ahead *a, const struct image_vma *v)
{
	uint64_t part = (v->end - v->start) / SLICES_MOST & ~(IMAGE_PAGE - 1), size = part > SLICE ? part : SLICE;

	return a->state == AHEAD_PACED && a->at + size < v->end ? a->at + size : v->end;
}

/* The source may have unmapped some of them just now. Those that are there have to go: they count as sent. */
static int send_what_is_there(struct sender *s, uint64_t at, uint64_t pages)
{
	int r = send_pages(s, at, pages);

	for (uint64_t i = 0; r == -EFAULT && i < pages; i++) {
		int one = send_pages(s, at + i * IMAGE_PAGE, 1);

		if (one != -EFAULT && one < 0)
			return one;
	}
	return r == -EFAULT ? 0 : r;
}

int capture_ahead(struct capture *c, struct capture_ahead *a, struct link *link, struct err *e)
{
	struct sender s = {
	    .c = c, .link = link, .e = e, .zeros = true, .ahead = true, .tracked = a->held, .batch = c->batch};
	uint64_t room = SEND_BATCH_PAGES, at = 0, pages = 0, until_ns = clock_mono_ns() + SEARCH_NS;
	struct wire_precopy_part m = {0};
	int r = 0;

	/* Home has more than one request under way, so some come after the end. */
	while (r == 0 && room && a->i < a->maps.n && a->state != AHEAD_DONE) {
		const struct image_vma *v = &a->maps.v[a->i];
		uint64_t end;

		a->at = a->at > v->start ? a->at : v->start;
		end = slice_end(a, v);
		/* What was unmapped or replaced since is no longer ours to send ahead. */
		if (a->at >= end || pages_take(c->pagemap_fd, a->at, end, room, !a->round, &at, &pages) < 0 ||
		    (!pages && end == v->end)) {
			a->i++;
			continue;
		}
		if (!pages) {
			a->at = end;
			if (clock_mono_ns() < until_ns)
				continue;
			break;
		}
		r = send_what_is_there(&s, at, pages);
		a->at = at + pages * IMAGE_PAGE;
		a->pages += pages;
		room -= pages;
	}
	if (r == 0 && a->i == a->maps.n && a->state != AHEAD_DONE)
		end_round(c, a);
	m.done = a->state == AHEAD_DONE;
	return r < 0 ? r : wire_precopy_part_encode(&m, link_out(link));
}

int capture_ahead_without(struct capture_ahead *a, uint64_t start, uint64_t end)
{
	struct image_maps *m = &a->maps;

	if (maps_free(m, start, end))
		return 0;
	if (maps_remove(m, start, end) < 0)
		return -ENOMEM;
	a->i = maps_above(m->v, m->n, sizeof(*m->v), a->at);
	return 0;
}

/* Is what lies at addr known to the target, unless it was written? *until: up to where that holds. */
static bool was_sent(const struct capture_ahead *a, uint64_t addr, uint64_t *until)
{
	size_t i = maps_above(a->maps.v, a->maps.n, sizeof(*a->maps.v), addr);
	const struct image_vma *v = i < a->maps.n ? &a->maps.v[i] : nullptr;
	bool sent = v && v->start <= addr && (a->round || addr < a->at);

	*until = !v                                    ? IMAGE_TASK_END
		 : v->start > addr                     ? v->start
		 : sent && !a->round && a->at < v->end ? a->at
						       : v->end;
	return sent;
}

static int send_or_keep(void *ctx, uint64_t addr, uint64_t pages, bool written)
{
	struct sender *s = ctx;
	uint64_t end = addr + pages * IMAGE_PAGE;
	int r = 0;

	while (r == 0 && addr < end) {
		uint64_t until = end;
		bool kept = !written && was_sent(s->c->ahead, addr, &until);

		until = until < end ? until : end;
		if (kept)
			r = wire_image_kept_encode(
			    &(struct wire_image_kept){.addr = addr, .pages = (until - addr) / IMAGE_PAGE},
			    link_out(s->link));
		else
			r = send_pages(s, addr, (until - addr) / IMAGE_PAGE);
		addr = until;
	}
	return r;
}

int precopy_send_rest(struct sender *s, const struct image_vma *v, size_t n)
{
	int r = pages_sort(s->c->pagemap_fd, v->start, v[n - 1].end, send_or_keep, s);

	if (r != -EPERM)
		return r;
	if (n == 1)
		return pages_scan(s->c->pagemap_fd, v->start, v->end, send_pages, s);
	/* One of them is new. What was sent already is sent again. */
	for (size_t i = r = 0; r == 0 && i < n; i++)
		r = precopy_send_rest(s, v + i, 1);
	return r;
}

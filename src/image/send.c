/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reading pages and queueing them; see send.h. */
#include "send.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "../base/clock.h"
#include "guards.h"
#include "pages.h"

#define SMALL_BATCH ((size_t)15 * IMAGE_PAGE) /* with its header, four records of TLS */
#define STALL_NS (30 * NSEC_PER_SEC)

/* Four buffers on the way grow to the size of a batch. For a small image, their page faults cost more than calls. */
static size_t batch_bytes(const struct capture *c)
{
	return c->bytes < CAPTURE_BIG_BYTES ? SMALL_BATCH : CAPTURE_BATCH;
}

int send_flush(const struct capture *c, struct link *link, bool all, struct err *e)
{
	uint64_t since;
	int r;

	if (!all && link_out(link)->len < batch_bytes(c))
		return 0;
	do { /* a receiver for which its daemon vouches only stands still */
		since = clock_mono_ns();
		r = link_flush_wait(link, since + (c->patience_ns ? c->patience_ns : STALL_NS), e);
	} while (r == -ETIMEDOUT && link_vouched_ns(link) > since);
	return r;
}

/* process_vm_readv() pins pages, and the kernel first copies those that a fork() has left shared: gup_must_unshare() in
 * mm/internal.h. A node would need the whole size of a process anew to get rid of it. */
int send_read(const struct capture *c, uint64_t addr, uint8_t *to, uint64_t pages)
{
	if (pages_any_shared(c->pagemap_fd, addr, pages) &&
	    tracee_read_present(c->t, addr, to, pages * IMAGE_PAGE) == 0)
		return 0;
	return tracee_read(c->t, addr, to, pages * IMAGE_PAGE);
}

static int send_run(struct sender *s, uint64_t addr, uint32_t pages, bool zero, const uint8_t *data)
{
	struct wire_bytes bytes = {data, zero ? 0 : pages * IMAGE_PAGE};

	s->c->pages += pages;
	s->c->bytes += bytes.len;
	if (s->ahead)
		return wire_precopy_pages_encode(
		    &(struct wire_precopy_pages){.addr = addr, .pages = pages, .zero = zero, .data = bytes},
		    link_out(s->link));
	return wire_image_pages_encode(
	    &(struct wire_image_pages){.addr = addr, .pages = pages, .zero = zero, .data = bytes}, link_out(s->link));
}

/* Splits a batch into runs of zero and other pages. */
static int send_batch(struct sender *s, uint64_t addr, uint32_t pages)
{
	uint32_t i = 0;

	while (i < pages) {
		bool zero = image_page_is_zero(s->batch + i * IMAGE_PAGE);
		uint32_t k = i + 1;
		int r;

		while (k < pages && image_page_is_zero(s->batch + k * IMAGE_PAGE) == zero)
			k++;
		if (!zero || s->zeros) {
			r = send_run(s, addr + i * IMAGE_PAGE, k - i, zero, s->batch + i * IMAGE_PAGE);
			if (r < 0)
				return err_set(s->e, r, "pages cannot be queued: %s", strerror(-r));
		}
		i = k;
	}
	return s->ahead ? 0 : send_flush(s->c, s->link, false, s->e); /* ahead: one batch, which the caller sends */
}

static int pass(void *ctx, uint64_t addr, uint64_t pages, bool written)
{
	(void)ctx;
	(void)addr;
	(void)pages;
	(void)written;
	return 0;
}

int send_pages(void *ctx, uint64_t addr, uint64_t pages)
{
	struct sender *s = ctx;

	while (pages) {
		uint32_t n = (uint32_t)MIN(pages, s->ahead ? SEND_BATCH_PAGES : batch_bytes(s->c) / IMAGE_PAGE);
		uint64_t until = addr + n * IMAGE_PAGE;
		bool guarded = s->c->guards && guards_part(s->c->guards, addr, until, &until);
		int r;

		n = (uint32_t)((until - addr) / IMAGE_PAGE);
		if (guarded) {
			addr = until;
			pages -= n;
			continue;
		}
		/* If the guest has just dropped such a page, we would wait for ourselves to give it. */
		r = s->tracked ? tracee_read_present(s->c->t, addr, s->batch, n * IMAGE_PAGE)
			       : send_read(s->c, addr, s->batch, n);
		if (r == 0 && s->tracked && pages_sort(s->c->pagemap_fd, addr, until, pass, nullptr) < 0)
			r = -EFAULT;
		if (r < 0)
			return err_set(s->e, r, "the memory at %#" PRIx64 " cannot be read: %s", addr, strerror(-r));
		r = send_batch(s, addr, n);
		if (r < 0)
			return r;
		addr += n * IMAGE_PAGE;
		pages -= n;
	}
	return 0;
}

bool send_is_big(const struct capture *c, uint64_t start, uint64_t end)
{
	uint64_t at = start, pages = 0, total = 0;

	while (at < end && total < CAPTURE_LATER_PAGES) {
		if (pages_next(c->pagemap_fd, at, end, CAPTURE_LATER_PAGES - total, &at, &pages) < 0)
			return false;
		total += pages;
		at += pages * IMAGE_PAGE;
	}
	return total >= CAPTURE_LATER_PAGES;
}

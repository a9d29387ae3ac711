/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pages of files that the guest has mapped: they are read from the deputy's mappings.
 * Promise: each PAGE_REQUEST is answered, with pages or with the error. Must not: answer for memory that is not a file
 * mapping of the deputy, or for that of a program that it has executed.
 */
#include "file_pages.h"
#include "home/core/deputy.h"
#include "leases.h"
#include "home/transport/link.h"
#include "home/transport/stats.h"
#include "home/core/child.h"

#include <errno.h>

#define PAGES_MAX 256U

/* Beyond the end of its file a mapping has no pages: give those before. */
static int read_pages(struct tracee *t, uint64_t addr, uint32_t pages, uint8_t *buf, uint32_t *ret_got)
{
	if (tracee_read(t, addr, buf, pages * IMAGE_PAGE) == 0) {
		*ret_got = pages;
		return 0;
	}
	for (*ret_got = 0; *ret_got < pages; (*ret_got)++) {
		if (tracee_read(t, addr + *ret_got * IMAGE_PAGE, buf + *ret_got * IMAGE_PAGE, IMAGE_PAGE) < 0)
			break;
	}
	return *ret_got ? 0 : -EFAULT;
}

static bool keeps_mappings(const struct shepherd_child *c)
{
	const struct deputy *d = c->young;

	return d ? d->call.phase != CALL_MADE || !sysc_begins_program(d->call.m.nr, d->call.m.args) : c->fd >= 0;
}

/* A young child may outlive its maker, or its maker's program. Its deputy has the same mappings. */
static int read_from_any(struct shepherd *s, uint64_t addr, uint32_t pages, uint32_t *ret_got)
{
	int r = -EFAULT;

	if (s->state != SHEPHERD_ENDS && !exec_under_way(s)) {
		r = read_pages(main_tracee(s), addr, pages, s->page_buffer, ret_got);
		if (r == 0 || !deputy_ends(s))
			return r;
	}
	for (const struct shepherd_child *c = s->children; r < 0 && c; c = c->next) {
		struct tracee t;

		if (!keeps_mappings(c))
			continue;
		tracee_init(&t, c->pid);
		r = read_pages(&t, addr, pages, s->page_buffer, ret_got);
		tracee_release(&t);
	}
	return r;
}

int file_pages_give(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_page_request m;
	struct wire_page_reply out = {0};
	const struct image_vma *v;
	uint32_t pages, got = 0;
	uint64_t since_ns;
	int r = wire_page_request_decode(&m, body, n);

	if (r < 0 || (m.addr & (IMAGE_PAGE - 1)) || !m.pages || m.pages > PAGES_MAX)
		return -EPROTO;
	out.addr = m.addr;
	v = maps_find(&s->maps, m.addr);
	if (!v || !v->file) {
		out.error = -EFAULT;
		r = wire_page_reply_encode(&out, link_out(s->link));
		return r < 0 ? r : shepherd_send(s);
	}
	pages = (uint32_t)((v->end - m.addr) / IMAGE_PAGE);
	pages = pages < m.pages ? pages : m.pages;
	since_ns = clock_mono_ns();
	r = read_from_any(s, m.addr, pages, &got);
	stats_note_read(s, since_ns);
	if (r == 0)
		leases_fit_page(s, v, m.addr, s->page_buffer);
	if (r < 0)
		out.error = r;
	else
		out.data = (struct wire_bytes){s->page_buffer, got * IMAGE_PAGE};
	r = wire_page_reply_encode(&out, link_out(s->link));
	return r < 0 ? r : shepherd_send(s);
}

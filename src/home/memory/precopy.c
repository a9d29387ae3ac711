/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pre-copy, at home. A large process that was ordered home keeps running while most of its memory arrives in the
 * deputy. It is then frozen only for the pages that have changed since.
 * Promise: the deputy makes calls meanwhile, and the guest also has what they write into its memory. Whatever goes
 * wrong, the process comes home as if nothing had been sent. Must not: delay a guest that needs home itself.
 *
 * The deputy's pages are valid only together with the image, which names each page that is to stay: src/image/build.c.
 *
 * Post-copy cannot serve here. A helper would have to answer the process's page faults, even those inside calls, and an
 * ordinary user's process may not have that. To map memory for the pages, a call of the deputy that only waits is
 * interrupted and restarted. Any other call is waited for, a second at most. The buffer of such a call is not
 * overwritten.
 */
#include "precopy.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/absent.h"
#include "home/core/buffers.h"
#include "home/core/child.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/core/transfer.h"
#include "home/signal/stop.h"
#include "home/spill/spill.h"
#include "home/transport/link.h"
#include "mappings.h"
#include "postcopy.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/log.h"
#include "image/precopy_room.h"
#include "wire/reasons.h"

/* Pre-copy waits this long for a free deputy. A write to a disk or a pipe may last, and is not interrupted for this. */
#define ROOM_NS NSEC_PER_SEC
#define TRIES 20 /* Several calls may use that memory in turn. */
#define UNDER_WAY 2 /* At least this many requests are in flight, so that the host always has one. */

static int request_pages(struct shepherd *s)
{
	for (; s->precopy->asked < UNDER_WAY + s->precopy->depth.bytes / CAPTURE_BATCH; s->precopy->asked++) {
		if (wire_precopy_next_encode(&(struct wire_precopy_next){0}, link_out(s->link)) < 0)
			return deputy_lost(s, "out of memory");
	}
	return shepherd_send(s);
}

int precopy_start(struct shepherd *s)
{
	if (s->precopy->state == PRECOPY_READY || spill_is_on(s))
		return 0;
	if (s->precopy->state != PRECOPY_NONE)
		return 1;
	/* The host's figure may date from before it had all the memory. */
	if (s->rss < CAPTURE_BIG_BYTES && s->facts.dirty_bytes < CAPTURE_BIG_BYTES)
		return 0;
	if (postcopy_under_way(s) && !postcopy_hold(s))
		return 0;
	if (wire_precopy_encode(&(struct wire_precopy){0}, link_out(s->link)) < 0)
		return 0;
	s->precopy->state = PRECOPY_ASKED;
	absent_end();
	maps_release(&s->precopy->files); /* The host makes a new list. */
	if (!mappings_are_known(s))
		mappings_read_soon(s);
	prompt_hurry(&s->relaxed, true);
	return shepherd_send(s) < 0 ? -ECANCELED : 1;
}

/* Finds the first piece of [at, end) that a call uses at the guest's own address. Returns that call's deputy, or
 * nullptr. The deputy `but` is skipped. */
static struct deputy *next_use(const struct shepherd *s, const struct deputy *but, uint64_t at, uint64_t end,
			       uint64_t *ret_start, uint64_t *ret_end)
{
	struct deputy *by = nullptr;
	uint64_t start, until;

	*ret_start = *ret_end = end;
	for (size_t i = 0; i < s->threads_n; i++) {
		if (s->threads[i] == but || !buffers_in_place(s->threads[i], &start, &until) || start >= *ret_start ||
		    until <= at)
			continue;
		*ret_start = start > at ? start : at;
		*ret_end = until < end ? until : end;
		by = s->threads[i];
	}
	return by;
}

/* Saves the buffer that the interrupted call of this deputy will use when it restarts. */
static int save_used(struct deputy *d, struct buf *to)
{
	uint64_t start, end;
	uint8_t *p;

	if (!buffers_in_place(d, &start, &end) || start == end)
		return 0;
	p = buf_reserve(to, end - start);
	if (!p)
		return -ENOMEM;
	if (tracee_read(&d->t, start, p, end - start) < 0)
		return -EFAULT;
	buf_commit(to, end - start);
	return 0;
}

static int restore_used(struct deputy *d, const struct buf *from)
{
	uint64_t start, end;

	return from->len && buffers_in_place(d, &start, &end) ? tracee_write(&d->t, start, buf_head(from), from->len)
							      : 0;
}

static int replace_mapping(struct shepherd *s, struct deputy *d, struct builder *b, const struct image_vma *v,
			   struct err *e)
{
	uint64_t start, end;
	struct deputy *other = next_use(s, d, v->start, v->end, &start, &end);

	if (other)
		return deputy_ask_aside(other) < 0 ? -EIO : -EBUSY;
	if (buffers_scratch_is_used(s, v->start, v->end))
		return err_set(e, -EEXIST, "a call of the deputy uses memory at the same address");
	buffers_forget_scratch(s, v->start, v->end);
	return precopy_room_make(b, v, e);
}

/* The host may have listed its memory before it had the REPLY. It sends no pages ahead for that range. */
int precopy_mapped(struct shepherd *s, const struct image_vma *v)
{
	bool early = s->precopy->state == PRECOPY_ASKED || s->precopy->state == PRECOPY_WAITS;

	return early ? maps_replace(&s->precopy->files, v) : 0;
}

/* Copies the host's list, without the ranges of those files. */
static int list_places(const struct shepherd *s, struct wire_list vmas, struct image_maps *ret)
{
	const struct image_maps *files = &s->precopy->files;
	struct wire_vma v;
	int r = 0;

	while (r == 0 && wire_vma_next(&vmas, &v)) {
		size_t i = maps_above(files->v, files->n, sizeof(*files->v), v.start);

		if ((v.start | v.end) & (IMAGE_PAGE - 1) || v.start >= v.end || v.end > IMAGE_TASK_END)
			return -EPROTO;
		for (uint64_t at = v.start; r == 0 && at < v.end; i++) {
			uint64_t until = i < files->n ? MIN(files->v[i].start, v.end) : v.end;

			if (at < until)
				r = maps_append(ret, &(struct image_vma){at, until, 0, v.prot, v.flags, 0});
			at = i < files->n ? files->v[i].end : v.end;
		}
	}
	return r;
}

/* Maps memory for the pages in the deputy. */
static int make_room(struct shepherd *s, const struct wire_precopy_vmas *m, struct err *e)
{
	_cleanup_(buf_release) struct buf used = {0};
	_cleanup_(maps_release) struct image_maps places = {0};
	const struct image_maps *own;
	struct builder b;
	bool replaced = false;
	int r, back;
	struct deputy *d = deputy_borrow(s, &r);

	if (!d)
		return r < 0 ? r : -EBUSY;
	/* This is from an earlier attempt, or from postcopy_hold() if the last page has arrived since. */
	maps_release(&s->precopy->room);
	r = builder_init_deputy(&b, &d->t, &s->maps);
	b.keeps = !s->guarded;
	own = r == 0 ? mappings_now(s, e) : nullptr;
	if (r == 0)
		r = own ? builder_set_current(&b, own, e) : -EIO;
	if (r == 0)
		r = save_used(d, &used);
	if (r == 0)
		r = list_places(s, m->vmas, &places);
	for (size_t i = 0; r == 0 && i < places.n; i++) {
		r = replace_mapping(s, d, &b, &places.v[i], e);
		replaced |= r != 1 && r != -EBUSY;
		if (r >= 0)
			r = maps_append(&s->precopy->room, &places.v[i]);
	}
	builder_release(&b);
	back = restore_used(d, &used);
	if (back == 0)
		back = deputy_give_back(d);
	if (back < 0)
		return deputy_lost(s, "the deputy cannot be resumed");
	if (replaced)
		undo_check_mappings(s);
	if (replaced && r == 0)
		mappings_read_soon(s);
	else if (replaced) /* The next attempt cannot wait for the mappings, as a call steps aside only briefly. */
		mappings_forget(s);
	return r < 0 || !replaced ? r : maps_read(&s->maps, s->pid, false, nullptr);
}

static void end_wait(struct shepherd *s, enum precopy_state next)
{
	loop_remove(s->precopy->late);
	s->precopy->late = nullptr;
	buf_release(&s->precopy->vmas);
	maps_release(&s->precopy->files);
	s->precopy->state = next;
}

void precopy_forget(struct shepherd *s)
{
	end_wait(s, PRECOPY_NONE);
	maps_release(&s->precopy->room);
	*s->precopy = (struct precopy){0};
}

static void on_late(void *arg)
{
	struct shepherd *s = arg;

	s->precopy->late = nullptr;
	if (clock_mono_ns() < s->postcopy->dropped.ns + ROOM_NS) /* The deputy's old memory is still being dropped. */
		s->precopy->late = loop_add_timer(s->loop, clock_mono_ns() + ROOM_NS, on_late, s);
	if (s->precopy->late)
		return;
	log_info("process %d stands still for all its memory: there is no room for it at home yet", s->pid);
	end_wait(s, PRECOPY_READY);
}

int precopy_make_room(struct shepherd *s)
{
	struct wire_precopy_vmas m;
	struct err e = {0};
	int r;

	if (s->precopy->state != PRECOPY_WAITS || shepherd_moves(s) || s->precopy->tries >= TRIES)
		return 0;
	/* Old memory must not be dropped after pages have come. */
	if (mappings_are_coming(s) || s->postcopy->drop)
		return 0;
	r = wire_precopy_vmas_decode(&m, buf_head(&s->precopy->vmas), s->precopy->vmas.len);
	if (r == 0)
		r = make_room(s, &m, &e);
	if (fate_is_pending(s))
		return -ECANCELED;
	if (r == -EBUSY) {
		s->precopy->tries++;
		return 0;
	}
	if (r < 0) { /* on_late() continues without pre-copy. */
		log_info("process %d: no room for its memory at home: %s", s->pid, e.code ? e.text : strerror(-r));
		s->precopy->tries = TRIES;
		return 0;
	}
	end_wait(s, PRECOPY_COMES);
	s->precopy->kept = true;
	return request_pages(s);
}

/* The deputy has the mappings, and most of their pages. That fails if the guest has moved the memory. The order then
 * waits until all pages have reached the host, which has been told nothing else. */
static int come_to_own(struct shepherd *s, bool can)
{
	s->precopy->state = can ? PRECOPY_COMES : PRECOPY_NONE;
	s->precopy->kept = can;
	s->postcopy->changed |= !can;
	if (can && !shepherd_moves(s))
		return request_pages(s);
	return 0;
}

int precopy_vmas(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_precopy_vmas m;
	int r = wire_precopy_vmas_decode(&m, body, n);

	if (r < 0 || s->precopy->state != PRECOPY_ASKED)
		return -EPROTO;
	s->precopy->state = PRECOPY_READY; /* This state remains if no pages are to come. */
	if (s->postcopy->kept)
		return come_to_own(s, m.vmas.count > 0);
	if (!m.vmas.count || shepherd_moves(s))
		return 0;
	s->precopy->late = loop_add_timer(s->loop, clock_mono_ns() + ROOM_NS, on_late, s);
	if (!s->precopy->late || buf_append(&s->precopy->vmas, body, n) < 0)
		return deputy_lost(s, "out of memory");
	s->precopy->state = PRECOPY_WAITS;
	return precopy_make_room(s);
}

/* Writes pages, but skips the buffers of running calls. The host sends those pages again when the call returns. */
static int write_around(struct shepherd *s, uint64_t addr, const uint8_t *data, size_t n)
{
	uint64_t end = addr + n, at = addr, used, used_end;
	int r = 0;

	while (r == 0 && at < end) {
		(void)next_use(s, nullptr, at, end, &used, &used_end);
		r = used > at ? tracee_write(main_tracee(s), at, data + (at - addr), used - at) : 0;
		at = used_end;
	}
	return r;
}

int precopy_pages(struct shepherd *s, const uint8_t *body, size_t n)
{
	static const uint8_t zeros[64 * IMAGE_PAGE];
	struct wire_precopy_pages m;
	int r = wire_precopy_pages_decode(&m, body, n);

	if (r < 0 || !s->precopy->asked)
		return -EPROTO;
	if ((m.addr & (IMAGE_PAGE - 1)) || m.pages > sizeof(zeros) / IMAGE_PAGE)
		return -EPROTO;
	if (!m.zero && m.data.len != m.pages * IMAGE_PAGE)
		return -EPROTO;
	/* The memory may belong to another program by now. */
	if (exec_under_way(s) || write_around(s, m.addr, m.zero ? zeros : m.data.data, m.pages * IMAGE_PAGE) < 0) {
		s->precopy->kept = false; /* The image will bring these pages. */
		s->postcopy->changed = s->postcopy->kept; /* It will also bring all the rest. */
	}
	s->precopy->bytes += m.data.len;
	depth_note(&s->precopy->depth, s->link, m.pages * IMAGE_PAGE, clock_mono_ns());
	return s->precopy->kept || !shepherd_moves(s) ? 0 : -EIO; /* An image that is on its way relies on the pages. */
}

int precopy_part(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_precopy_part m;
	int r = wire_precopy_part_decode(&m, body, n);

	if (r < 0 || !s->precopy->asked)
		return -EPROTO;
	s->precopy->asked--;
	if (m.done || !s->precopy->kept)
		s->precopy->state = PRECOPY_READY;
	if (s->precopy->state == PRECOPY_COMES && !shepherd_moves(s))
		return request_pages(s);
	return 0;
}

bool precopy_is_possible(const struct shepherd *s)
{
	bool has_host = s->link && !shepherd_on_disk(s), is_in_vfork = s->lent || s->shares;

	return has_host && !is_in_vfork && !preexec_any(s);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Post-copy, at home. The guest already runs, and the memory that was too large to send during the freeze is where it
 * was before: in the deputy, or in a stopped guest on an earlier host. The agent requests it piece by piece, and pages
 * of an earlier host pass through here.
 * Promise: each page is served as it was when the process left, until the agent says that all have arrived. The old
 * copy is then dropped. Must not: serve memory of another program that the deputy executes; hold up calls of the guest.
 *
 * The deputy writes into that memory only where a call has its buffer at the guest's own address (core/buffers.c). The
 * guest has those pages, since the buffer was read from them.
 *
 * Pre-copy on the way out would need Linux 6.7, would send pages more than once, and would stop a process that rewrites
 * its memory for all of it. Home searches for the next present page on request, so the freeze walks no page table.
 *
 * A guest that needs home early returns without most of its memory (FREEZE_HELD). Its image has the pages that it has
 * written, and names those that arrived (IMAGE_KEPT) and those that never did (IMAGE_HELD). A guest that has moved such
 * memory by mremap() waits for all of it.
 */
#include "postcopy.h"
#include "empty.h"
#include "home/core/absent.h"
#include "home/core/daemon.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/core/transfer.h"
#include "home/signal/stop.h"
#include "home/spill/spill.h"
#include "home/transport/heartbeat.h"
#include "home/transport/link.h"
#include "mappings.h"
#include "precopy.h"

#include <errno.h>
#include <stdio.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fault.h"
#include "wire/reasons.h"

#define DROP_NS NSEC_PER_MSEC /* Dropping memory and serving calls take turns of this length. */
#define DROP_SHARE 8 /* A turn grows by this fraction of the time since the last one. */
/* A longer gap between two checks of a reconnecting link means that the shepherd was stalled. */
#define LOOK_MOST_NS (2 * NSEC_PER_SEC)
#define STRAYS_MOST 1000 /* A host that sends more stray messages must not keep the shepherd busy. */
#define LATER_MAX ((size_t)64 << 20) /* This bounds the list of what a host leaves for later: four million ranges. */

/* ---- from another host ----------------------------------------------------------------------------------------- */

/* Passes on one answer of the earlier host. Its other messages after the image are dropped, as when it keeps nothing,
 * because their guest will never run again. Returns 0 if nothing has arrived. */
static int pass_reply(struct shepherd *s, bool wait)
{
	struct link *from = s->postcopy->from;
	struct wire_header h;
	const uint8_t *body;
	struct err e;
	int r = 1;

	if (!wait)
		r = link_recv(from, &h, &body, &e);
	else if (shepherd_recv_from(s, from, &h, &body) < 0)
		return -ECANCELED;
	if (r > 0 && h.type != WIRE_POSTCOPY_REPLY && s->postcopy->strays++ < STRAYS_MOST)
		return 1;
	if (r > 0 && (h.type != WIRE_POSTCOPY_REPLY || !s->postcopy->asked))
		r = err_set(&e, -EPROTO, "it has sent %s, which nobody asked for", wire_type_name(h.type));
	if (r < 0)
		return postcopy_lost(s, e.text);
	if (r == 0)
		return 0;
	s->postcopy->asked--;
	if (wire_pass_on(&h, body, link_out(s->link)) < 0)
		return deputy_lost(s, "out of memory");
	r = shepherd_send(s);
	return r < 0 ? r : 1;
}

static int pass_arrived(struct shepherd *s)
{
	int r = 1;

	while (r > 0 && s->postcopy->from)
		r = pass_reply(s, false);
	return MIN(r, 0);
}

static void on_from(void *arg, int fd, uint32_t events)
{
	(void)pass_arrived(arg);
}

int postcopy_watch(struct shepherd *s)
{
	if (!s->postcopy->from)
		return 0;
	loop_remove(s->postcopy->from_watch);
	s->postcopy->from_watch = loop_add_fd(s->loop, link_fd(s->postcopy->from), EPOLLIN, on_from, s);
	return s->postcopy->from_watch ? 0 : -ENOMEM;
}

/* The present host keeps answering, so nothing else would end the wait. Time in which the shepherd was stalled is left
 * out. */
static int count_search(struct shepherd *s)
{
	struct postcopy *p = s->postcopy;
	uint64_t now = clock_mono_ns();

	p->search.ns += p->search.looked_ns ? MIN(now - p->search.looked_ns, LOOK_MOST_NS) : 0;
	p->search.looked_ns = now;
	if (p->search.ns > heartbeat_wait_ns(s))
		return postcopy_lost(s, "it has been silent for longer than the process waits");
	return 0;
}

int postcopy_check_link(struct shepherd *s)
{
	if (!s->postcopy->from)
		return 0;
	(void)link_look(s->postcopy->from);
	/* This resends what an earlier connection has lost. An error shows when the link is read. */
	(void)!link_flush(s->postcopy->from, nullptr);
	if (pass_arrived(s) < 0)
		return -ECANCELED;
	if (!s->postcopy->from || !link_searches(s->postcopy->from)) {
		s->postcopy->search.ns = s->postcopy->search.looked_ns = 0;
		return 0;
	}
	return count_search(s) < 0 ? -ECANCELED : 1;
}

int postcopy_keep_host(struct shepherd *s, struct link *from)
{
	s->postcopy->from = from;
	s->postcopy->search.ns = s->postcopy->search.looked_ns = 0;
	s->postcopy->from_watch = nullptr;
	s->postcopy->asked = s->postcopy->strays = 0;
	return postcopy_watch(s);
}

int postcopy_settle(struct shepherd *s)
{
	while (s->postcopy->from && s->postcopy->asked) {
		int r = pass_reply(s, true);

		if (r < 0)
			return r;
	}
	return 0;
}

static int ask_host(struct shepherd *s, const struct wire_postcopy_request *m)
{
	struct link *from = s->postcopy->from;

	if (wire_postcopy_request_encode(m, link_out(from)) < 0)
		return deputy_lost(s, "out of memory");
	if (shepherd_send_to(s, from) < 0)
		return -ECANCELED;
	s->postcopy->asked++;
	if (shepherd_moves(s)) /* The event loop does not run during a move. */
		return postcopy_settle(s);
	return 0;
}

/* ---- to the deputy ----------------------------------------------------------------------------------------------- */

int postcopy_note(struct buf *later, const uint8_t *body, size_t n)
{
	struct wire_image_later m;
	struct wire_page_run run;
	int r = wire_image_later_decode(&m, body, n);

	if (later->len > LATER_MAX)
		return -E2BIG;
	while (r == 0 && wire_page_run_next(&m.ranges, &run))
		r = buf_append(later, &run, sizeof(run));
	return r;
}

/* Fetches the next pages from *at on, and advances *at past them. */
static int fetch_some(struct shepherd *s, uint64_t *at, struct err *e)
{
	struct wire_postcopy_request ask = {.addr = *at, .pages = sizeof(s->page_buffer) / IMAGE_PAGE};
	struct wire_postcopy_reply m;
	struct wire_header h;
	const uint8_t *body;
	int r = wire_postcopy_request_encode(&ask, link_out(s->link));

	if (r < 0)
		return err_set(e, r, "out of memory");
	r = shepherd_send(s);
	if (r == 0) /* That host has the only complete copy. */
		r = shepherd_recv_from(s, s->link, &h, &body);
	if (r < 0)
		return r;
	if (h.type != WIRE_POSTCOPY_REPLY || wire_postcopy_reply_decode(&m, body, h.length) < 0 || m.end <= *at)
		return err_reason(e, REASON_PROTOCOL, -EPROTO, "the host sends what it must not");
	*at = m.end;
	r = m.data.len ? tracee_write(main_tracee(s), m.at, m.data.data, m.data.len) : 0;
	return r < 0 ? err_set(e, r, "writing %#" PRIx64 ": %s", m.at, strerror(-r)) : 0;
}

int postcopy_fetch(struct shepherd *s, const struct buf *later, struct err *e)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < later->len / sizeof(struct wire_page_run); i++) {
		struct wire_page_run run;
		uint64_t at;

		memcpy(&run, buf_head(later) + i * sizeof(run), sizeof(run));
		for (at = run.addr; r == 0 && at < run.addr + run.pages * IMAGE_PAGE;)
			r = fetch_some(s, &at, e);
	}
	return r;
}

/* ---- from the deputy, or either ---------------------------------------------------------------------------------- */

/* A failed return has left the deputy with the guest's mappings. The agent may still request what the guest has
 * unmapped. */
static bool is_gone(const struct shepherd *s, uint64_t addr)
{
	const struct image_vma *v = maps_find(&s->maps, addr);
	bool is_page = !(addr & (IMAGE_PAGE - 1)) && addr < IMAGE_TASK_END;

	if (!s->postcopy->changed || !is_page)
		return false;
	return !v || !maps_side_by_side(&s->maps, (size_t)(v - s->maps.v), 0);
}

static int give_nothing(struct shepherd *s, const struct wire_postcopy_request *m)
{
	struct wire_postcopy_reply out = {.addr = m->addr, .at = m->addr, .end = m->addr + IMAGE_PAGE};
	int r = wire_postcopy_reply_encode(&out, link_out(s->link));

	return r < 0 ? r : shepherd_send(s);
}

int postcopy_give(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct capture c = {.t = main_tracee(s), .maps = &s->maps, .pagemap_fd = s->postcopy->pagemap};
	struct wire_postcopy_request m;
	int r = wire_postcopy_request_decode(&m, body, n);
	size_t before;

	if (r == 0 && s->postcopy->from)
		return ask_host(s, &m);
	if (r == 0 && !s->postcopy->kept && spill_is_on(s))
		return spill_give(s, &m);
	if (r < 0 || !s->postcopy->kept || exec_under_way(s))
		return -EPROTO;
	if (is_gone(s, m.addr))
		return give_nothing(s, &m);
	before = link_out(s->link)->len;
	r = capture_give(&c, &m, s->page_buffer, sizeof(s->page_buffer), s->link);
	if (r == -EFAULT)
		return deputy_lost_for(s, REASON_INTERNAL, "a page of its memory cannot be read at home");
	if (r == 0 && speed_note(&s->postcopy->speed, link_out(s->link)->len - before, clock_mono_ns()))
		shepherd_say_speed(s, s->postcopy->speed.told_mib);
	return r < 0 ? r : shepherd_send(s);
}

void postcopy_forget(struct shepherd *s)
{
	if (s->postcopy->kept)
		(void)close(s->postcopy->pagemap);
	s->postcopy->kept = false;
	if (!s->postcopy->from)
		return;
	loop_remove(s->postcopy->from_watch);
	shepherd_kill_guest(s->postcopy->from);
	link_free(s->postcopy->from);
	s->postcopy->from = nullptr;
}

bool postcopy_hold(struct shepherd *s)
{
	const uint32_t apart = VMA_LOCKED | VMA_GROWSDOWN | VMA_NORESERVE;
	const struct image_maps *own;
	bool holds;

	if (!s->postcopy->kept || s->postcopy->changed || s->guarded)
		return false;
	maps_release(&s->precopy->room);
	own = mappings_now(s, nullptr);
	holds = own;
	for (size_t i = 0, n; holds && i < own->n; i += n ? n : 1) {
		struct image_vma v = own->v[i];

		n = maps_side_by_side(own, i, apart);
		if (!n)
			continue;
		v.end = own->v[i + n - 1].end;
		holds = !(v.flags & VMA_LOCKED) && maps_append(&s->precopy->room, &v) == 0;
	}
	return holds;
}

void postcopy_done(struct shepherd *s)
{
	mappings_forget(s); /* The recorded flags date from before the freeze. */
	s->postcopy->drop = s->postcopy->drop || s->postcopy->kept;
	postcopy_forget(s);
}

static void on_pause_end(void *arg)
{
	struct shepherd *s = arg;

	s->postcopy->dropped.pause = nullptr;
	if (postcopy_drop(s) < 0)
		(void)deputy_lost(s, "the deputy cannot be resumed");
}

/* The kernel needs 100 ms to drop a GiB. A deputy that is rarely free drops more at a time. */
int postcopy_drop(struct shepherd *s)
{
	struct postcopy *p = s->postcopy;
	struct deputy *d;
	uint64_t now, turn, pause = DROP_NS;
	int r;

	if (!p->drop || p->dropped.pause || shepherd_moves(s))
		return 0;
	if (p->from) { /* Each page that the guest waits for would have to wait for a turn. */
		p->dropped.ns = 0;
		return 0;
	}
	d = deputy_borrow(s, &r);
	if (!d)
		return r; /* All deputies are in a call, so this is tried again later. */
	now = clock_mono_ns();
	turn = DROP_NS + (p->dropped.ns ? now - p->dropped.ns : 0) / DROP_SHARE;
	if (fault_point(FAULT_SHEP_DROP) < 0) {
		turn = 0;
		pause = NSEC_PER_SEC / 2;
	}
	if (!p->dropped.at && s->precopy->state == PRECOPY_NONE)
		absent_protect(s);
	r = deputy_drop_memory(d, &p->dropped.at, now + turn);
	p->drop = r > 0;
	p->dropped.ns = clock_mono_ns();
	if (p->drop)
		p->dropped.pause = loop_add_timer(s->loop, p->dropped.ns + pause, on_pause_end, s);
	else
		p->dropped.at = p->dropped.ns = 0;
	if (r >= 0)
		r = deputy_give_back(d);
	if (r == 0 && !p->drop)
		r = precopy_make_room(s);
	return r;
}

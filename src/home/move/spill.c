/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Drives the rounds in which a guest gives up pages (guest/spill/spill.c), and gives them back.
 * Promise: the guest drops a page only when the store has it. If that is full, the process is evicted as any other.
 * Must not: let the process come home where it does not fit.
 */
#include "spill.h"
#include "home/core/deputy.h"
#include "home/core/link.h"
#include "home/core/undo.h"
#include "home/messages.h"
#include "home/orders.h"
#include "home/spill/store.h"
#include "home/step.h"
#include "next_host.h"
#include "postcopy.h"
#include "precopy.h"
#include "relay.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/freezer.h"
#include "base/log.h"
#include "base/say.h"
#include "wire/reasons.h"

#define TELL_NS (NSEC_PER_SEC / 2) /* at most so often */

void spill_forget(struct shepherd *s)
{
	store_free(s->spill->store);
	*s->spill = (struct spill){0};
}

static void tell_daemon(struct shepherd *s)
{
	struct wire_keeper_state keepers[SPILL_KEEPERS_MAX];
	const struct store *store = s->spill->store;
	struct wire_helper_spill m = {s->spill->absent, store->size, s->spill->travelled, {.items = keepers}};
	_cleanup_(buf_release) struct buf b = {0};

	for (const struct store_keeper *k = store->keepers; k < store->keepers + SPILL_KEEPERS_MAX; k++) {
		if (k->pid)
			keepers[m.keepers.count++] = (struct wire_keeper_state){k->pid, k->bytes, k->most};
	}
	s->spill->told_ns = clock_mono_ns();
	if (wire_helper_spill_encode(&m, &b) == 0)
		(void)shepherd_say_if_room(s, &b);
}

int spill_told(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_spill_state m;

	if (wire_spill_state_decode(&m, body, n) < 0 || !spill_is_on(s))
		return -EPROTO;
	s->spill->absent = m.absent;
	if (!shepherd_moves(s)) /* an image that is on its way may need more */
		store_trim(s->spill->store, m.end);
	if (clock_mono_ns() > s->spill->told_ns + TELL_NS)
		tell_daemon(s);
	return 0;
}

static void read_store(struct shepherd *s, uint64_t at, size_t n)
{
	char text[ERR_TEXT_MAX];
	int r = store_read(s->spill->store, at, s->page_buffer, n);

	if (r == 0)
		return;
	(void)snprintf(text, sizeof(text), "its spilled pages cannot be read in %s: %s", s->directory, strerror(-r));
	deputy_lost_for(s, REASON_NO_DISK, text);
}

int spill_give(struct shepherd *s, const struct wire_postcopy_request *m)
{
	size_t n = (size_t)m->pages * IMAGE_PAGE;
	struct wire_postcopy_reply reply = {m->addr, m->addr, m->addr + n, {s->page_buffer, n}};
	int r;

	if (!n || n > sizeof(s->page_buffer))
		return -EPROTO;
	read_store(s, m->addr, n);
	s->spill->travelled += n;
	r = wire_postcopy_reply_encode(&reply, link_out(s->link));
	return r < 0 ? r : shepherd_send(s);
}

/* ---- rounds ------------------------------------------------------------------------------------------------------ */

bool spill_is_wanted(struct shepherd *s)
{
	s->spill->due = (spill_is_on(s) || (s->options & RUN_SPILL)) && !s->shares;
	return s->spill->due;
}

/* A round begins only when all memory has come. A guest that grows faster would have filled its host by then. */
bool spill_forbids_postcopy(const struct shepherd *s)
{
	return s->options & RUN_SPILL;
}

bool spill_is_due(const struct shepherd *s)
{
	return s->spill->due && shepherd_may_stop_guest(s);
}

static int open_store(struct shepherd *s, struct err *e)
{
	struct disk_file *file;
	int r = disk_file_create(&file, s->directory, DISK_HALF, 0, e);

	if (r < 0)
		return r;
	s->spill->store = store_new(file);
	if (!s->spill->store)
		return err_set(e, -ENOMEM, "out of memory");
	s->wish->room.none = orders_connection(s) >= 0; /* until godwitd knows its whole size */
	undo_note_effect(s, EFFECT_SPILL, NULL);
	log_info("process %d (%s) outgrows %s, and spills", s->pid, s->facts.comm, s->host);
	return 0;
}

/* Reads to the end whatever becomes of the store. */
static int receive_pages(struct shepherd *s, uint64_t *ret_bytes, struct err *e)
{
	int r = fault_point(FAULT_SHEP_SPILL) < 0 ? -ENOSPC : 0;
	struct wire_spill_pages m;
	struct wire_header h;
	const uint8_t *body;

	for (shepherd_next_part(s, &h, &body); h.type != WIRE_IMAGE_END; shepherd_next_part(s, &h, &body)) {
		if (h.type != WIRE_SPILL_PAGES || wire_spill_pages_decode(&m, body, h.length) < 0)
			shepherd_refuse(s, &h, -EPROTO);
		if (r == 0)
			r = store_write(s->spill->store, m.at, m.data.data, m.data.len);
		*ret_bytes += m.data.len;
	}
	s->spill->travelled += *ret_bytes;
	return r < 0 ? err_reason(e, REASON_NO_DISK, r, "its pages cannot be written to %s: %s", s->directory,
				  strerror(-r))
		     : 0;
}

static int take_round(struct shepherd *s, enum freeze_kind how, uint64_t *ret_bytes, struct err *e)
{
	int r = spill_is_on(s) ? 0 : open_store(s, e);

	s->spill->due = false;
	if (r == 0 && freezer_holds(s->pid))
		r = err_reason(e, REASON_FROZEN, -EBUSY, FREEZER_WORDS);
	if (r == 0)
		r = shepherd_stop_guest(s, how, e);
	if (r < 0)
		return r;
	r = receive_pages(s, ret_bytes, e);
	if (r == 0 && wire_spill_kept_encode(&(struct wire_spill_kept){0}, link_out(s->link)) < 0)
		deputy_lost(s, "out of memory");
	shepherd_put_signals_back(s);
	shepherd_resume_guest(s);
	if (postcopy_drop(s) < 0)
		deputy_lost(s, "the deputy cannot be resumed");
	return r;
}

void spill_round(struct shepherd *s)
{
	struct err e = {0};
	uint64_t bytes = 0;

	if (take_round(s, FREEZE_SPILL, &bytes, &e) == 0 && bytes)
		return;
	log_warn("process %d cannot spill: %s", s->pid, e.code ? e.text : "its host has found no pages for that");
	room_evicted(s, REASON_HOST_MEMORY);
}

int spill_all(struct shepherd *s, struct err *e)
{
	uint64_t bytes = 0;

	return spill_is_on(s) && !shepherd_on_disk(s) ? take_round(s, FREEZE_SPILL_ALL, &bytes, e) : 0;
}

/* ---- coming home ------------------------------------------------------------------------------------------------- */

int spill_refuse_home(const struct shepherd *s, struct err *e)
{
	if (!spill_is_on(s) || !s->wish->room.none)
		return 0;
	return err_reason(e, REASON_NODE_FULL, -EBUSY, "with its spilled pages it has %s, which do not fit at home",
			  say_bytes(s->rss + s->spill->absent).s);
}

int spill_bring_home(struct shepherd *s, const struct missing *absent, struct err *e)
{
	if (absent->n && !spill_is_on(s))
		return err_reason(e, REASON_PROTOCOL, -EPROTO, "the image is malformed");
	for (const struct missing_part *p = absent->v; p < absent->v + absent->n; p++) {
		for (uint64_t at = p->start, n; at < p->end; at += n) {
			int r;

			n = MIN(p->end - at, sizeof(s->page_buffer));
			read_store(s, p->home + (at - p->start), n);
			r = tracee_write(main_tracee(s), at, s->page_buffer, n);
			if (r < 0)
				return err_set(e, r, "its spilled pages cannot be put back: %s", strerror(-r));
		}
	}
	return 0;
}

/* ---- keepers ----------------------------------------------------------------------------------------------------- */

/* The guest's own pages and calls get half of our time. */
static void spread(void *arg)
{
	struct shepherd *s = arg;
	uint64_t begun = clock_mono_ns();

	s->spill->spreads = store_spread(s->spill->store, s->page_buffer, sizeof(s->page_buffer))
				? loop_add_timer(s->loop, 2 * clock_mono_ns() - begun, spread, s)
				: NULL;
}

int spill_order_keeper(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_helper_keeper m;
	int r = wire_helper_keeper_decode(&m, body, n);

	if (r < 0 || !spill_is_on(s))
		return r;
	r = store_order_keeper(s->spill->store, (pid_t)m.pid, m.most);
	if (r < 0)
		log_warn("no keeper can be started for the pages of process %d: %s", s->pid, strerror(-r));
	if (!s->spill->spreads)
		s->spill->spreads = loop_add_timer(s->loop, clock_mono_ns(), spread, s);
	tell_daemon(s);
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Drives the rounds in which a guest gives up pages (guest/spill/spill.c). spill.c gives them back.
 * Promise: the guest drops a page only when the store has it. If the store is full, the process is evicted like any
 * other.
 */
#include "rounds.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/daemon.h"
#include "home/core/fate.h"
#include "home/core/home_request.h"
#include "home/host/messages.h"
#include "home/host/room.h"
#include "home/memory/postcopy.h"
#include "home/move/relay.h"
#include "spill.h"
#include "store.h"

#include <errno.h>
#include <string.h>

#include "base/fault.h"
#include "base/freezer.h"
#include "base/log.h"
#include "wire/reasons.h"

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
	/* No return is granted until godwitd knows the whole size. */
	s->request->room.none = orders_connection(s) >= 0;
	undo_note_effect(s, EFFECT_SPILL, nullptr);
	log_info("process %d (%s) outgrows %s, and spills", s->pid, s->facts.comm, s->host);
	return 0;
}

/* Reads the round to its end, even if the store fails. */
static int receive_pages(struct shepherd *s, uint64_t *ret_bytes, struct err *e)
{
	int r = fault_point(FAULT_SHEP_SPILL) < 0 ? -ENOSPC : 0;
	struct wire_spill_pages m;
	struct wire_header h;
	const uint8_t *body;

	for (;;) {
		if (shepherd_next_part(s, &h, &body) < 0)
			return -ECANCELED;
		if (h.type == WIRE_IMAGE_END)
			break;
		if (h.type != WIRE_SPILL_PAGES || wire_spill_pages_decode(&m, body, h.length) < 0)
			return shepherd_refuse(s, &h, -EPROTO);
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
	if (fate_is_pending(s))
		return -ECANCELED;
	if (r == 0 && wire_spill_kept_encode(&(struct wire_spill_kept){0}, link_out(s->link)) < 0)
		return deputy_lost(s, "out of memory");
	if (shepherd_put_signals_back(s) < 0 || shepherd_resume_guest(s) < 0)
		return -ECANCELED;
	if (postcopy_drop(s) < 0)
		return deputy_lost(s, "the deputy cannot be resumed");
	return r;
}

int spill_round(struct shepherd *s)
{
	struct err e = {0};
	uint64_t bytes = 0;

	if (take_round(s, FREEZE_SPILL, &bytes, &e) == 0 && bytes)
		return 0;
	if (fate_is_pending(s))
		return -ECANCELED;
	log_warn("process %d cannot spill: %s", s->pid, e.code ? e.text : "its host has found no pages for that");
	return room_evicted(s, REASON_HOST_MEMORY);
}

int spill_all(struct shepherd *s, struct err *e)
{
	uint64_t bytes = 0;

	return spill_is_on(s) && !shepherd_on_disk(s) ? take_round(s, FREEZE_SPILL_ALL, &bytes, e) : 0;
}

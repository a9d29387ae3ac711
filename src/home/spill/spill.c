/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Gives a guest its spilled pages back, and orders keepers for them. rounds.c takes the pages from the guest.
 * Must not: let the process come home where it does not fit.
 */
#include "spill.h"
#include "home/core/daemon.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/core/home_request.h"
#include "home/transport/link.h"
#include "store.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/say.h"
#include "wire/reasons.h"

#define TELL_NS (NSEC_PER_SEC / 2) /* godwitd gets the figures at most this often. */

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
		(void)shepherd_try_say(s, &b);
}

int spill_told(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_spill_state m;

	if (wire_spill_state_decode(&m, body, n) < 0 || !spill_is_on(s))
		return -EPROTO;
	s->spill->absent = m.absent;
	if (!shepherd_moves(s)) /* An image that is on its way may need more of the store. */
		store_trim(s->spill->store, m.end);
	if (clock_mono_ns() > s->spill->told_ns + TELL_NS)
		tell_daemon(s);
	return 0;
}

static int read_store(struct shepherd *s, uint64_t at, size_t n)
{
	char text[ERR_TEXT_MAX];
	int r = store_read(s->spill->store, at, s->page_buffer, n);

	assert(n <= sizeof(s->page_buffer));
	if (r == 0)
		return 0;
	(void)snprintf(text, sizeof(text), "its spilled pages cannot be read in %s: %s", s->directory, strerror(-r));
	return deputy_lost_for(s, REASON_NO_DISK, text);
}

int spill_give(struct shepherd *s, const struct wire_postcopy_request *m)
{
	size_t n = (size_t)m->pages * IMAGE_PAGE;
	struct wire_postcopy_reply reply = {m->addr, m->addr, m->addr + n, {s->page_buffer, n}};
	int r;

	if (!n || n > sizeof(s->page_buffer))
		return -EPROTO;
	r = read_store(s, m->addr, n);
	if (r < 0)
		return r;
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

/* A round starts only when all memory has arrived. A guest that grows faster would have filled its host by then. */
bool spill_forbids_postcopy(const struct shepherd *s)
{
	return s->options & RUN_SPILL;
}

/* ---- coming home ------------------------------------------------------------------------------------------------- */

int spill_refuse_home(const struct shepherd *s, struct err *e)
{
	if (!spill_is_on(s) || !s->request->room.none)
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
			r = read_store(s, p->home + (at - p->start), n);
			if (r < 0)
				return r;
			r = tracee_write(main_tracee(s), at, s->page_buffer, n);
			if (r < 0)
				return err_set(e, r, "its spilled pages cannot be put back: %s", strerror(-r));
		}
	}
	return 0;
}

/* ---- keepers ----------------------------------------------------------------------------------------------------- */

/* The guest's own pages and calls get half of the shepherd's time. */
static void spread(void *arg)
{
	struct shepherd *s = arg;
	uint64_t begun = clock_mono_ns();

	s->spill->spreads = store_spread(s->spill->store, s->page_buffer, sizeof(s->page_buffer))
				? loop_add_timer(s->loop, 2 * clock_mono_ns() - begun, spread, s)
				: nullptr;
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

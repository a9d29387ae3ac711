/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Only /proc/PID/smaps has the flags of mappings. It takes 9 ms for each GiB and 3 us for each mapping, and the guest
 * gets no answer meanwhile. But only we change the flags of a deputy, so we read them once, bit by bit.
 * Promise: the list itself is always read anew. Must not: stop the deputy.
 */
#include "mappings.h"
#include "home/core/buffers.h"
#include "home/core/mailbox.h"
#include "precopy.h"

#include <stdlib.h>

#include "base/clock.h"

#define SLICE_NS (500 * NSEC_PER_USEC)

struct mappings {
	struct image_maps maps; /* empty: not known */
	struct maps_reader reader; /* open while those are incomplete */
	struct loop_watch *timer;
};

struct mappings *mappings_new(void)
{
	return calloc(1, sizeof(struct mappings));
}

bool mappings_are_coming(const struct shepherd *s)
{
	return s->mappings->timer;
}

bool mappings_are_known(const struct shepherd *s)
{
	return s->mappings->maps.n && !mappings_are_coming(s);
}

void mappings_forget(struct shepherd *s)
{
	loop_remove(take_ptr(s->mappings->timer));
	maps_close(&s->mappings->reader);
	maps_release(&s->mappings->maps);
}

void mappings_assume(struct shepherd *s, const struct image_maps *maps)
{
	mappings_forget(s);
	(void)!maps_copy(&s->mappings->maps, maps); /* else they are read when they are needed */
	for (size_t i = 0; i < s->mappings->maps.n; i++) /* the guest may begin to use it */
		s->mappings->maps.v[i].flags &= ~(uint32_t)VMA_RESERVED;
}

/* False: one is new, and neither scratch memory nor the mailbox. */
static bool inherit_flags(const struct shepherd *s, struct image_maps *now)
{
	const struct image_maps *known = &s->mappings->maps;

	for (struct image_vma *v = now->v; v < now->v + now->n; v++) {
		const struct image_vma *had = maps_find(known, v->start);

		if (had && maps_same_one(now, v, known, had))
			v->flags = had->flags;
		else if (buffers_is_scratch(s, v) || v->start - MAILBOX_AT < mailbox_size(s))
			v->flags |= VMA_NORESERVE;
		else
			return false;
	}
	return true;
}

const struct image_maps *mappings_now(struct shepherd *s, struct err *e)
{
	struct image_maps now = {0};
	bool inherited = mappings_are_known(s) && maps_read(&now, s->pid, false, nullptr) == 0 &&
			 inherit_flags(s, &now);

	mappings_forget(s);
	if (!inherited && maps_read(&now, s->pid, true, e) < 0) {
		maps_release(&now);
		return nullptr;
	}
	for (size_t i = 0; i < now.n; i++) /* That flag is ours: core/absent.c. */
		now.v[i].flags &= ~(uint32_t)VMA_UFFD;
	s->mappings->maps = now;
	return &s->mappings->maps;
}

static void on_turn(void *arg)
{
	struct shepherd *s = arg;
	struct mappings *m = s->mappings;
	uint64_t until = clock_mono_ns() + SLICE_NS;
	int r;

	do
		r = maps_read_some(&m->maps, &m->reader);
	while (r > 0 && clock_mono_ns() < until);
	m->timer = r > 0 ? loop_add_timer(s->loop, 0, on_turn, s) : nullptr;
	if (m->timer)
		return;
	maps_close(&m->reader);
	if (r != 0)
		mappings_forget(s);
	(void)precopy_make_room(s);
}

void mappings_read_soon(struct shepherd *s)
{
	mappings_forget(s);
	if (maps_open(&s->mappings->reader, s->pid, true) == 0)
		s->mappings->timer = loop_add_timer(s->loop, 0, on_turn, s);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The answers to LAYOUT_ASK and PRECOPY need the flags of all mappings, which may take a tenth of a second to read.
 * Promise: the guest's calls are served meanwhile; home has the answer before that to its next order. Must not: stop
 * the guest.
 */
#include "look_ahead.h"
#include "guest/core/link.h"
#include "guest/memory/mappings.h"
#include "precopy.h"
#include "guest/core/threads.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/prompt.h"
#include "image/capture.h"

#define SLICE_NS (500 * NSEC_PER_USEC)

struct look_ahead {
	enum wire_type order; /* that is yet to be answered; 0: none */
	struct loop_watch *timer;
};

struct look_ahead *look_ahead_new(void)
{
	return calloc(1, sizeof(struct look_ahead));
}

void look_ahead_forget(struct agent *a)
{
	*a->look_ahead = (struct look_ahead){0};
	mappings_forget(a);
}

static int announce_mappings(struct agent *a, const struct image_maps *maps)
{
	struct capture c = {.t = main_tracee(a), .maps = maps, .unguarded = true, .postcopy = true};
	int r = capture_announce(&c, a->link, &(struct err){0});

	return r < 0 ? r : agent_send(a);
}

/* -EAGAIN: it is not done. */
static int look_until(struct agent *a, uint64_t until_ns)
{
	enum wire_type order = a->look_ahead->order;
	const struct image_maps *maps;
	int r = mappings_look_ahead(a, until_ns, &maps);

	if (r == -EAGAIN)
		return r;
	a->look_ahead->order = 0;
	/* Mappings that cannot be read just now are left out. */
	return order == WIRE_PRECOPY ? precopy_begin(a, maps) : announce_mappings(a, maps);
}

static void on_turn(void *arg)
{
	struct agent *a = arg;
	int r = look_until(a, clock_mono_ns() + SLICE_NS);

	a->look_ahead->timer = r == -EAGAIN ? loop_add_timer(a->loop, 0, on_turn, a) : nullptr;
	if (r < 0 && !a->look_ahead->timer)
		agent_end(a, 1, "the mappings of guest %d cannot be sent ahead: %s", a->guest.home_pid, strerror(-r));
}

int look_ahead_finish(struct agent *a)
{
	loop_remove(take_ptr(a->look_ahead->timer));
	return a->look_ahead->order ? look_until(a, UINT64_MAX) : 0;
}

int look_ahead_begin(struct agent *a, const struct wire_header *h, const uint8_t *body)
{
	int r = look_ahead_finish(a);

	if (r < 0)
		return r;
	prompt_hurry(&a->relaxed, true);
	a->look_ahead->order = h->type;
	on_turn(a);
	return 0;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pre-copy: the process is to come home, and most of its memory travels before the guest stands still.
 * Promise: home asks for each piece, so that calls of the guest never wait for more than one. While memory is still to
 * come here (postcopy.c), home has that, and gets only what the guest has written. Must not: keep home waiting.
 */
#include "precopy.h"
#include "leave.h"
#include "link.h"
#include "threads.h"
#include "postcopy.h"

#include <errno.h>
#include <string.h>

#include "../image/capture.h"

int precopy_begin(struct agent *a)
{
	struct image_maps now;
	struct capture c = {.t = main_tracee(a), .maps = &now, .pagemap_fd = a->pagemap, .track = a->track};
	int r;

	maps_init(&now);
	if (a->postcopy->watch)
		c.track = a->postcopy->track && !a->postcopy->moved;
	r = agent_read_maps(a, &now, true, NULL);
	if (r == 0)
		r = capture_choose(&c, &a->precopy, a->postcopy->watch ? -1 : a->uffd, a->link);
	maps_release(&now);
	a->postcopy->leaves = a->postcopy->watch && a->precopy.maps.n;
	return r < 0 ? r : agent_send(a);
}

int precopy_next(struct agent *a)
{
	struct capture c = {.t = main_tracee(a), .pagemap_fd = a->pagemap, .batch = a->batch};
	struct err e = {0};
	int r = capture_ahead(&c, &a->precopy, a->link, &e);

	return r < 0 ? r : agent_send(a);
}

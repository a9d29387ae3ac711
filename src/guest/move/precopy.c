/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * With pre-copy, most memory of a process that is to go home travels before the guest is frozen.
 * Promise: home requests each piece, so the guest's calls wait only for the pieces in flight. While post-copy is
 * unfinished (memory/postcopy.c), home still has the memory, and gets only the pages that the guest has written.
 * Must not: keep home waiting.
 *
 * task/throttle.c slows down a guest whose rounds do not shrink.
 */
#include "precopy.h"
#include "guest/core/link.h"
#include "guest/memory/access.h"
#include "guest/core/threads.h"
#include "guest/memory/postcopy.h"
#include "guest/core/cpu_share.h"
#include "guest/task/throttle.h"

#include <errno.h>
#include <inttypes.h>
#include <linux/userfaultfd.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <time.h>

#include "base/clock.h"
#include "base/file.h"
#include "image/capture.h"

#define TURN_NS NSEC_PER_MSEC /* The agent yields this long to a guest that gets no processor. */
#define KEPT_MOST ((uint64_t)16 << 20) /* No forwarded poll() has a larger array. */

/* Marks the page as written. Without write tracking, it counts as written anyway. */
static void send_again(struct agent *a, uint64_t page)
{
	struct uffdio_writeprotect open = {.range = {page, IMAGE_PAGE}};
	uint64_t until = 0;

	while (ioctl(a->precopy.held ? a->postcopy->uffd : a->guest.uffd, UFFDIO_WRITEPROTECT, &open) < 0 &&
	       agent_may_retry(-errno, &until))
		postcopy_await_change(a);
}

/* The deputy has used this buffer at the guest's own address, and so has not installed the pages that arrived for it
 * meanwhile. */
static void send_kept_again(struct guest_thread *g)
{
	const struct sysc_kept *k = sysc_kept(g->call.nr);
	uint64_t start = k ? g->call.args[k->arg] : 0, bytes = k ? sysc_kept_bytes(k, g->call.args) : 0;

	for (uint64_t at = start & ~(IMAGE_PAGE - 1); at < start + MIN(bytes, KEPT_MOST); at += IMAGE_PAGE) {
		if (maps_find(&g->a->precopy.maps, at))
			send_again(g->a, at);
	}
}

void precopy_replied(struct guest_thread *g)
{
	if (g->a->precopy.maps.n)
		send_kept_again(g);
	throttle_replied(g);
}

int precopy_begin(struct agent *a, const struct image_maps *maps)
{
	struct capture c = {.t = main_tracee(a), .maps = maps, .pagemap_fd = a->guest.pagemap, .track = a->track};
	int r;

	postcopy_finish_release(a);
	if (a->postcopy->watch)
		c.track = a->postcopy->track && !a->postcopy->moved;
	r = capture_choose(&c, &a->precopy, a->postcopy->watch ? -1 : a->guest.uffd, a->link);
	for (size_t i = 0; r == 0 && i < a->guest.threads_n;
	     i++) { /* Files that are about to be mapped are left out. */
		const struct agent_call *call = &a->guest.threads[i]->call;

		if (call->phase == CALL_AT_HOME && call->is == SYSC_IS_MAP)
			r = capture_ahead_without(&a->precopy, call->args[0], call->args[0] + call->args[1]);
	}
	a->guest.files_covered = true;
	a->postcopy->leaves = a->postcopy->watch && a->precopy.maps.n;
	return r < 0 ? r : agent_send(a);
}

int precopy_next(struct agent *a)
{
	struct capture c = {.t = main_tracee(a), .pagemap_fd = a->guest.pagemap, .batch = a->batch};
	struct err e = {0};
	bool paced = a->precopy.state == AHEAD_PACED;
	int r;

	/* The agent has priority over the guest when processors are short (src/base/prompt.h), and home keeps it
	 * busy. */
	if (cpu_share_is_starved(a, clock_mono_ns())) {
		(void)nanosleep(&(struct timespec){.tv_nsec = TURN_NS}, nullptr);
		cpu_share_restart(a);
	}
	if (a->postcopy->moved) /* Pages written at their old address would overwrite those yet to arrive. */
		postcopy_finish(a);
	if (a->precopy.held && !a->postcopy->watch) /* Writes are no longer tracked. */
		r = wire_precopy_part_encode(&(struct wire_precopy_part){.done = 1}, link_out(a->link));
	else
		r = capture_ahead(&c, &a->precopy, a->link, &e);
	if (paced)
		throttle_note_sent(a, c.pages);
	else if (a->precopy.state == AHEAD_PACED)
		throttle_start(a);
	return r < 0 ? r : agent_send(a);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state of memory that travels while the process runs. memory/postcopy.c and memory/precopy.c drive it. The link
 * and the deputy depend on it, too.
 */
#ifndef GODWIT_HOME_TRANSFER_H
#define GODWIT_HOME_TRANSFER_H

#include "shepherd.h"
#include "link/depth.h"
#include "link/speed.h"

struct postcopy {
	bool wanted; /* The move that has started is to use post-copy. */
	bool kept; /* The deputy has memory that the guest does not have yet. */
	bool drop; /* The deputy has memory that is no longer needed. */
	struct { /* This is the progress of dropping that memory, which may take several turns. */
		uint64_t at, ns;
		struct loop_watch *pause;
	} dropped;
	bool held; /* The process comes home, and needs only what it has written on its host. */
	bool changed; /* Such a return has failed once, so the next needs all memory. */
	int pagemap; /* This is the deputy's pagemap, open while `kept` is set. */
	struct link *from; /* This leads to an earlier host that still has memory of the guest; or nullptr. */
	struct loop_watch *from_watch;
	struct { /* This times the search for another connection to that host. */
		uint64_t ns, looked_ns;
	} search;
	unsigned asked; /* That host has yet to answer this many requests. */
	unsigned strays; /* That host has sent this many messages that were no answers. */
	struct speed speed; /* This measures how fast the deputy's memory is sent. */
};

static inline bool postcopy_under_way(const struct shepherd *s)
{
	return s->postcopy->kept || s->postcopy->from;
}

enum precopy_state {
	PRECOPY_NONE,
	PRECOPY_ASKED, /* The host has been sent PRECOPY. */
	PRECOPY_WAITS, /* A free deputy is needed to map memory for the pages. */
	PRECOPY_COMES, /* Pages are arriving. */
	PRECOPY_READY, /* The guest can be frozen. */
	PRECOPY_STATE__MAX
};

struct precopy {
	enum precopy_state state;
	bool kept; /* The deputy has pages that were sent ahead. */
	struct buf vmas; /* This holds PRECOPY_VMAS during PRECOPY_WAITS. */
	struct loop_watch *late; /* This timer ends PRECOPY_WAITS. */
	struct image_maps room; /* The pages go into these mappings. */
	struct image_maps files; /* The guest has mapped these files before those mappings were made. */
	unsigned asked; /* The host has yet to answer this many requests. */
	struct depth depth;
	unsigned tries; /* This many attempts were made to map the memory. */
	uint64_t bytes; /* This many bytes have arrived. */
};

#endif

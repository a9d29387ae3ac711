/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Network RAM, at home: docs/network-ram.md. */
#ifndef GODWIT_HOME_SPILL_H
#define GODWIT_HOME_SPILL_H

#include "home/core/shepherd.h"
#include "image/missing.h"

/* Only spill.c and rounds.c write this. */
struct spill {
	struct store
	    *store; /* The store exists from the first round until the process is at home; otherwise nullptr. */
	bool due; /* The guest is stopped, and waits for a round. */
	uint64_t absent, travelled; /* These count bytes. */
	uint64_t told_ns; /* godwitd last got the figures at this time. */
	struct loop_watch *spreads;
};

static inline bool spill_is_on(const struct shepherd *s)
{
	return s->spill->store;
}

void spill_forget(struct shepherd *s); /* Drops the store, for a new loop, which may be a child's. */
bool spill_is_wanted(struct shepherd *s); /* Handles a host that is short of memory. Returns true if a round follows. */
bool spill_forbids_postcopy(const struct shepherd *s);
/* Fails if the process does not fit at home. */
[[nodiscard]] int spill_refuse_home(const struct shepherd *s, struct err *e);
[[nodiscard]] int spill_bring_home(struct shepherd *s, const struct missing *absent,
				   struct err *e); /* Writes the spilled pages into the deputy. */
[[nodiscard]] int spill_give(struct shepherd *s, const struct wire_postcopy_request *m);
[[nodiscard]] int spill_told(struct shepherd *s, const uint8_t *body, size_t n); /* Handles SPILL_STATE. */
[[nodiscard]] int spill_order_keeper(struct shepherd *s, const uint8_t *body, size_t n); /* Handles HELPER_KEEPER. */

#endif

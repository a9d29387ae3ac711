/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Network RAM, at home: docs/network-ram.md. */
#ifndef GODWIT_HOME_SPILL_H
#define GODWIT_HOME_SPILL_H

#include "home/core/shepherd.h"
#include "image/missing.h"

/* Only spill.c writes it. */
struct spill {
	struct store *store; /* from the first round until the process is at home; else NULL */
	bool due; /* the guest stands, and waits for a round */
	uint64_t absent, travelled; /* bytes */
	uint64_t told_ns; /* godwitd */
	struct loop_watch *spreads;
};

static inline bool spill_is_on(const struct shepherd *s)
{
	return s->spill->store;
}

void spill_forget(struct shepherd *s); /* in a new loop, which may be a child's */
bool spill_is_wanted(struct shepherd *s); /* its host is short of memory. True: a round follows */
bool spill_forbids_postcopy(const struct shepherd *s);
bool spill_is_due(const struct shepherd *s);
void spill_round(struct shepherd *s); /* STEP_SPILL */
/* Before it leaves for another host or the disk, so that its image fits anywhere. Nothing, if it does not spill. */
int spill_all(struct shepherd *s, struct err *e) _must_check_;
int spill_refuse_home(const struct shepherd *s, struct err *e) _must_check_; /* if it does not fit there */
int spill_bring_home(struct shepherd *s, const struct missing *absent,
		     struct err *e) _must_check_; /* into the deputy */
int spill_give(struct shepherd *s, const struct wire_postcopy_request *m) _must_check_;
int spill_told(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* SPILL_STATE */
int spill_order_keeper(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* HELPER_KEEPER */

#endif

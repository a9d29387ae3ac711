/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The epoch decides how long an answer from home stays valid without a lease. The host answers from what was true at
 * home a moment ago, as if the guest had made its call then and had been preempted afterwards. The guest could only
 * tell the difference by a message from home, by the reaction of others to its own effects, or by a clock.
 * Promise: a stamp is valid until either side sends anything or the guest has an effect, and at most for its lifetime.
 * Must not: read a clock, or know the content of a message.
 */
#ifndef GODWIT_GUEST_CACHE_EPOCH_H
#define GODWIT_GUEST_CACHE_EPOCH_H

#include <stdint.h>

enum epoch_event {
	EPOCH_MESSAGE, /* The guest may learn anything from this message. */
	EPOCH_QUIET, /* The guest learns nothing from this message, for example content under a lease. */
	EPOCH_RIDER, /* This message precedes a reply, and belongs to it. */
	EPOCH_REPLY, /* What has arrived with this reply stays valid. */
	EPOCH_QUESTION, /* The guest sends a request home. */
	/* The guest does something here that others may notice, or learns something that is not from home. */
	EPOCH_EFFECT,
	EPOCH_WAY_OPENS, /* From now on the guest can have effects without a call, as through a direct file. */
	EPOCH_WAY_CLOSES,
	EPOCH_EVENT__MAX
};

enum epoch_use {
	EPOCH_FOR_ANSWERS, /* Names have the same lifetime. */
	EPOCH_FOR_READAHEAD,
	EPOCH_FOR_SEMAPHORES,
	EPOCH_USE__MAX
};

/* All fields are zero at first. */
struct epoch {
	uint64_t messages, questions, effects;
	unsigned ways;
	bool foretold; /* The next reply belongs to the last stamp. */
};

/* A stamp records when home sent an answer. A stamp of zeros is never valid. */
struct stamp {
	uint64_t messages, questions, effects;
	uint64_t ns; /* The age counts from this time, by the caller's clock. */
};

void epoch_note(struct epoch *e, enum epoch_event event);
/* Returns the stamp for what a rider has just brought. All riders of one reply share their epoch. `effects` is the
 * value that e->effects had when the request left. */
struct stamp epoch_stamp(struct epoch *e, uint64_t effects, uint64_t ns);
/* Returns the stamp for a request that no REPLY ends. epoch_renew() must follow once the request is answered. */
struct stamp epoch_begin(struct epoch *e, uint64_t ns);
/* Notes that the guest gets data of this stamp, which are newer than all others. Only this stamp stays valid. Earlier
 * messages no longer count against it, but a request or an effect still does. */
void epoch_renew(struct epoch *e, struct stamp *s);
/* Returns true if nothing has invalidated the stamp, whatever its age. */
bool epoch_is_last(const struct epoch *e, const struct stamp *s);
/* `blind` says that the guest has one thread, and has read no clock since the stamp. */
uint64_t epoch_lifetime(enum epoch_use use, bool blind);
bool epoch_holds(const struct epoch *e, const struct stamp *s, enum epoch_use use, uint64_t now, bool blind);

#endif

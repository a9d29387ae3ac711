/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * For how long what home has said holds without a lease. The host answers from what was true at home a moment ago. It
 * is as if the guest had made its call then, and had lost its processor afterwards. The guest could tell otherwise
 * only by news from home, by what others make of its own effects, or by a clock.
 * Promise: a stamp holds until either side says anything or the guest has an effect, and for its lifetime at most.
 * Must not: read a clock, or know what was said.
 */
#ifndef GODWIT_GUEST_CACHE_EPOCH_H
#define GODWIT_GUEST_CACHE_EPOCH_H

#include <stdint.h>

enum epoch_event {
	EPOCH_NEWS, /* a message from which the guest may learn anything */
	EPOCH_QUIET, /* one from which it cannot, such as content under a lease */
	EPOCH_RIDER, /* one that goes before a reply, and belongs to it */
	EPOCH_REPLY, /* what has come with it stays current */
	EPOCH_QUESTION, /* the guest asks home something */
	EPOCH_EFFECT, /* it does something here that others may notice, or learns something that is not home's word */
	EPOCH_WAY_OPENS, /* from now on it can do so without a call, as by a direct file */
	EPOCH_WAY_CLOSES,
	EPOCH_EVENT__MAX
};

enum epoch_use {
	EPOCH_FOR_ANSWERS, /* and names */
	EPOCH_FOR_READAHEAD,
	EPOCH_FOR_SEMAPHORES,
	EPOCH_USE__MAX
};

/* Zero at first. */
struct epoch {
	uint64_t news, questions, effects;
	unsigned ways;
	bool foretold; /* the next reply is that of the last stamp */
};

/* When home said something. One of zeros never holds. */
struct stamp {
	uint64_t news, questions, effects;
	uint64_t ns; /* from when its age counts; the caller's clock */
};

void epoch_note(struct epoch *e, enum epoch_event event);
/* For what a rider has just brought; all riders of one reply share their epoch. effects: e->effects when the question
 * left. */
struct stamp epoch_stamp(struct epoch *e, uint64_t effects, uint64_t ns);
/* For a question that no REPLY ends. Once it is answered, epoch_renew() follows. */
struct stamp epoch_begin(struct epoch *e, uint64_t ns);
/* The guest gets something of this stamp, which is newer than all else: only this one goes on. News do not count
 * against it any more, but a question or an effect still does. */
void epoch_renew(struct epoch *e, struct stamp *s);
bool epoch_is_last(const struct epoch *e, const struct stamp *s); /* whatever its age */
/* blind: the guest has one thread, and has read no clock since the stamp. */
uint64_t epoch_lifetime(enum epoch_use use, bool blind);
bool epoch_holds(const struct epoch *e, const struct stamp *s, enum epoch_use use, uint64_t now, bool blind);

#endif

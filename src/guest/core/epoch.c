/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See epoch.h. */
#include "epoch.h"

#include "base/clock.h"

#define TRIP_NS (300 * NSEC_PER_USEC) /* A round trip would take as long. */
/* This limit also applies to a guest that polls until something changes, or that counts time without a clock. */
#define BLIND_NS (10 * NSEC_PER_MSEC)

static const struct {
	uint64_t seen, blind;
} lifetimes[EPOCH_USE__MAX] = {
    [EPOCH_FOR_ANSWERS] = {TRIP_NS, BLIND_NS},
    [EPOCH_FOR_READAHEAD] = {2300 * NSEC_PER_USEC, BLIND_NS}, /* This lifetime counts from the request. */
    [EPOCH_FOR_SEMAPHORES] = {TRIP_NS, TRIP_NS}, /* Others wait for the guest to see a change. */
};

void epoch_note(struct epoch *e, enum epoch_event event)
{
	switch (event) {
	case EPOCH_MESSAGE:
		e->messages++;
		e->foretold = false;
		break;
	case EPOCH_RIDER:
	case EPOCH_REPLY:
		e->messages += !e->foretold;
		e->foretold &= event == EPOCH_RIDER;
		break;
	case EPOCH_QUESTION:
		e->questions++;
		break;
	case EPOCH_EFFECT:
		e->effects++;
		break;
	case EPOCH_WAY_OPENS:
	case EPOCH_WAY_CLOSES:
		e->effects++;
		e->ways += event == EPOCH_WAY_OPENS ? 1U : -1U;
		break;
	default:
		break;
	}
}

struct stamp epoch_stamp(struct epoch *e, uint64_t effects, uint64_t ns)
{
	e->foretold = true;
	return (struct stamp){e->messages, e->questions, effects, ns};
}

struct stamp epoch_begin(struct epoch *e, uint64_t ns)
{
	epoch_note(e, EPOCH_MESSAGE);
	return (struct stamp){e->messages, e->questions, e->effects, ns};
}

void epoch_renew(struct epoch *e, struct stamp *s)
{
	epoch_note(e, EPOCH_MESSAGE);
	s->messages = s->messages ? e->messages : 0;
}

bool epoch_is_last(const struct epoch *e, const struct stamp *s)
{
	return s->messages && s->messages == e->messages && s->questions == e->questions && s->effects == e->effects &&
	       !e->ways;
}

uint64_t epoch_lifetime(enum epoch_use use, bool blind)
{
	return blind ? lifetimes[use].blind : lifetimes[use].seen;
}

bool epoch_holds(const struct epoch *e, const struct stamp *s, enum epoch_use use, uint64_t now, bool blind)
{
	return epoch_is_last(e, s) && now - s->ns <= epoch_lifetime(use, blind);
}

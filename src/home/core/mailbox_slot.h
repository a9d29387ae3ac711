/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The shepherd's record of a mailbox and its slots. Only mailbox.c and call/post.c use it. */
#ifndef GODWIT_HOME_MAILBOX_SLOT_H
#define GODWIT_HOME_MAILBOX_SLOT_H

#include "mailbox.h"
#include "mailbox_code.h"

#define SLOTS 64 /* The calls of further threads are injected. */
#define SLOT_SIZE (IMAGE_PAGE + MAILBOX_BUFFER_BYTES)
/* The last row only ever marks the end, so its arguments can hold the alarm. */
#define ALARM_AT offsetof(struct mailbox_slot, rows[MAILBOX_ROWS - 1].args)

/* Indexes of mailbox_slot.own: the signals that the call blocks in addition, the mask without them, the two masks of
 * struct loan_steps, and the mask that the call has left. */
enum { OWN_BLOCKED, OWN_MASK, OWN_RESET, OWN_LENT, OWN_LEFT };

/* What the shepherd knows about one slot. */
struct mailbox_place {
	struct deputy *of; /* This is nullptr if the slot is free. */
	enum { BELL_UNTRIED, BELL_RINGS, BELL_MUTE } bell; /* This says whether the deputy may signal the shepherd. */
	uint64_t stops; /* This was t.stops when the deputy was sent to the slot; 0 means that it has left. */
	/* In the post, the first `closes` rows close descriptors, and row `call` is the guest's. */
	unsigned closes, call;
	unsigned questions; /* This many queries follow the call: signal/actions.c. */
	unsigned rows; /* The post has this many rows in all. */
};

struct mailbox {
	uint8_t *memory; /* This is nullptr without a mailbox. */
	bool refused;
	unsigned calls; /* This many calls could have been posted, up to WORTH_IT. */
	struct mailbox_place places[SLOTS];
};

static inline size_t slot_offset(const struct deputy *d)
{
	return IMAGE_PAGE + (size_t)(d->place - d->s->mailbox->places) * SLOT_SIZE;
}

static inline volatile struct mailbox_slot *slot_of(const struct deputy *d)
{
	return (void *)(d->s->mailbox->memory + slot_offset(d));
}

static inline bool waits_at_mailbox(const struct deputy *d)
{
	return d->t.stop == TRACEE_RUNNING && d->place && d->place->stops == d->t.stops;
}

/* Records that the deputy may not signal the shepherd, so that its calls are injected from now on. */
void mailbox_note_mute(struct deputy *d, int error);
/* Resumes the stopped deputy, with its own signal mask, at the start of the mailbox code. */
[[nodiscard]] int mailbox_resume(struct deputy *d);

#endif

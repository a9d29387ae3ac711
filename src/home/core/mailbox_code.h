/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The code by which a deputy makes the calls that it finds in its mailbox, and that mailbox; for mailbox.c. */
#ifndef GODWIT_HOME_MAILBOX_CODE_H
#define GODWIT_HOME_MAILBOX_CODE_H

#include "regs.h"

#define MAILBOX_ROWS 63 /* a slot fills a page */
#define MAILBOX_POSTED 1 /* of `state`; 0: all calls are made */
#define MAILBOX_END (-1) /* in the place of a row's number: there are no more */
#define MAILBOX_MADE (-2) /* the same: its result is there */

struct mailbox_row {
	int64_t nr;
	uint64_t args[6];
	int64_t result;
};

/* mailbox_code.S knows where these are. */
struct mailbox_slot {
	_Atomic uint32_t state; /* a futex. Who changes it releases the rows, and the other acquires them */
	int32_t pid, signal; /* who is told that all calls are made, and by what */
	int32_t told; /* the result of that kill() */
	uint64_t own[6]; /* for the calls' buffers */
	struct mailbox_row rows[MAILBOX_ROWS];
};

extern const uint8_t mailbox_code[];
/* Offsets in it: the `syscall` instruction of the rows; behind the store of its result; the end. */
extern const struct mailbox_marks {
	uint16_t call, stored, end;
} mailbox_marks;

void mailbox_regs(struct regs *r, uint64_t code, uint64_t slot); /* a task is to run it */
/* The address of the row that a task is at, if it stands between mailbox_marks.call and mailbox_marks.stored. */
uint64_t mailbox_row_at(const struct regs *r);

#endif

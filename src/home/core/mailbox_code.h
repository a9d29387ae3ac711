/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The layout of a mailbox slot, and the code by which a deputy makes the calls in it. */
#ifndef GODWIT_HOME_MAILBOX_CODE_H
#define GODWIT_HOME_MAILBOX_CODE_H

#include "regs.h"

#define MAILBOX_ROWS 63 /* With this many rows, a slot fills a page. */
#define MAILBOX_POSTED 1 /* This is a value of `state`; 0 means that all calls are made. */
#define MAILBOX_END (-1) /* This replaces a call's number after the last row. */
#define MAILBOX_MADE (-2) /* This replaces a call's number once its result is stored. */

struct mailbox_row {
	int64_t nr;
	uint64_t args[6];
	int64_t result;
};

/* mailbox_code.S depends on the offsets of these fields. */
struct mailbox_slot {
	/* This is a futex. The side that changes it releases the rows, and the other acquires them. */
	_Atomic uint32_t state;
	int32_t pid, signal; /* This process gets this signal when all calls are made. */
	int32_t told; /* This is the result of that kill(). */
	uint64_t own[6]; /* The shepherd's own rows have their buffers here. */
	struct mailbox_row rows[MAILBOX_ROWS];
};

extern const uint8_t mailbox_code[];
/* Offsets in mailbox_code: the rows' `syscall` instruction, the one after the store of its result, and the end. */
extern const struct mailbox_marks {
	uint16_t call, stored, end;
} mailbox_marks;

void mailbox_regs(struct regs *r, uint64_t code, uint64_t slot); /* Sets registers with which a task runs that code. */
/* Returns the address of the current row of a task that is stopped between mailbox_marks.call and
 * mailbox_marks.stored. */
uint64_t mailbox_row_at(const struct regs *r);

#endif

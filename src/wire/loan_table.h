/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What is lent, as either end of a link keeps it. Each kind has its own state around its struct loan.
 * Promise: a descriptor has one loan at most. Must not: make a system call, or know a kind by name.
 */
#ifndef GODWIT_WIRE_LOAN_TABLE_H
#define GODWIT_WIRE_LOAN_TABLE_H

#include <stddef.h>
#include <stdint.h>
#include "../base/cleanup.h"

#define LOAN_FDS 4 /* descriptors of one open file */

/* What may end a loan; a set of them is an unsigned. Besides, a host returns a LOAN_READ of its own accord when the
 * guest has not read the file for a second (guest/loan/read.c). */
enum loan_event {
	LOAN_AT_TRIP = 1 << 0, /* the guest asks home anything */
	LOAN_AT_POSITION = 1 << 1, /* and that call may use the descriptor's position, */
	LOAN_AT_SEEK = 1 << 2, /* or move it, */
	LOAN_AT_CLOSE = 1 << 3, /* or close, replace or share the descriptor, */
	LOAN_AT_EXIT = 1 << 4, /* or it ends the process */
	LOAN_AT_FREEZE = 1 << 5, /* home asks for the image, whether or not the move succeeds */
	LOAN_AT_FAULT = 1 << 6, /* an instruction fails */
	LOAN_AT_TERM = 1 << 7, /* its time is over: FILE_TERM_NS of silence, or SIGNALS_TERM_NS */
	LOAN_AT_TRIAL = 1 << 8, /* a file that was lent at its open() is not written at once */
	LOAN_AT_RECALL = 1 << 9,
	LOAN_AT_MOVE = 1 << 10,
	LOAN_AT__ALL = (1 << 11) - 1
};

enum loan_kind {
#define LOAN(number, name, ends, guarantee) LOAN_##name = number,
#include "loans.def"
#undef LOAN
	LOAN_KIND__MAX
};

#define LOANS_OF(kind) (1U << (kind)) /* a set of kinds is an unsigned, too */
#define LOANS_ALL (~0U)
#define LOANS_DIRECT (LOANS_OF(LOAN_DIRECT) | LOANS_OF(LOAN_TEMPORARY))

enum loan_state {
	LOAN_HELD,
	LOAN_OFFERED, /* its content is still on its way */
	LOAN_RECALLED, /* it has ended, and has yet to go back */
};

struct loan {
	uint32_t id; /* home's number for it; 0: home wants no LOAN_RETURN */
	enum loan_kind kind;
	enum loan_state state;
	union {
		int fd; /* the first */
		int fds[LOAN_FDS]; /* by which the host answers calls */
	};
	unsigned fds_n;
	int copy; /* another descriptor with the same position, whose calls go home; -1: none */
};

struct loan_table {
	struct loan **v; /* not owned */
	size_t n;
};

static inline struct loan loan_of(enum loan_kind kind, uint32_t id, int fd) /* fd: -1 if it has none */
{
	return (struct loan){.id = id, .kind = kind, .fd = fd, .fds_n = fd >= 0, .copy = -1};
}

bool loan_has_fd(const struct loan *l, int fd);
bool loan_ends_at(enum loan_kind kind, unsigned events);
/* -EEXIST: its id or one of its descriptors has a loan; -ENOMEM. */
[[nodiscard]] int loan_add(struct loan_table *t, struct loan *l);
void loan_remove(struct loan_table *t, const struct loan *l);
void loan_table_release(struct loan_table *t);
/* nullptr: there is none of these kinds. */
struct loan *loan_by_fd(const struct loan_table *t, unsigned kinds, int fd);
struct loan *loan_by_id(const struct loan_table *t, unsigned kinds, uint32_t id);
/* The next of these kinds, or nullptr. *cursor is 0 at first. The one that was returned last may be removed. */
struct loan *loan_next(const struct loan_table *t, unsigned kinds, size_t *cursor);
size_t loan_count(const struct loan_table *t, unsigned kinds);

#endif

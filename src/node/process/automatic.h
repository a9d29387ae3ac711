/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `godwit auto`: processes that may move although `godwit run` has not started them. */
#ifndef GODWIT_NODE_AUTOMATIC_H
#define GODWIT_NODE_AUTOMATIC_H

#include <stdint.h>
#include <sys/types.h>
#include "base/err.h"

struct node;
struct tracked;

struct automatic { /* of one process */
	bool is; /* it is in a family for that reason alone */
	uint64_t program; /* that it executed then: struct program */
	bool is_unwanted; /* it executes another one now, or its user has turned `auto` off */
};

struct automatic_state { /* of one user */
	bool on;
	bool chosen; /* by the user; else the setting decides */
};

struct choices *automatic_new(void); /* nullptr: out of memory */
[[nodiscard]] int automatic_load(struct node *n, struct err *e); /* what users have chosen */
struct automatic_state automatic_state_of(const struct node *n, uid_t uid);
[[nodiscard]] int automatic_choose(struct node *n, uid_t uid, struct automatic_state to); /* -errno: not stored */
void automatic_free(struct node *n);
void automatic_second(struct node *n); /* after families_step() */
unsigned automatic_reason(const struct node *n, const struct tracked *t); /* why it is in no family */

#endif

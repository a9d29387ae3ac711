/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether a process that is away fits into the memory of its home, and where it goes if it does not. */
#ifndef GODWIT_NODE_HOMECOMING_H
#define GODWIT_NODE_HOMECOMING_H

#include <stdint.h>
#include "base/err.h"
#include "wire/wire.h"
#include "moves.h"

struct helper;
struct tracked;

struct homecoming { /* of one process, for its present stay */
	uint64_t left_bytes; /* its size at its last offer */
	uint64_t promised_ns; /* when its shepherd was told that it may come; 0: it was not */
	bool refused; /* its shepherd was told that there is no room */
	bool awaited; /* its shepherd waits for the end of a move to another node */
	uint64_t no_disk_ns; /* when it could not be frozen, */
	char no_disk[160]; /* and why */
	bool told; /* its owner has heard that it has no place */
};

bool homecoming_judges(const struct tracked *t, enum move_cause cause); /* a move home for that cause */
/* May it come home for that cause? 0, or -EBUSY with e, whose reason is REASON_NODE_FULL. */
int homecoming_check(struct tracked *t, enum move_cause cause, struct err *e) _must_check_;
/* It is to leave its host: home if it fits, else to another node that takes it, else to disk if `or_disk`. True: fn is
 * called once, as by move_start(). False: it stays, and e says why. REASON_NODE_FULL means that it has no place. */
bool homecoming_move(struct tracked *t, bool or_disk, move_fn fn, void *arg, struct err *e) _must_check_;
/* The same for one that is on disk. with_reserve: home must keep the policy's reserve besides. */
bool homecoming_thaw(struct tracked *t, bool with_reserve, move_fn fn, void *arg, struct err *e) _must_check_;
bool homecoming_is_crowded(const struct node *n, uint64_t bytes); /* its memory runs out, and no host has that much */
/* The other node with the most room, if that is more than `bytes`. Returns its room, or 0. */
uint64_t homecoming_roomiest(const struct node *n, uint64_t bytes, const char *but, char ret[static NODE_NAME_MAX + 1]);
uint64_t homecoming_spare(const struct node *n); /* at home, beyond the policy's reserve */
void homecoming_tell(struct tracked *t); /* its shepherd, unasked, whether it would fit */
void homecoming_greet(struct helper *shepherd); /* it is to ask from now on */
void homecoming_asked(struct helper *shepherd, const struct wire_helper_room_ask *m);
void homecoming_moved(struct tracked *t); /* it is at another place */
void homecoming_second(struct node *n);

#endif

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

bool homecoming_judges(const struct tracked *t, enum move_cause cause); /* a move home for that cause */
/* May it come home for that cause? 0, or -EBUSY with e, whose reason is REASON_NODE_FULL. */
[[nodiscard]] int homecoming_check(struct tracked *t, enum move_cause cause, struct err *e);
/* The same, and it counts at home until it is there, or until homecoming_cancel(). */
[[nodiscard]] int homecoming_reserve(struct tracked *t, enum move_cause cause, struct err *e);
void homecoming_cancel(struct tracked *t);
/* It is to leave its host: home if it fits, else to another node that takes it, else to disk if `or_disk`. True: fn is
 * called once, as by move_start(). False: it stays, and e says why. REASON_NODE_FULL means that it has no place. */
[[nodiscard]] bool homecoming_move(struct tracked *t, bool or_disk, move_fn fn, void *arg, struct err *e);
void homecoming_tell(struct tracked *t); /* its shepherd, unasked, whether it would fit */
void homecoming_greet(struct helper *shepherd); /* it is to ask from now on */
void homecoming_asked(struct helper *shepherd, const struct wire_helper_room_ask *m);
void homecoming_moved(struct tracked *t); /* it is at another place */
void homecoming_second(struct node *n);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The orders of godwitd. */
#ifndef GODWIT_HOME_ORDERS_H
#define GODWIT_HOME_ORDERS_H

#include "home/core/shepherd.h"
#include "home/core/daemon.h"

/* ORDER_IS_FOR_HOME means that the process is to come home now. */
enum order_result { ORDER_IS_TAKEN, ORDER_IS_FOR_HOME };

void orders_forget(struct shepherd *s); /* Drops the parent's connection and orders, in the shepherd of a child. */
void shepherd_connect_helper(void *arg);
/* Takes over `helper` as the connection to godwitd. `link_id` names the only link of a process that was forked on a
 * host, and is otherwise 0. */
[[nodiscard]] int shepherd_greet(struct shepherd *s, int helper, uint64_t link_id);
/* Returns an enum order_result. Fails only with a pending fate, as a failed move is answered to godwitd. */
[[nodiscard]] int orders_carry_out(struct shepherd *s, enum order_place which);

#endif

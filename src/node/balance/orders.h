/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Carries out the planner's orders about this home's own processes. */
#ifndef GODWIT_NODE_ORDERS_H
#define GODWIT_NODE_ORDERS_H

#include "policy/policy.h"

struct node;

void orders_move(struct node *n, const struct policy_action *a);
void orders_pause(struct node *n, const struct policy_action *a);
void orders_release(struct node *n, const struct policy_action *a);
void orders_second(struct node *n);

#endif

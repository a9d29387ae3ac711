/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The rounds in which the daemon polls what the planner asks for, and lets it decide. */
#ifndef GODWIT_NODE_ROUNDS_H
#define GODWIT_NODE_ROUNDS_H

#include <stdint.h>

struct node;

void rounds_plan(struct node *n, uint64_t polling_ns); /* after reports that have taken so much CPU time */
void rounds_schedule(struct node *n); /* after the planner's steps, which may have changed its deadline */

#endif

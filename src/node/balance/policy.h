/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the planner (src/policy): creates it, ticks it, and carries out its actions. */
#ifndef GODWIT_NODE_POLICY_H
#define GODWIT_NODE_POLICY_H

#include <stdint.h>
#include "base/err.h"

struct helper;
struct node;

/* Replaces the planner by a new one, which is told of this node's settings, programs and processes. */
[[nodiscard]] int policy_open(struct node *n, struct err *e);
/* Reports the latest sample and all processes, and lets the planner decide. dt_ns is the time since the last sample. */
void policy_second(struct node *n, uint64_t dt_ns);
/* The agent has sent new figures. Those of a new guest with costly calls reach the planner at once. */
void policy_guest_figures(struct helper *h);
/* Tells the agent how many programs share a processor, which it needs to measure what calls cost. */
void policy_tell_crowding(struct helper *h);

#endif

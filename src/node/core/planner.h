/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The way into the planner (src/policy): every layer reports its events here.
 * Promise: no action is lost. Must not: carry one out, which is the work of balance/policy.c.
 */
#ifndef GODWIT_NODE_PLANNER_H
#define GODWIT_NODE_PLANNER_H

#include "machine.h"
#include "policy/policy.h"
#include "wire/wire.h"
#include "config.h"

struct node;

/* The planner's answer to an event that asks for an admission or a placement. */
struct policy_verdict {
	bool accept;
	unsigned why; /* enum policy_why */
	int64_t value, threshold;
	char to[NODE_NAME_MAX + 1];
	uint32_t offer_milli; /* The offer that follows a placement names this load. */
};

/* Steps the planner, and returns its result or -errno. The verdict goes to ret, which may be nullptr. Gossip is sent at
 * once. All other actions are queued until the present callback of the loop has returned. */
int policy_event(struct node *n, struct policy_event *ev, struct policy_verdict *ret);
/* Reports MOVE_DONE, and then MISFIT or BARRED if the reason of a failure means that. */
void policy_move_done(struct node *n, const struct policy_move *m);
/* Returns true if the reason says that a node's Linux, Godwit or CPUs do not fit. */
bool policy_means_misfit(unsigned reason);
/* Stores up to `max` of the freshest entries in window, as policy_window() does, and returns their number. */
unsigned policy_freshest(struct node *n, const struct policy_node **window, unsigned max);

enum machine_kind policy_kind_of(const struct policy_node *node);
/* The strings in `to` point into `from`. */
void policy_to_wire(const struct policy_node *from, struct wire_node_entry *to);
/* Returns the number in reasons.def for an enum policy_why. */
unsigned policy_reason_number(unsigned why);
/* Returns the enum policy_process_flag for an enum process_treat. */
uint32_t policy_treat_flag(unsigned treat);

#endif

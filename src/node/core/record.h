/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Recordings of the planner's events and actions. */
#ifndef GODWIT_NODE_RECORD_H
#define GODWIT_NODE_RECORD_H

#include <stdint.h>
#include "base/err.h"
#include "policy/policy.h"

struct node;

/* Opens the file of --record, while the daemon is still root. */
[[nodiscard]] int record_open(struct node *n, struct err *e);
void record_close(struct node *n);
void record_start(struct node *n, const struct policy_limits *limits, const struct policy_config *config,
		  uint64_t now_ns);
void record_step(struct node *n, const struct policy_event *ev, int result, const struct policy_actions *act);
void record_window(struct node *n, uint64_t now_ns, const struct policy_node **window, unsigned count, unsigned max);

#endif

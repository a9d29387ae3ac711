/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The node's identity and its list of peers, which survive a restart. */
#ifndef GODWIT_NODE_STATE_H
#define GODWIT_NODE_STATE_H

#include "base/err.h"

struct node;

/* Checks the files as the daemon's user. A file that was restored with another owner would count as missing, and be
 * overwritten. */
[[nodiscard]] int state_check_readable(const struct node *n, struct err *e);
[[nodiscard]] int state_load(struct node *n, struct err *e); /* Loads the keys and node.json. */
[[nodiscard]] int state_save(const struct node *n, struct err *e); /* Writes node.json. */
void state_save_peers(const struct node *n); /* Writes peers.json. A failure is only logged. */
void state_load_peers(struct node *n); /* The planner must exist already. */
void state_find_name(struct node *n); /* Takes the name from the configuration, or else from the machine. */
/* Resets name, address, port and settings to those of a node that was never in a cluster. */
void state_forget(struct node *n);

#endif

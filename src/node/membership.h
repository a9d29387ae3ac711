/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts and stops the parts of the daemon that exist only in a cluster. */
#ifndef GODWIT_NODE_MEMBERSHIP_H
#define GODWIT_NODE_MEMBERSHIP_H

#include "base/err.h"

struct node;

/* Enters the cluster whose keys were just stored. After an error they are gone, and the node is in no cluster. */
[[nodiscard]] int node_enter_new(struct node *n, struct err *e);
/* Closes the port, and forgets the cluster's nodes and all that was under way with them. */
void node_exit(struct node *n);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* NodeSet between daemons: an order of another node, and its answer. */
#ifndef GODWIT_NODE_NODE_SET_H
#define GODWIT_NODE_NODE_SET_H

#include "wire/wire.h"

struct node;
struct request;
struct peer;

void node_set_ordered(struct node *n, struct peer *p, const struct wire_peer_node_set *w);
void node_set_answered(struct node *n, struct peer *p, const struct wire_peer_node_set_result *w);
void method_node_set(struct request *req);

#endif

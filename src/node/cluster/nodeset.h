/* SPDX-License-Identifier: GPL-2.0-or-later */
/* NodeSet between daemons: an order of another node, and its answer. */
#ifndef GODWIT_NODE_NODESET_H
#define GODWIT_NODE_NODESET_H

#include "wire/wire.h"

struct node;
struct peer;

void nodeset_order(struct node *n, struct peer *p, const struct wire_peer_node_set *w);
void nodeset_result(struct node *n, struct peer *p, const struct wire_peer_node_set_result *w);

#endif

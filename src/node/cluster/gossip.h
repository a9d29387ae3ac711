/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Carries the planner's entries about nodes from and to other daemons. */
#ifndef GODWIT_NODE_GOSSIP_H
#define GODWIT_NODE_GOSSIP_H

#include "policy/policy.h"
#include "wire/wire.h"

struct node;
struct peer;

void gossip_to_peer(struct node *n, const struct policy_action *a,
		    const struct policy_actions *all); /* POLICY_DO_GOSSIP */
void gossip_from_peer(struct peer *p, const struct wire_peer_gossip *m);
/* Reports an entry to the planner. `from` names the peer that sent it, or is nullptr. What a node says of itself is
 * believed before what others say of it. */
void policy_entry(struct node *n, const struct wire_node_entry *e, const char *from);

#endif

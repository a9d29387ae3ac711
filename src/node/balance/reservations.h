/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Both ends of PEER_RESERVE, by which a home's planner gets memory and processors for a job on a host. */
#ifndef GODWIT_NODE_RESERVATIONS_H
#define GODWIT_NODE_RESERVATIONS_H

#include "policy/policy.h"
#include "wire/wire.h"

struct node;
struct peer;

void reservations_send(struct node *n, const struct policy_reservation *r); /* POLICY_DO_RESERVE */
void reservations_requested(struct node *n, struct peer *p, const struct wire_peer_reserve *m);
void reservations_answered(struct node *n, const struct peer *p, const struct wire_peer_reserved *m);

#endif

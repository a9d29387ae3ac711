/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A host asks its guest's home to take it away. */
#ifndef GODWIT_NODE_MOVE_REQUESTS_H
#define GODWIT_NODE_MOVE_REQUESTS_H

#include "wire/wire.h"

struct helper;
struct node;
struct peer;

/* The host asks for the guest to be taken to the node `to`. */
void move_request_home(struct node *n, struct helper *agent, const char *to, unsigned reason);
/* The home has got a request. */
void move_request_came(struct node *n, struct peer *p, const struct wire_peer_move_request *m);
/* The host has got the answer. */
void move_request_answered(struct node *n, struct peer *p, const struct wire_peer_move_result *m);
/* The host ends a request without an answer, and tells its planner. */
void move_request_done(struct node *n, struct helper *agent, bool ok, unsigned reason);
void move_requests_peer_lost(struct node *n, const struct peer *p); /* The host fails its requests to that home. */
void move_requests_expire(struct node *n); /* The host calls this once a second. */

#endif

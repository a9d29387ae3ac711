/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A host asks its guest's home to take it away. */
#ifndef GODWIT_NODE_MOVE_REQUESTS_H
#define GODWIT_NODE_MOVE_REQUESTS_H

#include "wire/wire.h"

struct helper;
struct node;
struct peer;

void move_request_home(struct node *n, struct helper *agent, const char *to,
		       unsigned reason); /* host: take it to `to` */
void move_request_came(struct node *n, struct peer *p, const struct wire_peer_move_request *m); /* home */
void move_request_answered(struct node *n, struct peer *p, const struct wire_peer_move_result *m); /* host */
void move_request_done(struct node *n, struct helper *agent, bool ok,
		       unsigned reason); /* host: the policy hears of it */
void move_requests_peer_lost(struct node *n, const struct peer *p); /* host */
void move_requests_expire(struct node *n); /* host: once a second */

#endif

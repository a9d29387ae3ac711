/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Clients of this node that wait for the answer of another daemon. */
#ifndef GODWIT_NODE_PEER_CALLS_H
#define GODWIT_NODE_PEER_CALLS_H

#include <stdint.h>
#include "base/err.h"

struct buf;
struct node;
struct peer;
struct request;

struct peer *peer_calls_peer(struct request *req, const char *name); /* nullptr: no such node; req was answered */
/* Sends the frame (nullptr: -EMSGSIZE); req is answered later by who calls peer_calls_answered() with the same id, or
 * within ns with "PEER late"; late is a constant. */
void peer_calls_send(struct request *req, struct peer *p, const struct buf *frame, uint64_t id, uint64_t ns,
		     const char *late);
struct request *peer_calls_answered(struct node *n, const struct peer *p,
				    uint64_t id); /* nullptr: nobody waits any more */
void peer_calls_peer_lost(struct node *n, const struct peer *p, const struct err *e);
void peer_calls_free(struct node *n);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Joining a cluster. */
#ifndef GODWIT_NODE_JOIN_H
#define GODWIT_NODE_JOIN_H

#include <stdint.h>

struct address_wish;
struct node;
struct request;

/* Starts joining; req is answered. name "" and port 0: as configured; without a wish the address is the one by which
 * the cluster is reached. */
void join_start(struct node *n, struct request *req, const char *token, const char *name,
		const struct address_wish *wish, uint16_t port);
void join_free(struct node *n);

#endif

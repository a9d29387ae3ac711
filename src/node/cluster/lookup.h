/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Names that lead to addresses. One that a person has typed as a node's address, and one that is to be connected to.
 * And where a node is by its name, when it is no longer where it was: a router may have given it another address while
 * nobody could hear of it. That is only a hint: who answers there must show the node's certificate.
 * Promise: the loop never waits for a name server.
 */
#ifndef GODWIT_NODE_LOOKUP_H
#define GODWIT_NODE_LOOKUP_H

#include <stdint.h>
#include "address.h"

struct lookup;
struct node;
struct request;
struct addrinfo;

/* Calls again(req) when the name is found, with req->found; answers req itself when it leads nowhere. */
void lookup_for(struct request *req, const char *name, void (*again)(struct request *req));
const struct addrinfo *lookup_found(const struct request *req); /* nullptr: nothing was asked for */
void lookup_done(struct request *req); /* forgets it; before req is answered */

/* Calls done() from the loop, once: with a socket as of sock_start_tcp(), or with -errno and e. nullptr: no memory. */
struct lookup *lookup_connect(struct node *n, const char *name, uint16_t port,
			      void (*done)(void *arg, int fd, const struct err *e), void *arg);
void lookup_cancel(struct lookup *l); /* before that; nullptr is legal */

/* One node at a time is looked for. */
bool lookup_start(struct node *n, const char *name); /* false: another one is under way, or no memory */
/* True once for each that has ended: with the name, and the address or "". */
bool lookup_ended(struct node *n, char name[ADDRESS_MAX], char address[ADDRESS_MAX]);
void lookup_free(struct node *n);

#endif

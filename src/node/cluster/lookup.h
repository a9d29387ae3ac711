/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Resolves names: an address that a person has typed, one that is to be connected to, and the name of a node that is no
 * longer at its address, since a router may have given it another. That last result is only a hint: the machine that
 * answers there must show the node's certificate.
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

/* Calls again(req) with req->found when the name is resolved. Refuses req if the name has no address. */
void lookup_for(struct request *req, const char *name, void (*again)(struct request *req));
const struct addrinfo *lookup_found(const struct request *req); /* Returns nullptr if no name was resolved. */
void lookup_done(struct request *req); /* Frees the result, before req is answered. */

/* Calls done() once from the loop, with a socket as from sock_start_tcp(), or with -errno and e. Returns nullptr if
 * memory is short. */
struct lookup *lookup_connect(struct node *n, const char *name, uint16_t port,
			      void (*done)(void *arg, int fd, const struct err *e), void *arg);
void lookup_cancel(struct lookup *l); /* Cancels a lookup before its callback. Accepts nullptr. */

/* Only one node's name is resolved at a time. */
bool lookup_start(struct node *n, const char *name); /* Returns false if that is under way, or memory is short. */
/* Returns true once for each lookup that has ended, with the name, and the address or "". */
bool lookup_ended(struct node *n, char name[ADDRESS_MAX], char address[ADDRESS_MAX]);
void lookup_free(struct node *n);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The address at which other nodes reach this one: which it is, and whether it still is.
 * Promise: a loopback address is taken only when there is no other, or when it was asked for; nothing is sent.
 * Must not: keep anything; the node's state does (cluster/state.c).
 */
#ifndef GODWIT_NODE_ADDRESS_H
#define GODWIT_NODE_ADDRESS_H

#include <stddef.h>
#include <jansson.h>
#include <sys/socket.h>
#include "base/err.h"

#define ADDRESS_MAX 65 /* bytes with the NUL, as on the wire */

struct node;

struct addrinfo;

enum address_kind { /* the nearest first */
		    ADDRESS_OWN, /* this machine has it */
		    ADDRESS_NEIGHBOUR, /* it lies in one of this machine's networks, but is not this machine's */
		    ADDRESS_FAR, /* of neither; a router may pass connections on */
		    ADDRESS_NAME, /* not numeric */
};

enum address_kind address_kind(const char *address);
bool address_is_name(const char *address); /* not numeric */
bool address_is_loopback(const char *address);
/* The numeric text of an IPv4 or IPv6 address; an IPv4 address in IPv6 form becomes IPv4. -EAFNOSUPPORT: none of both,
 * or one that holds for a single cable only (fe80::). */
[[nodiscard]] int address_text(const struct sockaddr_storage *sa, char ret[ADDRESS_MAX]);
[[nodiscard]] int address_bound(int fd, char ret[ADDRESS_MAX]); /* this end of a connected socket; -errno */
/* The same, but of several addresses by which the other end is reached one that lasts. */
[[nodiscard]] int address_towards(int fd, char ret[ADDRESS_MAX]);

/* One that others could reach; "127.0.0.1" when there is none. */
void address_find(char ret[ADDRESS_MAX]);

struct address_wish {
	char given[ADDRESS_MAX]; /* "": none */
	bool far; /* not one of this machine's */
	char note[300]; /* a sentence about what may not work; "": nothing to say */
};

/* Reads what a person typed: a name, an IPv4 address, or an IPv6 address with or without brackets. -EINVAL with e: no
 * other node could reach this one there. found: what the name ret->given leads to; without it, a name gives -EAGAIN. */
[[nodiscard]] int address_read(const char *typed, const struct addrinfo *found, struct address_wish *ret,
			       struct err *e);

/* The address that the configuration says; nullptr: none. */
const char *address_configured(const struct node *n);
/* What the administrator should know of the address that the node has now: an array of sentences. */
json_t *address_warnings(const struct node *n, const struct address_wish *w);
void address_choose(struct node *n); /* sets n->address by the configuration, by what was given, else finds one */
void address_take(struct node *n, const struct address_wish *w); /* the same after noting what is given now */
/* Each second: when the machine speaks to others from another address, that is taken and everybody is told. */
void address_second(struct node *n);
/* The node has that one from now on, or with an empty wish the one that is found; everybody is told. */
[[nodiscard]] int address_change(struct node *n, const struct address_wish *w, struct err *e);

#endif

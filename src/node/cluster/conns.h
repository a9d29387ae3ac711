/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A TCP connection on the cluster's port: what conns.c, peers.c and join.c share.
 * Must not: be included by other parts of the daemon, which know peers only.
 */
#ifndef GODWIT_NODE_CONNS_H
#define GODWIT_NODE_CONNS_H

#include "node/core/node.h"
#include "peers.h"

enum conn_state {
	CONN_NAME, /* a name server is asked where to connect to */
	CONN_DIAL, /* TCP is being connected by us */
	CONN_PREAMBLE, /* came in; sixteen bytes are awaited */
	CONN_TLS, /* handshake */
	CONN_HELLO, /* the other's first message is awaited */
	CONN_OPEN,
	CONN_REFUSED, /* the other one was told so, and closes it */
};

#define CONN_HANDSHAKE_NS (3 * NSEC_PER_SEC) /* then either end closes a connection that is not in order */
#define CONN_REMOVED "removed" /* in PEER_HELLO instead of the cluster's fingerprint */
#define CONN_UNVOUCHED "unvouched" /* likewise: the list of members decides, and lacks the key */

struct join;
struct lookup;
struct submission;

struct conn {
	struct conn *next;
	struct node *node;
	struct peer *peer; /* nullptr: not known yet, or a joining node's */
	struct join *join; /* of a connection of kind J, else nullptr */
	struct submission *submission; /* of a connection of kind C, else nullptr */
	struct request *met; /* who wants to know whom we meet there; else nullptr */
	struct lookup *lookup; /* in CONN_NAME */
	struct loop_watch *watch, *deadline;
	struct link *link; /* nullptr before TLS */
	int fd; /* -1 in CONN_NAME, and once it is the link's */
	enum conn_state state;
	uint8_t kind;
	uint64_t id;
	uint8_t preamble[WIRE_PREAMBLE_SIZE];
	size_t n_preamble;
	bool came; /* the other end has opened it */
	uint8_t from[16]; /* then: its address, of IPv6 the network */
};

struct conn *conn_new(struct node *n, int fd, enum conn_state state,
		      uint32_t events); /* takes fd; nullptr: no memory */
/* Begins to connect to an address or a name, and waits for nothing. nullptr: e says why. */
struct conn *conn_dial(struct node *n, const char *address, uint16_t port, struct err *e);
[[nodiscard]] int conn_replace_socket(struct conn *c, int fd, struct err *e); /* before TLS; takes fd */
void conn_free(struct conn *c);
void conn_fail(struct conn *c, const struct err *e); /* ends it and reports why */
[[nodiscard]] int conn_prolong(struct conn *c, uint64_t ns, struct err *e); /* it ends so long from now */
/* Connects to a member at that address, whichever it is; req is answered. */
void conn_meet(struct node *n, struct request *req, const char *address, uint16_t port);
void conn_has_met(struct conn *c, const struct err *e); /* tells who waits for it; e: nullptr when it is c->peer */
[[nodiscard]] int conn_flush(struct conn *c, struct err *e);
bool conn_alive(const struct node *n, const struct conn *c);
[[nodiscard]] int conn_begin_client(struct conn *c, uint8_t kind, uint64_t id, struct err *e);
/* Sentences; they return e->code. */
int conn_other_version(const struct node *n, const char *name, unsigned theirs, struct err *e);
int conn_other_key(const char *name, struct err *e);

/* peers.c */
/* Notes why a peer cannot be used, and tells everyone who waited for it. */
void peer_failed(struct peer *p, enum peer_trouble trouble, const struct err *e);
/* A message of a peer, or its greeting, which makes the connection one of a peer. */
[[nodiscard]] int peers_frame(struct conn *c, const struct wire_header *h, const uint8_t *body, struct err *e);

/* join.c; steps of a connection of kind J */
[[nodiscard]] int join_accept(struct conn *c, struct err *e); /* member: the preamble has come */
[[nodiscard]] int join_begin(struct conn *c, struct err *e); /* joiner: the preamble was sent */
[[nodiscard]] int join_greet(struct conn *c, struct err *e); /* the handshake is done */
[[nodiscard]] int join_frame(struct conn *c, const struct wire_header *h, const uint8_t *body, struct err *e);
void join_conn_failed(struct conn *c, const struct err *e);
void join_conn_freed(struct conn *c); /* with the daemon, or the port */

/* clients.c; steps of a connection of kind C */
[[nodiscard]] int client_accept(struct conn *c, struct err *e); /* the preamble has come */
[[nodiscard]] int client_frame(struct conn *c, const struct wire_header *h, const uint8_t *body, struct err *e);
void client_conn_freed(struct conn *c);

#endif

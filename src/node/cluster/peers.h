/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The daemons of other nodes. */
#ifndef GODWIT_NODE_PEERS_H
#define GODWIT_NODE_PEERS_H

#include <stdint.h>
#include "base/buf.h"
#include "base/err.h"
#include "policy/policy.h"
#include "wire/wire.h"
#include "node/core/config.h"
#include "reach.h"

struct buf;
struct conn;
struct node;

enum peer_trouble { PEER_FINE, PEER_UNREACHABLE, PEER_VERSION, PEER_KEY, PEER_TROUBLE__MAX };

struct doctor_offer { /* report/doctor.c has asked the peer for this dry run. */
	uint64_t sent_ns;
	uint64_t mig; /* 0: no answer is awaited */
	char misfit[ERR_TEXT_MAX]; /* The peer has this against this node's CPU. */
};

struct peer {
	struct peer *next;
	struct node *node;
	char name[NODE_NAME_MAX + 1], address[NODE_NAME_MAX + 1];
	uint16_t port;
	struct conn *out, *in; /* nullptr: none; `out` is the one that we opened */
	enum peer_trouble trouble;
	char sentence[ERR_TEXT_MAX];
	int error; /* -errno of that */
	unsigned failures;
	uint64_t not_before_ns; /* no attempt before */
	uint64_t heard_ns; /* last message */
	uint64_t turned_away_ns; /* when it last answered that our key does not count */
	uint64_t moved_ns; /* when it got another address */
	uint64_t ping_ns, pong_ns; /* last of each, CLOCK_MONOTONIC */
	uint64_t ping_id;
	uint64_t rtt_ns; /* of the last ping, 0: none yet */
	int64_t skew_ns; /* its CLOCK_REALTIME less ours */
	char version[POLICY_VERSION_MAX + 1];
	struct buf waiting; /* frames for the connection that is being opened */
	bool left; /* it said goodbye */
	uint64_t members_hash; /* of its list, as it has told it last */
	struct reach reach;
	struct doctor_offer offer;
};

[[nodiscard]] int peers_listen(struct node *n, struct err *e);
void peers_close(struct node *n);
void peers_step(struct node *n); /* once a second: pings, dead connections, forgotten nodes */
void peers_new_address(struct node *n); /* connections from the old one are closed and made anew */
struct peer *peer_find(const struct node *n, const char *name);
struct peer *peer_get(struct node *n, const char *name, const char *address, uint16_t port); /* nullptr: no memory */
/* Sends one frame (nullptr: -EMSGSIZE) now, or as soon as a connection is there. A connection that fails takes its
 * messages with it and is reported, later and from the loop, to the hook peer_lost. -errno with e when it is hopeless
 * at once. */
[[nodiscard]] int peer_send(struct peer *p, const struct buf *frame, struct err *e);
bool peer_connected(const struct peer *p);
uint64_t peer_trip_ns(const struct peer *p); /* the network's shortest round trip lately; 0: not known */
void peer_ping(struct peer *p); /* connects if need be, whatever the backoff says */
const char *peer_trouble_word(enum peer_trouble t);
void peer_has_left(struct peer *p); /* by its own word, or by the list of members */
void peer_drop(struct peer *p); /* forgets it and closes its connections */
void peer_pinged(struct peer *p, const struct wire_peer_ping *m);
void peer_ponged(struct peer *p, const struct wire_peer_pong *m);

#endif

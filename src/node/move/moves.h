/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A move, seen from home. */
#ifndef GODWIT_NODE_MOVES_H
#define GODWIT_NODE_MOVES_H

#include <jansson.h>
#include <stdint.h>
#include "base/err.h"
#include "wire/wire.h"
#include "node/core/config.h"

#define MOVE_LEAST_BYTES_PER_MS 10000 /* of a slow line */
/* A host refuses a user with these words. The reason is that of a blocked node, which scripts rely on. */
#define BARS_USER " takes no guests of user "

struct helper;
struct move;
struct node;
struct peer;
struct tracked;

struct move_result {
	struct err err; /* code 0: done */
	bool target_fault;
	char where[NODE_NAME_MAX + 1]; /* node's name */
	uint64_t freeze_us, total_us, bytes;
	json_t *refusals; /* dry run: an array as json_refusal() makes them, else nullptr; borrowed */
};

enum move_cause {
	MOVE_BY_HAND,
	MOVE_WISHED, /* the first move of a new family, to the node that its user has named */
	MOVE_PLACED, /* the same, to the node that the policy has found; refused where others have come meanwhile */
	MOVE_TO_ROOM, /* the same, to the node that has the memory which home lacks */
	MOVE_BALANCE, /* by the policy, for the sake of speed: refused where it would not pay */
	MOVE_MUST, /* by the policy, for want of memory or because a node is to be emptied */
	MOVE_DATA, /* to the node whose files it reads */
	MOVE_STAND_IN, /* to the host of a process that streams, which then comes home */
	MOVE_STREAMS, /* home, after its stand-in has left */
	MOVE_LET_GO, /* home, as `godwit auto` is off, or it has stopped computing */
	MOVE_GREW, /* home, as its job may have no more memory */
	MOVE_FREEZE, /* to disk, as no node has room */
	MOVE_KEEPER, /* of spilled pages, to a node with room */
	MOVE_THAW, /* from there, as one has */
};

typedef void (*move_fn)(struct node *n, void *arg, const struct move_result *r);

/*
 * Moves the process to the node `to` ("" or this node's name: home; or HOST_DISK). fn is called exactly once, perhaps
 * before this returns, perhaps never for a node that is freed. nullptr with e when it is refused at once; fn is then
 * not called.
 */
struct move *move_start(struct node *n, struct tracked *t, const char *to, bool dry_run, enum move_cause cause,
			move_fn fn, void *arg, struct err *e);
void move_forget(struct move *m); /* fn will not be called; the move itself goes on */
void moves_free(struct node *n);
/* What others hear of. */
unsigned moves_leaving(const struct node *n); /* moves under way from home to a host */
/* host: "" or this node: home. reason: why it is there now, without an order. */
void moves_place(struct tracked *t, struct wire_bytes host, unsigned reason);
void moves_helper_hello(struct helper *h);
void moves_helper_moved(struct helper *h, const struct wire_helper_moved *m);
void moves_helper_measured(struct helper *h, const struct wire_helper_measured *m);
void moves_helper_went_back(struct helper *h, const struct wire_helper_went_back *m);
void moves_helper_lost(struct helper *h);
void moves_accept(struct node *n, struct peer *p, const struct wire_peer_accept *m);
void moves_refuse(struct node *n, struct peer *p, const struct wire_peer_refuse *m);
void moves_peer_lost(struct node *n, struct peer *p, const struct err *e);
void moves_process_gone(struct tracked *t);
const char *move_state_name(unsigned state);
bool move_is_to_disk(const struct tracked *t); /* one is under way */
bool move_is_dry_run(const struct tracked *t); /* one is under way, as for godwit why */

#endif

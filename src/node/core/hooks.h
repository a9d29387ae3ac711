/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The notifications by which a layer of the daemon reaches the layers above it. The only table is in ../hooks.c.
 * Promise: every member is set, and is called synchronously. Must not: stand in for a plain call to a lower layer.
 */
#ifndef GODWIT_NODE_HOOKS_H
#define GODWIT_NODE_HOOKS_H

#include <stdint.h>
#include <sys/types.h>
#include "base/err.h"
#include "wire/wire.h"

struct move_result;
struct node;
struct peer;
struct policy_action;
struct policy_actions;
struct tracked;

/* The members are ordered by the layer that calls them, lowest first. */
struct node_hooks {
	/* ---- core ---- */
	/* The planner wants to gossip. The entries in `all` are valid only until its next step. */
	void (*gossip_due)(struct node *n, const struct policy_action *a, const struct policy_actions *all);
	/* The launcher has read how many calls these processes have made. */
	void (*call_counts_read)(struct node *n, struct wire_list processes);

	/* ---- process ---- */
	/* The record is new, and tracked_find() does not return it yet. */
	void (*process_added)(struct tracked *t);
	/* The record is about to be freed, and tracked_find() no longer returns it. */
	void (*process_removed)(struct tracked *t);

	/* ---- cluster ---- */
	/* A peer that has greeted with this public key has sent a message. An error closes its connection. */
	int (*peer_message)(struct peer *p, const uint8_t *key, const struct wire_header *h, const uint8_t *body,
			    struct err *e);
	/* The connection to the peer has failed, so no answer will come. */
	void (*peer_lost)(struct peer *p, const struct err *why);
	/* A peer has left the cluster. */
	void (*peer_left)(struct node *n);
	/* An administrator has removed the named node from the cluster. */
	void (*member_removed)(struct node *n, const char *name);
	/* This node or a peer has a new address. */
	void (*address_changed)(const struct node *n);
	/* A connection for a helper's or an executor's link has come in. The hook takes over fd. */
	void (*link_connected)(struct node *n, int fd, uint64_t link_id);
	/* A client outside the cluster has authenticated, and wants an executor. client_ready() answers with `id`. */
	void (*client_accepted)(struct node *n, uint64_t client, const char *user, uid_t uid, uint64_t id);
	/* The key of a client outside the cluster has been revoked. */
	void (*client_removed)(struct node *n, uint64_t client);
	/* The keys of a cluster have just been stored. After an error they are gone, and the node is in no cluster. */
	int (*cluster_joined)(struct node *n, struct err *e);

	/* ---- move ---- */
	/* The process is about to be noted at another place. */
	void (*process_relocating)(struct tracked *t);
	/* The process is at its new place. `why` may be nullptr, and freeze_us is 0 if it is not known. */
	void (*process_placed)(struct tracked *t, unsigned reason, const char *why, uint64_t freeze_us);
	/* A move that was no dry run has succeeded. */
	void (*move_succeeded)(struct node *n, const struct move_result *r);
	/* The process could not move to the named node. The planner's orders report this, too. */
	void (*move_refused)(struct tracked *t, const char *to, const struct err *why);

	/* ---- balance ---- */
	/* The field t->is_paused has changed. */
	void (*pause_changed)(struct tracked *t);
	/* The last guest that the planner had to expel has gone. */
	void (*guests_expelled)(struct node *n);

	/* ---- api ---- */
	/* The node has said farewell to its cluster, and must drop all state about it. */
	void (*cluster_left)(struct node *n);
};

#endif

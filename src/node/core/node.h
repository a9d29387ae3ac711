/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon's state. Each part has a header of its own, and keeps its private state behind a pointer.
 * Promise: everything runs in one thread, in the callbacks of one loop, and only key_monitor.c blocks. Must not: be
 * included by anything outside src/node.
 */
#ifndef GODWIT_NODE_NODE_H
#define GODWIT_NODE_NODE_H

#include <stdint.h>
#include <sys/types.h>
#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/loop.h"
#include "link/keys.h"
#include "link/link.h"
#include "policy/policy.h"
#include "wire/reasons.h"
#include "wire/wire.h"
#include "config.h"
#include "control.h"
#include "hooks.h"
#include "settings.h"

struct node {
	struct loop *loop;
	const struct node_hooks *hooks;
	struct node_config cfg;
	struct settings settings; /* These come from the configuration file. */
	uid_t uid; /* The daemon runs as this user. */
	uint64_t started_ns; /* CLOCK_MONOTONIC */

	/* The following fields say who this node is. cluster/state.c stores them. */
	struct keys *keys; /* These are the public keys only; nullptr: the node is in no cluster. */
	int keys_fd; /* key_monitor.c */
	struct loop_watch *keys_watch;
	char name[NODE_NAME_MAX + 1], address[NODE_NAME_MAX + 1];
	char old_address[NODE_NAME_MAX + 1]; /* The node had this address before the last change, or "". */
	/* The administrator has chosen this address; "": cluster/address.c finds one. */
	char given[NODE_NAME_MAX + 1];
	bool given_far; /* The given address is not this machine's, but leads here. */
	bool given_unknown; /* The address is from version 0.1.0, which did not store who chose it. */
	uint16_t port;
	uint64_t incarnation;
	bool stay, blocked, expelling, leaving;
	bool expelled; /* `godwit node expel` has blocked the node, so the next daemon goes on expelling. */
	unsigned drained; /* These are bits of enum drain_cause; 0: the node is in service. */
	/* The planner was told that the node takes no guests, and that it sends no processes: see host/admission.c. */
	bool closed, kept;

	struct sampler *sampler;
	struct policy *policy; /* The planner always exists. In no cluster, it knows this node only. */
	struct buf actions; /* These struct policy_action are still to be carried out. */
	struct recorder *recorder; /* nullptr: nothing is recorded */
	struct control *control;
	struct loop_watch *second; /* This timer takes the next sample. */
	struct loop_watch *tick; /* This timer lets the planner gossip between two samples. */

	struct account *accounts; /* report/accounts.c */
	struct lives *lives; /* report/lifecycle.c; nullptr: no history is kept */
	struct day *day; /* api/methods_day.c; nullptr: out of memory */
	bool families_dirty;
	struct helper *helpers;
	struct loop_watch *helper_watch;
	int helper_fd;
	int compress_fd; /* compress.c */
	int removed_fd; /* host/exec.c */
	struct peer *peers;
	unsigned n_peers;
	struct absent *absent;
	struct lookup *lookup; /* cluster/lookup.c; nullptr: no peer's name is being resolved */
	struct conn *conns; /* cluster/conns.c: connections that are open or being opened */
	struct loop_watch *listen_watch;
	int listen_fd;
	struct members *members; /* cluster/members.c; nullptr: in no cluster */
	struct renewal *renewal; /* cluster/renewal.c; nullptr: none is under way */
	struct join *joining; /* cluster/join.c; nullptr: this node is not joining */
	struct move *moves;
	struct offer *offers;
	struct peer_ask *asks; /* cluster/peer_calls.c */
	struct question *questions; /* cluster/questions.c */
	struct view *views; /* report/overview.c */
	struct client_key *clients; /* cluster/clients.c */
	uint32_t speed; /* speed.c has measured this; POLICY_SPEED_STANDARD is the standard machine. */

	struct turn *turns; /* balance/start_queue.c */
	struct loop_watch *round; /* balance/rounds.c */
	struct choices *choices; /* process/automatic.c */
	struct departure *departure; /* api/methods_cluster.c */
	struct evictions *evictions;
	struct exec_state *exec;
	struct launcher *launcher;
	struct metrics *metrics;
	struct roster *roster; /* move/roster.c */
	struct owner *owner; /* host/admission.c */
	struct processes *processes;
	struct relink *relink;
	struct guest_memory *room; /* host/guest_memory.c */
	struct suspend *suspend; /* host/drain.c */
	struct trial *trial; /* report/trial.h */

	uint64_t n_moves, n_failed_moves;
	struct buf frame; /* This holds the message that is being sent: see NODE_FRAME(). */
};

/* Encodes struct wire_<name> *m into the node's scratch buffer. Gives that buffer, or nullptr if m exceeds its
 * bounds. */
#define NODE_FRAME(n, name, m) \
	(buf_clear(&(n)->frame), wire_##name##_encode(m, &(n)->frame) < 0 ? nullptr : &(n)->frame)

#endif

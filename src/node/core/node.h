/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon's state. Each part has a header of its own; what only one of them needs is behind a pointer.
 * Promise: everything runs in one thread, in the callbacks of one loop; no function of a part blocks, except
 * key_monitor.c. Must not: be included by anything outside src/node.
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
	struct settings settings; /* of the configuration file */
	uid_t uid; /* as whom the daemon runs */
	uint64_t started_ns; /* CLOCK_MONOTONIC */

	/* who we are; state.c */
	struct keys *keys; /* nullptr: in no cluster; the private ones are not here */
	int keys_fd; /* key_monitor.c */
	struct loop_watch *keys_watch;
	char name[NODE_NAME_MAX + 1], address[NODE_NAME_MAX + 1];
	char old_address[NODE_NAME_MAX + 1]; /* before its last change; "": there was none */
	char given[NODE_NAME_MAX +
		   1]; /* address that its administrator wants it to have; "": what cluster/address.c finds */
	bool given_far; /* it is not this machine's, but others get here by it */
	bool given_unknown; /* the address is from version 0.1.0, which did not store that */
	uint16_t port;
	uint64_t incarnation;
	bool stay, blocked, expelling, leaving;
	bool expelled; /* it is blocked by `godwit node expel`, so the next daemon goes on with that */
	unsigned drained; /* bits of enum drain_cause; 0: in service */
	bool closed,
	    kept; /* the policy was told that no guests are taken, and none of its own sent; see host/admission.c */

	struct sampler *sampler;
	struct policy *policy; /* always there; in no cluster it knows this node only */
	struct buf actions; /* of the policy, that are to be carried out: one struct policy_action after the other */
	struct recorder *recorder; /* nullptr: nothing is recorded */
	struct control *control;
	struct loop_watch *second; /* timer of the next sample */
	struct loop_watch *tick; /* of gossip between two samples */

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
	struct lookup *lookup; /* lookup.c: a name that is asked for; nullptr: none */
	struct conn *conns; /* cluster/conns.c: connections that are open or being opened */
	struct loop_watch *listen_watch;
	int listen_fd;
	struct members *members; /* cluster/members.c; nullptr: in no cluster */
	struct renewal *renewal; /* cluster/renewal.c; nullptr: none is under way */
	struct join *joining; /* our own attempt, nullptr: none */
	struct move *moves;
	struct offer *offers;
	struct peer_ask *asks; /* clients that wait for what another node says; cluster/peer_calls.c */
	struct question *questions; /* to other nodes; cluster/questions.c */
	struct view *views; /* of the cluster, by user; report/overview.c */
	struct client_key *clients; /* cluster/clients.c */
	uint32_t speed; /* POLICY_SPEED_STANDARD: the standard machine; as measured, see core/speed.c */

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
	struct guest_memory *room; /* of guests */
	struct suspend *suspend; /* host/drain.c */
	struct trial *trial; /* report/trial.h */

	uint64_t n_moves, n_failed_moves;
	struct buf frame; /* the message that is just being sent; see NODE_FRAME */
};

/* Encodes struct wire_<name> *m into the node's scratch buffer; gives that, or nullptr when m does not fit its bounds.
 */
#define NODE_FRAME(n, name, m) \
	(buf_clear(&(n)->frame), wire_##name##_encode(m, &(n)->frame) < 0 ? nullptr : &(n)->frame)

#endif

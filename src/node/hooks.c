/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Connects each notification to the parts that need it, in the order in which they hear of it. Must not: decide. */
#include "hooks.h"

#include "membership.h"
#include "peer_messages.h"
#include "node/api/methods.h"
#include "node/balance/start_queue.h"
#include "node/cluster/gossip.h"
#include "node/cluster/peer_calls.h"
#include "node/cluster/peers.h"
#include "node/host/exec.h"
#include "node/host/move_requests.h"
#include "node/host/offers.h"
#include "node/move/moves.h"
#include "node/process/measure.h"
#include "node/process/processes.h"
#include "node/report/lifecycle.h"
#include "node/report/metrics.h"

static void on_process_added(struct tracked *t)
{
	t->away_cpu_us = lifecycle_away_us(t->node, t->pid, t->start_time);
}

static void on_process_removed(struct tracked *t)
{
	moves_process_gone(t);
	start_queue_forget(t);
}

static void on_peer_lost(struct peer *p, const struct err *why)
{
	moves_peer_lost(p->node, p, why);
	move_requests_peer_lost(p->node, p);
	offers_peer_lost(p->node, p);
	peer_calls_peer_lost(p->node, p, why);
}

static void on_link_connected(struct node *n, int fd, uint64_t link_id)
{
	if (!exec_link(n, fd, link_id))
		offers_link(n, fd, link_id);
}

const struct node_hooks daemon_hooks = {
    .gossip_due = gossip_to_peer,
    .call_counts_read = measure_counts_came,

    .process_added = on_process_added,
    .process_removed = on_process_removed,

    .peer_message = peer_message,
    .peer_lost = on_peer_lost,
    .peer_left = exec_close,
    .member_removed = exec_end_node,
    .address_changed = exec_note_address,
    .link_connected = on_link_connected,
    .client_accepted = exec_open_client,
    .client_removed = exec_end_client,
    .cluster_joined = node_enter_new,

    .process_relocating = lifecycle_known,
    .process_placed = lifecycle_placed,
    .move_succeeded = metrics_moved,
    .move_refused = lifecycle_refused,

    .pause_changed = lifecycle_paused,
    .guests_expelled = leave_check,

    .cluster_left = node_exit,
};

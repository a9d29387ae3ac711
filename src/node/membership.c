/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See membership.h. */
#include "membership.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>
#include "base/fault.h"
#include "node/balance/policy.h"
#include "node/balance/start_queue.h"
#include "node/cluster/clients.h"
#include "node/cluster/members.h"
#include "node/cluster/peer_calls.h"
#include "node/cluster/peers.h"
#include "node/cluster/questions.h"
#include "node/cluster/renewal.h"
#include "node/cluster/state.h"
#include "node/core/key_monitor.h"
#include "node/core/node.h"
#include "node/host/exec.h"
#include "node/host/offers.h"
#include "node/move/moves.h"
#include "node/report/overview.h"

/* Makes the node a member: loads the list of members, makes the planner anew, and opens the port. */
static int node_enter(struct node *n, struct err *e)
{
	int r = 0;

	if (!n->keys)
		r = key_monitor_load(n, e);
	if (r == 0)
		r = members_load(n, e);
	if (r < 0)
		return r;
	n->incarnation = clock_real_ns();
	r = policy_open(n, e);
	if (r == 0)
		r = peers_listen(n, e);
	if (r == 0)
		r = state_save(n, e);
	return r;
}

void node_exit(struct node *n)
{
	char path[300];

	moves_free(n);
	offers_free(n);
	overview_free(n);
	questions_free(n);
	peer_calls_free(n);
	start_queue_free(n);
	exec_free(n);
	clients_forget(n);
	renewal_free(n);
	peers_close(n);
	members_forget(n);
	keys_free(take_ptr(n->keys));
	n->leaving = n->expelling = false;
	(void)!policy_open(n, nullptr);
	(void)snprintf(path, sizeof(path), "%s/peers.json", n->cfg.state_dir);
	(void)unlink(path);
}

int node_enter_new(struct node *n, struct err *e)
{
	bool stay = n->stay, blocked = n->blocked;
	int r = fault_point(FAULT_KEYS_STORED) < 0 ? err_reason(e, REASON_FAULT, -EIO, "fault point keys-stored")
						   : node_enter(n, e);

	if (r == 0)
		return 0;
	node_exit(n);
	(void)!key_monitor_forget(n, nullptr);
	state_forget(n);
	n->stay = stay;
	n->blocked = blocked;
	(void)!policy_open(n, nullptr);
	return r;
}

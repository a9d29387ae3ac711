/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Methods about the cluster and this node: Leave, Nodes, Status.
 * Promise: what changes the keys or settings is on disk before it is answered. Must not: hand out a key.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "base/log.h"
#include "node/host/drain.h"
#include "node/host/exec.h"
#include "node/process/helpers.h"
#include "node/core/launcher.h"
#include "methods.h"
#include "node/core/key_monitor.h"
#include "node/core/node.h"
#include "node/cluster/peers.h"
#include "node/balance/policy.h"
#include "node/process/processes.h"
#include "node/move/roster.h"
#include "node/cluster/state.h"
#include "node/core/planner.h"
#include "node/process/sample.h"
#include "node/report/rows.h"

#define LEAVE_NS (60 * NSEC_PER_SEC)
#define NO_PLACE_NS (8 * NSEC_PER_SEC) /* a host asks the homes of its guests again in that time */
#define FAREWELL_NS (3 * NSEC_PER_SEC) /* for connections to those with whom there was none */

struct departure {
	struct request *leaver; /* waits for Leave */
	uint64_t until_ns, farewell_until_ns; /* farewell: 0 until the others have been told */
	uint64_t no_place_ns; /* since when only memory is lacking; 0: that was not seen */
};

struct departure *departure_new(void)
{
	return calloc(1, sizeof(struct departure));
}

/* ---- Leave ---------------------------------------------------------------------------------------------------- */

static void count_away(struct node *n, struct tracked *t, void *arg)
{
	*(unsigned *)arg += t->host[0] != '\0' || t->move;
}

/* The time is over: everything is as before, but that guests that have gone stay away. */
static void leave_fail(struct node *n, unsigned away)
{
	struct request *req = take_ptr(n->departure->leaver);
	struct drain_left left;

	drain_look(n, &left);
	n->leaving = n->expelling = false;
	(void)!policy_open(n, nullptr);
	log_warn("cannot leave the cluster: %u processes are still away, %u guests still here: %s", away,
		 helpers_guests(n), left.text);
	if (req) {
		req->gone = nullptr;
		if (drain_lacks_memory(&left))
			req_refuse(req, REASON_NODE_FULL, "%s. Free memory there or end what is left, and try again",
				   left.text);
		else
			req_refuse(req, REASON_BUSY,
				   "%u processes of this node are still away and %u guests are still here: %s", away,
				   helpers_guests(n), left.text);
	}
}

/* Tells every node, so that it does not look dead to any. True when all that can be reached have been told. */
static bool said_farewell(struct node *n)
{
	struct wire_peer_leave m = {.name = wire_str(n->name)};
	struct policy_node_view v;
	unsigned cursor = 0;
	struct peer *p;

	if (!n->departure->farewell_until_ns) {
		n->departure->farewell_until_ns = clock_mono_ns() + FAREWELL_NS;
		while (policy_node_next(n->policy, &cursor, &v))
			if (v.health != POLICY_SELF && !v.left)
				(void)peer_get(n, v.node->name, v.node->address, v.node->port);
		for (p = n->peers; p; p = p->next)
			if (!p->left)
				(void)!peer_send(p, NODE_FRAME(n, peer_leave, &m), nullptr);
	}
	for (p = n->peers; p && !p->waiting.len; p = p->next)
		;
	return !p || clock_mono_ns() > n->departure->farewell_until_ns;
}

static void leave_end(struct node *n)
{
	struct request *req = take_ptr(n->departure->leaver);
	struct err e = {0};

	exec_end_client(n, 0); /* nobody could revoke their keys any more */
	drain_set(n, DRAIN_ORDERED, false);
	n->hooks->cluster_left(n);
	if (key_monitor_forget(n, &e) < 0)
		log_error("%s", e.text);
	state_forget(n);
	if (policy_open(n, &e) < 0 || state_save(n, &e) < 0)
		log_error("%s", e.text);
	log_info("left the cluster");
	if (req) {
		req->gone = nullptr;
		req_reply(req, nullptr);
	}
}

static bool has_no_place(struct node *n)
{
	struct departure *d = n->departure;
	struct drain_left left;

	drain_look(n, &left);
	if (!drain_lacks_memory(&left))
		return false;
	d->no_place_ns = d->no_place_ns ? d->no_place_ns : clock_mono_ns();
	return clock_mono_ns() > d->no_place_ns + NO_PLACE_NS;
}

void leave_check(struct node *n)
{
	unsigned away = 0;

	if (!n->leaving)
		return;
	if (!drain_reported(n))
		return;
	tracked_each(n, count_away, &away);
	if (!away && !helpers_guests(n) && !n->offers && !roster_misses_any(n)) {
		if (said_farewell(n))
			leave_end(n);
	} else if (clock_mono_ns() > n->departure->until_ns || has_no_place(n)) {
		leave_fail(n, away);
	} else {
		drain_bring_home(n);
	}
}

static void leave_gone(struct request *req, void *arg)
{
	struct node *n = arg;

	n->departure->leaver = nullptr; /* the leave itself goes on */
	req_reply(req, nullptr);
}

void method_leave(struct request *req)
{
	struct node *n = req->data;
	struct policy_event ev = {.type = POLICY_EV_LEAVE, .now_ns = clock_mono_ns()};

	if (!n->keys) {
		req_refuse(req, REASON_NO_CLUSTER, "this node belongs to no cluster");
		return;
	}
	if (n->leaving) {
		req_refuse(req, REASON_BUSY, "this node is leaving already");
		return;
	}
	if (n->joining || n->renewal) {
		req_refuse(req, REASON_BUSY, "this node is %s; try again in a moment",
			   n->joining ? "still joining" : "renewing its key");
		return;
	}
	n->leaving = true;
	n->departure->until_ns = clock_mono_ns() + LEAVE_NS;
	n->departure->farewell_until_ns = n->departure->no_place_ns = 0;
	n->departure->leaver = req;
	req->gone = leave_gone;
	req->gone_arg = n;
	(void)policy_event(n, &ev, nullptr);
	exec_close(n);
	leave_check(n);
}

/* ---- Nodes ------------------------------------------------------------------------------------------------------ */

void method_nodes(struct request *req)
{
	struct node *n = req->data;

	req_reply(req, json_pack("{s:s, s:s, s:o}", "self", n->name, "cluster",
				 n->keys ? keys_fingerprint(n->keys) : "", "nodes", rows_of_nodes(n)));
}

void method_status(struct request *req)
{
	struct node *n = req->data;
	const struct policy_node *self = policy_self(n->policy);
	unsigned away = 0;

	tracked_each(n, count_away, &away);
	req_reply(
	    req,
	    json_pack("{s:s, s:s, s:s, s:i, s:I, s:s, s:s, s:s, s:i, s:b, s:f, s:f, s:I, s:I, s:i, s:i, s:I, s:I, s:i, "
		      "s:b}",
		      "name", n->name, "cluster", n->keys ? keys_fingerprint(n->keys) : "", "version", GODWIT_VERSION,
		      "pid", (int)getpid(), "uptime_s", (json_int_t)((clock_mono_ns() - n->started_ns) / NSEC_PER_SEC),
		      "run", n->cfg.run_dir, "state", n->cfg.state_dir, "address", n->address, "port", n->port,
		      "launcher", launcher_there(n), "cpus", n->sampler->cpus_milli / 1000.0, "load",
		      self->load_milli / 1000.0, "memory", (json_int_t)n->sampler->mem_total, "free",
		      (json_int_t)n->sampler->mem_free, "guests", (int)helpers_guests(n), "away", (int)away, "moves",
		      (json_int_t)n->n_moves, "failed_moves", (json_int_t)n->n_failed_moves, "clients",
		      (int)control_clients(n->control), "gatekeeper", n->settings.node_gatekeeper));
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A host asks the home of its guest to take it away. This file has both sides.
 * Promise: every request is answered, and the planner that asked hears the result. Must not: move anything itself. The
 * home's move/moves.c does, and may find a better place than the one that was asked for.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "base/log.h"
#include "node/core/config.h"
#include "evict.h"
#include "node/process/helpers.h"
#include "move_requests.h"
#include "node/move/moves.h"
#include "node/core/node.h"
#include "node/cluster/peers.h"
#include "node/core/planner.h"
#include "node/move/homecoming.h"
#include "node/move/spilling.h"
#include "node/process/processes.h"

struct asked {
	struct node *node;
	char peer[NODE_NAME_MAX + 1];
	uint64_t id;
};

static void answer_host(struct node *n, const char *peer, uint64_t id, const struct err *e)
{
	struct wire_peer_move_result w = {
	    .id = id, .error = e->code, .reason = e->reason, .sentence = wire_str(e->text)};
	struct peer *p = peer_find(n, peer);

	if (p)
		(void)!peer_send(p, NODE_FRAME(n, peer_move_result, &w), nullptr);
}

static void asked_done(struct node *n, void *arg, const struct move_result *r)
{
	struct asked *a = arg;

	answer_host(n, a->peer, a->id, &r->err);
	free(a);
}

static bool start_asked(struct tracked *t, const char *to, unsigned reason, struct asked *a, struct err *e)
{
	bool must = reason != REASON_BALANCED;

	/* A host that is only beginning to lack memory has the agent send the guest home when it must. */
	if (must && (!*to || t->keeps_for || spilling_is_on(t) || !strcmp(to, t->node->name)))
		return homecoming_move(t, reason == REASON_LEAVING, asked_done, a, e);
	return move_start(t->node, t, to, false, must ? MOVE_MUST : MOVE_BALANCE, asked_done, a, e);
}

void move_request_came(struct node *n, struct peer *p, const struct wire_peer_move_request *w)
{
	struct tracked *t = w->pid > 0 && w->pid <= INT32_MAX ? tracked_find(n, (pid_t)w->pid) : nullptr;
	char to[NODE_NAME_MAX + 1];
	struct err e = {0};
	struct asked *a;

	wire_str_copy(to, sizeof(to), w->to);
	if (!strcmp(to, "home") || !strcmp(to, "best"))
		to[0] = '\0'; /* This node chooses the target itself. */
	/* Only a guest's own host may ask to move it. */
	if (!t || strcmp(t->host, p->name) != 0)
		(void)err_reason(&e, REASON_NO_SUCH_PROCESS, -ESRCH, "process %lld is not on %s", (long long)w->pid,
				 p->name);
	/* A pinned process does not move for speed alone. Its host may not have heard of the pin yet. */
	else if (w->reason == REASON_BALANCED && tracked_treat(t) == TREAT_ALONE)
		(void)err_reason(&e, t->family ? REASON_PINNED : REASON_NOT_FAMILY, -EBUSY,
				 "process %d is moved by hand only", t->pid);
	a = calloc(1, sizeof(*a));
	if (!a && !e.code)
		(void)err_set(&e, -ENOMEM, "no memory for the order");
	if (a && t && !e.code) {
		*a = (struct asked){.node = n, .id = w->id};
		(void)snprintf(a->peer, sizeof(a->peer), "%s", p->name);
		if (start_asked(t, to, w->reason, a, &e))
			return;
	}
	free(a);
	answer_host(n, p->name, w->id, &e);
}

void move_request_home(struct node *n, struct helper *agent, const char *to, unsigned reason)
{
	struct wire_peer_move_request w = {.id = agent->mig, .pid = agent->pid, .to = wire_str(to), .reason = reason};
	struct policy_node_view v;
	struct peer *p = peer_find(n, agent->home);

	if (!p && policy_node_find(n->policy, agent->home, &v))
		p = peer_get(n, agent->home, v.node->address, v.node->port);
	agent->evicting = true;
	agent->evict_ns = clock_mono_ns();
	(void)snprintf(agent->evict_to, sizeof(agent->evict_to), "%s", !strcmp(to, "home") ? agent->home : to);
	if (!p || peer_send(p, NODE_FRAME(n, peer_move_request, &w), nullptr) < 0)
		move_request_done(n, agent, false, REASON_NODE_UNREACHABLE);
}

/* Reports the result of a request to the planner, and to an administrator who waits. */
static void end_request(struct node *n, struct helper *agent, bool ok, unsigned reason, bool target_fault)
{
	struct policy_move m = {.id.pid = agent->pid, .ok = ok, .target_fault = target_fault, .reason = reason};

	agent->evicting = false;
	agent->stuck = ok ? REASON_NONE : reason;
	if (agent->stuck != REASON_NODE_FULL)
		agent->no_place[0] = '\0';
	(void)snprintf(m.id.home, sizeof(m.id.home), "%s", agent->home);
	(void)snprintf(m.to, sizeof(m.to), "%s", agent->evict_to);
	policy_move_done(n, &m);
	evict_answered(agent, ok, reason);
}

void move_request_done(struct node *n, struct helper *agent, bool ok, unsigned reason)
{
	end_request(n, agent, ok, reason, false);
}

/* The request or its answer may have been lost with the connection. To ask again does no harm. */
void move_requests_peer_lost(struct node *n, const struct peer *p)
{
	for (struct helper *h = n->helpers; h; h = h->next)
		if (h->evicting && !strcmp(h->home, p->name))
			move_request_done(n, h, false, REASON_NODE_UNREACHABLE);
}

void move_requests_expire(struct node *n)
{
	uint64_t most_ns = policy_params(n->policy)->move_timeout_ms * NSEC_PER_MSEC;

	for (struct helper *h = n->helpers; h; h = h->next)
		if (h->evicting && clock_mono_ns() - h->evict_ns > most_ns)
			move_request_done(n, h, false, REASON_TIMEOUT);
}

/* Returns true if a target would refuse every guest for this reason. Whether its CPUs fit, and whether it admits a
 * guest, depends on the guest and its home. Gossip reports a node that takes no guests at all. */
static bool holds_for_all(unsigned reason)
{
	return reason_kind(reason) == REASON_KIND_node && reason != REASON_NODE_CPU && reason != REASON_NODE_BLOCKED;
}

void move_request_answered(struct node *n, struct peer *p, const struct wire_peer_move_result *w)
{
	struct helper *h = helper_find_mig(n, HELPER_AGENT, w->id);
	bool no_place, repeated;

	if (!h || !h->evicting || strcmp(h->home, p->name) != 0)
		return;
	no_place = w->error && w->reason == REASON_NODE_FULL && !strcmp(h->evict_to, h->home);
	repeated = no_place && h->no_place[0];
	wire_str_copy(h->no_place, sizeof(h->no_place), no_place ? w->sentence : wire_str(""));
	if (!w->error)
		h->left_ns = clock_mono_ns();
	else if (!repeated)
		log_info("%s does not take process %lld away: %s", h->home, (long long)h->pid,
			 h->no_place[0] ? h->no_place : reason_sentence(w->reason));
	end_request(n, h, w->error == 0, w->reason,
		    w->error && strcmp(h->evict_to, h->home) != 0 && holds_for_all(w->reason));
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What home's daemon says to the target of a move; host/offers.c is the other side.
 * Promise: the offer has the process's present size. Must not: change the state of the move, or end it.
 */
#include <errno.h>
#include <sys/param.h>
#include "base/cpu_features.h"
#include "base/fault.h"
#include "job_limits.h"
#include "move.h"
#include "node/core/node.h"
#include "node/cluster/peers.h"
#include "node/process/processes.h"
#include "node/cluster/reach.h"
#include "spilling.h"
#include "node/core/users.h"
#include "node/process/sample.h"

/* CPU that the process wants where it is, in thousandths; 0: not known. */
static uint32_t cpu_demand(const struct node *n, const struct tracked *t)
{
	const struct sample_proc *s = t->host[0] ? nullptr : sampler_find(n->sampler, t->pid);

	return s ? s->load_milli : 0;
}

/* Gossip knows the load of a host better than home does. */
static uint32_t offered_load(const struct move *m)
{
	if (m->t->host[0])
		return 0;
	return m->t->offer_milli ? m->t->offer_milli : policy_offer_load(m->node->policy);
}

struct peer *move_connect(struct node *n, const char *to, struct err *e)
{
	struct policy_node_view v;
	struct peer *p = policy_node_find(n->policy, to, &v) ? peer_get(n, to, v.node->address, v.node->port)
							     : peer_find(n, to);

	if (!p)
		(void)err_set(e, -ENOMEM, "out of memory");
	else if (p->trouble == PEER_VERSION || p->trouble == PEER_KEY)
		(void)err_reason(e, p->trouble == PEER_VERSION ? REASON_NODE_VERSION : REASON_NODE_KEY, -EPROTO, "%s",
				 p->sentence);
	else if (reach_cut(p))
		(void)reach_refuse(p, e);
	else
		return p;
	return nullptr;
}

int move_send_offer(struct move *m, struct peer *p, struct err *e)
{
	struct node *n = m->node;
	uint64_t rss = spilling_is_on(m->t) ? SPILLED_IMAGE_BYTES : measure_size_now(m->t);
	struct err unnamed = {0};
	struct user user;
	int named = user_by_uid(m->t->ruid, &user, &unnamed);
	struct cpu_features cpu;
	struct wire_peer_offer o = {.mig = m->mig,
				    .home = wire_str(n->name),
				    .pid = m->pid,
				    .uid = m->t->ruid,
				    .user = wire_str(named == 0 ? user.name : ""),
				    .comm = wire_str(m->comm),
				    .bytes = MAX(rss, policy_task_bytes(n->policy, m->pid)),
				    .family = m->t->family,
				    .rss = rss,
				    .dry_run = m->dry_run,
				    .automatic = m->cause == MOVE_BALANCE || m->cause == MOVE_PLACED,
				    .demand_milli = cpu_demand(n, m->t),
				    .from = wire_str(m->from),
				    .from_load_milli = offered_load(m),
				    .home_mono_ns = clock_mono_ns()};

	if (named == -EAGAIN) /* the host may refuse this user */
		return err_reason(e, unnamed.reason, named, "%s", unnamed.text);
	if (rss)
		m->t->homecoming.left_bytes = rss;
	cpu_features_here(&cpu);
	o.cpu_features = (struct wire_bytes){cpu.bytes, cpu.n};
	job_limits_offer(m->t, p, &o);
	if (fault_point(FAULT_OFFER_SEND) < 0)
		return err_reason(e, REASON_FAULT, -EIO, "fault point offer-send");
	if (peer_send(p, NODE_FRAME(n, peer_offer, &o), e) < 0)
		return e->code;
	return fault_point(FAULT_OFFER_SENT) < 0 ? err_reason(e, REASON_FAULT, -EIO, "fault point offer-sent") : 0;
}

void move_cancel_offer(struct move *m)
{
	struct wire_peer_cancel c = {.mig = m->mig};
	struct peer *p = peer_find(m->node, m->to);

	if (!p || m->home || m->look || m->state == MOVE_MEMORY || fault_point(FAULT_MOVE_CANCEL) < 0)
		return; /* a target that hears nothing drops the agent at its own deadline */
	(void)!peer_send(p, NODE_FRAME(m->node, peer_cancel, &c), nullptr);
}

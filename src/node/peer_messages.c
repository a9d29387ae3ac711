/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See peer_messages.h. Promise: a damaged or unknown message is an error, and changes nothing. */
#include "peer_messages.h"

#include <errno.h>
#include "node/api/node_set.h"
#include "node/api/processors.h"
#include "node/balance/reservations.h"
#include "node/cluster/gossip.h"
#include "node/cluster/members.h"
#include "node/cluster/peers.h"
#include "node/cluster/questions.h"
#include "node/host/exec.h"
#include "node/host/move_requests.h"
#include "node/host/offers.h"
#include "node/move/moves.h"
#include "node/report/doctor.h"
#include "node/report/overview.h"
#include "wire/reasons.h"

static const struct question_handler questions[] = {{"processes", overview_told}, {"admits", processors_admits}, {}};

static void on_accept(struct peer *p, const struct wire_peer_accept *m)
{
	if (!doctor_accepted(p, m->mig))
		moves_accept(p->node, p, m);
}

static void on_refuse(struct peer *p, const struct wire_peer_refuse *m)
{
	if (!doctor_refused(p, m))
		moves_refuse(p->node, p, m);
}

/* The node that leaves closes the connection. */
static void on_leave(struct peer *p, const uint8_t *key)
{
	members_note(p->node, p->name, key, MEMBER_LEFT);
	peer_has_left(p);
}

#define ON(NAME, name, call)                                                                        \
	case WIRE_##NAME: {                                                                         \
		struct wire_##name m;                                                               \
                                                                                                    \
		if (wire_##name##_decode(&m, body, h->length) < 0)                                  \
			return err_reason(e, REASON_PROTOCOL, -EPROTO, "a damaged %s came", #NAME); \
		call;                                                                               \
		return 0;                                                                           \
	}

int peer_message(struct peer *p, const uint8_t *key, const struct wire_header *h, const uint8_t *body, struct err *e)
{
	struct node *n = p->node;

	switch (h->type) {
		ON(PEER_GOSSIP, peer_gossip, gossip_from_peer(p, &m))
		ON(PEER_OFFER, peer_offer, offers_offer(n, p, &m))
		ON(PEER_RESERVE, peer_reserve, reservations_requested(n, p, &m))
		ON(PEER_RESERVED, peer_reserved, reservations_answered(n, p, &m))
		ON(PEER_JOB, peer_job, offers_job(n, &m))
		ON(PEER_ACCEPT, peer_accept, on_accept(p, &m))
		ON(PEER_REFUSE, peer_refuse, on_refuse(p, &m))
		ON(PEER_CANCEL, peer_cancel, offers_cancel(n, p, &m))
		ON(PEER_MOVE_REQUEST, peer_move_request, move_request_came(n, p, &m))
		ON(PEER_MOVE_RESULT, peer_move_result, move_request_answered(n, p, &m))
		ON(PEER_NODE_SET, peer_node_set, node_set_ordered(n, p, &m))
		ON(PEER_NODE_SET_RESULT, peer_node_set_result, node_set_answered(n, p, &m))
		ON(PEER_ASK, peer_ask, question_came(n, p, &m, questions))
		ON(PEER_ANSWER, peer_answer, question_answered(n, p, &m))
		ON(PEER_EXEC_OPEN, peer_exec_open, exec_open(n, p, &m))
		ON(PEER_EXEC_READY, peer_exec_ready, exec_ready(n, p, &m))
		ON(PEER_REACH_ASK, peer_reach_ask, reach_probe(p))
		ON(PEER_REACH, peer_reach, reach_told(p, &m))
		ON(PEER_MEMBERS_HASH, peer_members_hash, members_hash(p, m.hash))
		ON(PEER_MEMBERS_ASK, peer_members_ask, members_asked(p))
		ON(PEER_MEMBERS, peer_members, members_told(p, &m))
		ON(PEER_LEAVE, peer_leave, on_leave(p, key))
		ON(PEER_PING, peer_ping, peer_pinged(p, &m))
		ON(PEER_PONG, peer_pong, peer_ponged(p, &m))
	default:
		return err_reason(e, REASON_PROTOCOL, -EPROTO, "%s is no message between daemons",
				  wire_type_name(h->type));
	}
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What is wrong with this node, and what mends it: the probes of this machine, then for every other node a ping, new
 * connections to it and from it, and an offer that is only a dry run.
 * Promise: the answer comes within five seconds.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include "base/cpu_features.h"
#include "doctor.h"
#include "finding.h"
#include "node/core/node.h"
#include "node/cluster/peers.h"
#include "node/core/random.h"
#include "node/cluster/reach.h"
#include "trial.h"
#include "node/core/users.h"

#define DOCTOR_NS (4500 * NSEC_PER_MSEC) /* a connection that nobody answers is given up after 3 s */
#define DOCTOR_EVERY_NS (50 * NSEC_PER_MSEC)
#define SKEW_WARN_NS ((int64_t)NSEC_PER_SEC)

#define SYNC "timedatectl set-ntp true on both nodes"

struct doctor {
	struct request *req;
	struct node *node;
	struct loop_watch *timer;
	uint64_t began_ns;
	uid_t uid; /* who asks */
};

/* Only the other node knows what it can hide, and which features its administrator has declared unused. */
static void offer_nothing(const struct doctor *d, struct peer *p)
{
	const struct user user = user_to_show(d->uid);
	struct node *n = d->node;
	struct cpu_features cpu;
	struct wire_peer_offer o = {.mig = random_id(),
				    .home = wire_str(n->name),
				    .from = wire_str(n->name),
				    .uid = d->uid,
				    .user = wire_str(user.name),
				    .dry_run = true};

	cpu_features_here(&cpu);
	o.cpu_features = (struct wire_bytes){cpu.bytes, cpu.n};
	p->offer = (struct doctor_offer){.sent_ns = clock_mono_ns()};
	if (peer_send(p, NODE_FRAME(n, peer_offer, &o), nullptr) == 0)
		p->offer.mig = o.mig;
}

bool doctor_accepted(struct peer *p, uint64_t mig)
{
	if (!mig || mig != p->offer.mig)
		return false;
	p->offer.mig = 0;
	return true;
}

bool doctor_refused(struct peer *p, const struct wire_peer_refuse *w)
{
	if (!doctor_accepted(p, w->mig))
		return false;
	if (w->reason == REASON_NODE_CPU)
		wire_str_copy(p->offer.misfit, sizeof(p->offer.misfit), w->sentence);
	return true;
}

static const char *remedy_for(int error, bool here)
{
	if (error == -EMSGSIZE)
		return "lower the MTU of both nodes to that of the network between them, or run on both: "
		       "sysctl net.ipv4.tcp_mtu_probing=1";
	if (error == -ENETUNREACH || error == -EADDRINUSE)
		return here ? "give this node an address that all nodes reach: godwit node address ADDRESS"
			    : "give that node an address that all nodes reach: godwit node address ADDRESS there";
	return here ? "let the port in at this node's firewall, or at the router before it"
		    : "let the port in at that node's firewall, or at the router before it";
}

static void one_way(const struct peer *p, struct finding *f)
{
	const struct node *n = p->node;

	if (p->reach.failed)
		set_finding(f, WARN, remedy_for(p->reach.error, false),
			    "it answers, but no connection can be opened to %s port %u (%s): it %s", p->address,
			    p->port, p->reach.why, reach_what_is_left(p));
	else
		set_finding(
		    f, WARN, remedy_for(p->reach.told_error, true),
		    "it cannot open connections to this node at %s port %u (%s): programs can be sent there, but none "
		    "come",
		    n->address, n->port, p->reach.told_why);
}

static void check_clock_skew(const struct peer *p, struct finding *f)
{
	int64_t s = (p->skew_ns < 0 ? -p->skew_ns : p->skew_ns) / (int64_t)NSEC_PER_SEC;
	const char *side = p->skew_ns < 0 ? "behind" : "ahead of";

	if (s >= 2 * 60 * 60)
		set_finding(f, WARN, SYNC, "its clock is %lld hours %s ours", (long long)(s / 3600), side);
	else if (s >= 2 * 60)
		set_finding(f, WARN, SYNC, "its clock is %lld minutes %s ours", (long long)(s / 60), side);
	else
		set_finding(f, WARN, SYNC, "its clock is %lld s %s ours", (long long)s, side);
}

static void peer_finding(const struct doctor *d, const struct peer *p, json_t *list)
{
	char name[NODE_NAME_MAX + 8];
	struct finding f;

	(void)snprintf(name, sizeof(name), "node.%s", p->name);
	if (p->trouble == PEER_VERSION)
		set_finding(&f, FAIL, "install the newer version of Godwit on both nodes", "%s", p->sentence);
	else if (p->trouble == PEER_KEY)
		set_finding(&f, FAIL,
			    "on the node that does not belong: godwit leave, then godwit join with a new token", "%s",
			    p->sentence);
	else if (p->pong_ns < d->began_ns)
		set_finding(
		    &f, FAIL,
		    "check that its godwitd runs, and that the network and firewall pass its port; where it has "
		    "another "
		    "address now, godwit node meet ADDRESS",
		    "%s", p->sentence[0] ? p->sentence : "it does not answer");
	else if (p->reach.failed || p->reach.told_error)
		one_way(p, &f);
	else if (p->offer.misfit[0])
		set_finding(&f, WARN, "see \"Different CPUs\" in docs/configuration.md",
			    "it takes no process from this node: %s", p->offer.misfit);
	else if (p->skew_ns > SKEW_WARN_NS || p->skew_ns < -SKEW_WARN_NS)
		check_clock_skew(p, &f);
	else
		set_finding(&f, OK, "", "version %s answers in %.3f ms%s", p->version,
			    (double)p->rtt_ns / NSEC_PER_MSEC,
			    p->reach.told_ns ? "; connections can be opened both ways" : "");
	(void)json_array_append_new(list, finding_json(name, &f));
}

static void doctor_free(struct doctor *d)
{
	loop_remove(d->timer);
	free(d);
}

static void doctor_answer(struct doctor *d)
{
	struct request *req = d->req;
	json_t *list = json_array();
	const struct peer *p;

	doctor_probe(d->node, list);
	for (p = d->node->peers; p; p = p->next)
		peer_finding(d, p, list);
	req->gone = nullptr;
	doctor_free(d);
	req_reply(req, json_pack("{s:o}", "checks", list));
}

static void doctor_look(void *arg)
{
	struct doctor *d = arg;
	uint64_t now = clock_mono_ns();
	struct peer *p;

	d->timer = nullptr;
	for (p = d->node->peers; p; p = p->next) {
		if (peer_connected(p) && p->reach.asked_ns < d->began_ns)
			reach_ask(p);
		if (peer_connected(p) && p->offer.sent_ns < d->began_ns)
			offer_nothing(d, p);
	}
	for (p = d->node->peers; p; p = p->next)
		if (p->trouble != PEER_VERSION && p->trouble != PEER_KEY &&
		    (p->pong_ns < d->began_ns || !reach_settled(p, d->began_ns) || p->offer.mig))
			break;
	if ((p || d->node->trial->state == TRIAL_RUNS) && now < d->began_ns + DOCTOR_NS)
		d->timer = loop_add_timer(d->node->loop, now + DOCTOR_EVERY_NS, doctor_look, d);
	if (!d->timer)
		doctor_answer(d);
}

static void doctor_gone(struct request *req, void *arg)
{
	doctor_free(arg);
	req_reply(req, nullptr);
}

void doctor_start(struct request *req)
{
	struct doctor *d = calloc(1, sizeof(*d));
	struct peer *p;

	if (!d) {
		req_refuse(req, REASON_INTERNAL, "out of memory");
		return;
	}
	*d = (struct doctor){.req = req, .node = req->data, .uid = req->uid, .began_ns = clock_mono_ns()};
	req->gone = doctor_gone;
	req->gone_arg = d;
	for (p = d->node->peers; p; p = p->next)
		peer_ping(p);
	trial_begin(d->node);
	doctor_look(d);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A move, seen from the host: from the home's PEER_OFFER until the guest runs.
 * Promise: an offer ends with a guest that runs or with an agent that has been ended, in time, whatever the home does.
 * Must not: take a guest that the policy or the CPU objects to.
 *
 *   LAUNCH    the launcher starts an agent; waits for its HELPER_HELLO
 *   PREPARE   HELPER_GUEST is given; waits for HELPER_PREPARED
 *   LINK      PEER_ACCEPT is sent; waits for the connection of the shepherd
 *   BUILD     the link was passed; waits for the agent to say that its guest runs
 */
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "base/fault.h"
#include "base/log.h"
#include "base/sock.h"
#include "admission.h"
#include "bounds.h"
#include "node/core/config.h"
#include "evict.h"
#include "guest_memory.h"
#include "node/process/helpers.h"
#include "node/core/launcher.h"
#include "node/core/node.h"
#include "offers.h"
#include "node/cluster/peers.h"
#include "node/core/planner.h"
#include "node/core/random.h"
#include "node/core/why.h"
#include "node/move/relink.h"
#include "node/process/measure.h"
#include "node/process/sample.h"

#define OFFERS_MAX 64

enum offer_state { OFFER_LAUNCH, OFFER_PREPARE, OFFER_LINK, OFFER_BUILD, OFFER__MAX };

static const char *const state_names[] = {"launch", "prepare", "link", "build"};
static const char *const awaited[OFFER__MAX] = {"an agent", "its agent to get ready", "the link", "the image"};
static const uint64_t state_ns[] = {4 * NSEC_PER_SEC, 4 * NSEC_PER_SEC, 15 * NSEC_PER_SEC, 60 * NSEC_PER_SEC};

static_assert(ARRAY_SIZE(state_names) == OFFER__MAX && ARRAY_SIZE(state_ns) == OFFER__MAX,
	      "each state has a name and a deadline");

struct offer {
	struct offer *next;
	struct node *node;
	uint64_t mig, link_id;
	enum offer_state state;
	char home[NODE_NAME_MAX + 1], user[65], comm[65];
	int64_t pid;
	uint64_t bytes;
	bool automatic;
	int64_t mono_ahead_ns; /* home's clock, of ours; the offer's way makes it seem less */
	struct job_share job;
	struct cpu_features shown; /* all that its guest may see; n is 0: this CPU has no more */
	uint8_t psk[LINK_PSK_SIZE];
	pid_t agent; /* process id, 0: not known yet */
	struct launch *launch;
	struct loop_watch *deadline;
};

static struct offer *find_offer(const struct node *n, uint64_t mig)
{
	struct offer *o;

	for (o = n->offers; o && o->mig != mig; o = o->next)
		;
	return o;
}

static void guest_done(struct node *n, uint64_t mig, bool ok)
{
	struct policy_event ev = {.type = POLICY_EV_GUEST_DONE, .now_ns = clock_mono_ns()};

	ev.guest.mig = mig;
	ev.guest.ok = ok;
	(void)policy_event(n, &ev, nullptr);
}

static void offer_free(struct offer *o)
{
	struct offer **p;

	for (p = &o->node->offers; *p != o; p = &(*p)->next)
		;
	*p = o->next;
	launch_forget(o->launch);
	loop_remove(o->deadline);
	explicit_bzero(o->psk, sizeof(o->psk));
	free(o);
}

static void send_refusal(struct node *n, const char *home, uint64_t mig, unsigned reason, const char *sentence)
{
	struct wire_peer_refuse w = {.mig = mig, .reason = reason, .sentence = wire_str(sentence)};
	struct peer *p = peer_find(n, home);

	if (p)
		(void)!peer_send(p, NODE_FRAME(n, peer_refuse, &w), nullptr);
}

/* Gives the offer up: the home is told while it still waits for an answer, and the agent is ended. */
static void drop_offer(struct offer *o, unsigned reason, const char *sentence)
{
	struct node *n = o->node;

	log_some(LOG_INFO_, "%s: process %lld (%s) does not come: %s (in step %s)", o->home, (long long)o->pid, o->comm,
		 sentence, state_names[o->state]);
	if (o->state < OFFER_LINK)
		send_refusal(n, o->home, o->mig, reason, sentence);
	if (o->agent)
		launch_kill(n, o->agent);
	guest_done(n, o->mig, false);
	offer_free(o);
}

static void on_timeout(void *arg)
{
	struct offer *o = arg;
	const struct helper *h = o->agent ? helper_find_pid(o->node, HELPER_AGENT, o->agent) : nullptr;
	char text[200];

	/* If it is we who are late, the guest may be running already. */
	o->deadline = h ? loop_read_first(o->node->loop, h->fd) : nullptr;
	if (o->deadline)
		return;
	(void)snprintf(text, sizeof(text), "%s has waited %llu s in vain for %s; a node may be overloaded: try again",
		       o->node->name, (unsigned long long)(state_ns[o->state] / NSEC_PER_SEC), awaited[o->state]);
	drop_offer(o, REASON_TIMEOUT, text);
}

static void enter_state(struct offer *o, enum offer_state state)
{
	o->state = state;
	loop_remove(o->deadline);
	o->deadline = loop_add_timer(o->node->loop, clock_mono_ns() + state_ns[state], on_timeout, o);
}

/* ---- steps ---------------------------------------------------------------------------------------------------- */

static void order_agent(struct offer *o, struct helper *h)
{
	struct node *n = o->node;
	struct wire_helper_guest g = {.mig = o->mig,
				      .link_id = o->link_id,
				      .psk = {o->psk, sizeof(o->psk)},
				      .home = wire_str(o->home),
				      .host = wire_str(n->name),
				      .pid = o->pid,
				      .bytes = o->bytes,
				      .user = wire_str(o->user),
				      .comm = wire_str(o->comm),
				      .mono_ahead_ns = o->mono_ahead_ns,
				      .cpu_features = {o->shown.bytes, o->shown.n}};

	o->agent = h->os_pid;
	launch_keep(take_ptr(o->launch));
	if (fault_point(FAULT_AGENT_SPAWNED) < 0) {
		drop_offer(o, REASON_FAULT, "fault point agent-spawned");
		return;
	}
	/* Until the agent has its guest it says little of it; the tables show what the offer said. */
	(void)snprintf(h->home, sizeof(h->home), "%s", o->home);
	(void)snprintf(h->comm, sizeof(h->comm), "%.15s", o->comm);
	(void)snprintf(h->user, sizeof(h->user), "%s", o->user);
	h->pid = o->pid;
	h->chosen = o->automatic;
	enter_state(o, OFFER_PREPARE);
	if (helper_send(h, NODE_FRAME(n, helper_guest, &g), -1) < 0)
		drop_offer(o, REASON_INTERNAL, "the agent takes no order");
	else if (fault_point(FAULT_AGENT_ORDERED) < 0)
		drop_offer(o, REASON_FAULT, "fault point agent-ordered");
}

void offers_helper_hello(struct helper *h)
{
	struct offer *o = find_offer(h->node, h->mig);

	if (o && o->state == OFFER_LAUNCH)
		order_agent(o, h);
	/* Its offer was given back, or belonged to the daemon before us. One that has a link may pass GO any moment. */
	else if (!o && h->state == HELPER_PREPARING && !h->link_id)
		launch_kill(h->node, h->os_pid);
}

static void on_launched(struct node *n, void *arg, pid_t pid, const struct err *e)
{
	struct offer *o = arg;

	o->launch = nullptr;
	if (e->code)
		drop_offer(o, e->reason, e->text);
	else
		o->agent = pid;
}

static void accept_offer(struct node *n, const char *home, uint64_t mig, uint64_t link_id, const uint8_t *psk,
			 size_t psk_len)
{
	struct wire_peer_accept a = {.mig = mig, .link_id = link_id, .psk = {psk, psk_len}};
	struct peer *p = peer_find(n, home);

	if (p)
		(void)!peer_send(p, NODE_FRAME(n, peer_accept, &a), nullptr);
}

void offers_helper_prepared(struct helper *h, const struct wire_helper_prepared *w)
{
	struct offer *o = find_offer(h->node, w->mig);
	char sentence[ERR_TEXT_MAX];

	if (!o || o->state != OFFER_PREPARE || o->agent != h->os_pid)
		return;
	wire_str_copy(sentence, sizeof(sentence), w->sentence);
	if (w->error) {
		drop_offer(o, w->reason ? w->reason : REASON_INTERNAL, sentence);
		return;
	}
	if (sentence[0])
		log_some(LOG_INFO_, "%s", sentence);
	if (fault_point(FAULT_AGENT_PREPARED) < 0) {
		drop_offer(o, REASON_FAULT, "fault point agent-prepared");
		return;
	}
	bounds_hold(h, &o->job);
	enter_state(o, OFFER_LINK);
	accept_offer(o->node, o->home, o->mig, o->link_id, o->psk, sizeof(o->psk));
	if (fault_point(FAULT_ACCEPT_SENT) < 0)
		drop_offer(o, REASON_FAULT, "fault point accept-sent");
}

void offers_job(struct node *n, const struct wire_peer_job *m)
{
	struct job_share job = {.cpu_milli = m->cpu_milli};

	wire_str_copy(job.name, sizeof(job.name), m->job);
	bounds_change_job(n, &job);
}

void offers_link(struct node *n, int fd, uint64_t link_id)
{
	struct wire_helper_link w = {.link_id = link_id};
	struct helper *h = nullptr;
	struct offer *o;

	for (o = n->offers; o && !(o->state == OFFER_LINK && o->link_id == link_id); o = o->next)
		;
	if (o)
		h = helper_find_pid(n, HELPER_AGENT, o->agent);
	if (h && fault_point(FAULT_LINK_PASS) < 0)
		h = nullptr;
	if (h && helper_send(h, NODE_FRAME(n, helper_link, &w), fd) == 0) {
		h->link_id = link_id;
		enter_state(o, OFFER_BUILD);
	} else if (!o && (h = helper_find_forked(n, link_id)) &&
		   helper_send(h, NODE_FRAME(n, helper_link, &w), fd) == 0) {
		h->forked = false;
	} else if (!relink_came(n, &fd, link_id)) {
		log_debug("a link came that nobody waits for");
	}
	if (fd >= 0)
		(void)close(fd);
}

void offers_helper_status(struct helper *h)
{
	struct offer *o = find_offer(h->node, h->mig);
	bool first = !h->arrived_ns;

	if (h->state != HELPER_AWAY)
		return;
	if (first) {
		h->arrived_ns = clock_mono_ns();
		h->had = h->rss; /* by the next sample it may have grown */
		log_info("guest %lld (%s) of %s has come", (long long)h->pid, h->comm, h->home);
	}
	if (o) {
		guest_done(h->node, o->mig, true);
		offer_free(o);
	}
}

void offers_guest_gone(const struct helper *h)
{
	guest_memory_gone(h);
	if (!find_offer(h->node, h->mig))
		guest_done(h->node, h->mig, false);
}

void offers_helper_lost(struct helper *h)
{
	struct offer *o = find_offer(h->node, h->mig);

	if (!o || o->agent != h->os_pid)
		return;
	o->agent = 0;
	drop_offer(o, REASON_INTERNAL, "the agent has ended");
}

/* ---- the home's messages --------------------------------------------------------------------------------------- */

/* What this node has against the guest: 0, or -errno with e. */
static int admit_guest(struct node *n, const struct wire_peer_offer *w, struct cpu_features *ret_shown, struct err *e)
{
	struct policy_event ev = {.type = POLICY_EV_GUEST_OFFER, .now_ns = clock_mono_ns()};
	struct policy_verdict v = {0};
	char text[ERR_TEXT_MAX], home[NODE_NAME_MAX + 1], user[65];

	wire_str_copy(home, sizeof(home), w->home);
	wire_str_copy(user, sizeof(user), w->user);
	if (n->leaving)
		return err_reason(e, REASON_LEAVING, -EBUSY, "%s leaves the cluster", n->name);
	cpu_features_take(ret_shown, w->cpu_features.data, w->cpu_features.len);
	if (admission_check_cpu(n, home, ret_shown, e) < 0) /* first, as it lasts, and the doctor asks for it */
		return e->code;
	if (admission_check(n, home, user, e) < 0 || bounds_admit(n, user, w->bytes, e) < 0)
		return e->code;
	if (w->automatic && evicted_lately(n, home, w->pid))
		return err_reason(e, REASON_EVICTED, -EBUSY, "an administrator of %s has sent it away", n->name);
	if (!launcher_there(n))
		return err_reason(e, REASON_INTERNAL, -ENOTCONN, "the launcher of %s does not answer", n->name);
	if (offers_count(n) >= OFFERS_MAX)
		return err_reason(e, REASON_BUSY, -EBUSY, "too many guests are on their way to %s", n->name);
	admission_tell(n); /* a guest may just have made room */
	measure_memory(n);
	ev.offer.mig = w->mig;
	wire_str_copy(ev.offer.from, sizeof(ev.offer.from), w->from);
	memcpy(ev.offer.home, home, sizeof(home));
	ev.offer.job = w->family;
	ev.offer.from_load_milli = w->from_load_milli;
	ev.offer.bytes = guest_memory_needed(n, w->bytes);
	ev.offer.demand_milli = w->demand_milli;
	ev.offer.automatic = w->automatic;
	ev.offer.features_ok = true;
	if (policy_event(n, &ev, &v) < 0)
		return err_reason(e, REASON_BUSY, -ENOBUFS, "%s cannot take more guests now", n->name);
	if (v.accept)
		return 0;
	explain_why(n, &(struct policy_reason){.why = v.why, .value = v.value, .threshold = v.threshold}, text,
		    sizeof(text));
	return err_reason(e, policy_reason_number(v.why), -EBUSY, "%s: %s", n->name, text);
}

void offers_offer(struct node *n, struct peer *p, const struct wire_peer_offer *w)
{
	char home[NODE_NAME_MAX + 1];
	uint64_t now = clock_mono_ns();
	struct cpu_features shown;
	struct err e = {0};
	struct offer *o;

	wire_str_copy(home, sizeof(home), w->home);
	if (fault_point(FAULT_OFFER_RECEIVED) < 0)
		return;
	if (strcmp(home, p->name) != 0 || !w->mig || find_offer(n, w->mig)) {
		send_refusal(n, p->name, w->mig, REASON_PROTOCOL, "the offer contradicts itself");
		return;
	}
	if (admit_guest(n, w, &shown, &e) < 0) {
		send_refusal(n, p->name, w->mig, e.reason, e.text);
		return;
	}
	if (w->dry_run) {
		guest_done(n, w->mig, false);
		accept_offer(n, p->name, w->mig, 0, nullptr, 0);
		return;
	}
	o = calloc(1, sizeof(*o));
	if (!o) {
		guest_done(n, w->mig, false);
		send_refusal(n, p->name, w->mig, REASON_INTERNAL, "out of memory");
		return;
	}
	*o = (struct offer){.next = n->offers,
			    .node = n,
			    .mig = w->mig,
			    .job.cpu_milli = w->job_milli,
			    .link_id = random_id(),
			    .pid = w->pid,
			    .automatic = w->automatic,
			    .bytes = w->bytes,
			    .shown = shown,
			    .mono_ahead_ns = (int64_t)(w->home_mono_ns - now)};
	memcpy(o->home, home, sizeof(o->home));
	wire_str_copy(o->user, sizeof(o->user), w->user);
	wire_str_copy(o->job.name, sizeof(o->job.name), w->job);
	wire_str_copy(o->comm, sizeof(o->comm), w->comm);
	random_bytes(o->psk, sizeof(o->psk));
	n->offers = o;
	enter_state(o, OFFER_LAUNCH);
	sampler_memory(n->sampler); /* what guests have taken since the last sample would count twice in the bound */
	if (fault_point(FAULT_AGENT_LAUNCH) < 0)
		(void)err_reason(&e, REASON_FAULT, -EIO, "fault point agent-launch");
	else
		o->launch = launch_agent(n, o->mig, guest_memory_bound(n), on_launched, o, &e);
	if (!o->launch)
		drop_offer(o, e.reason, e.text);
}

void offers_cancel(struct node *n, struct peer *p, const struct wire_peer_cancel *w)
{
	struct offer *o = find_offer(n, w->mig);

	/* Once the link is passed, shepherd and agent settle it between themselves. */
	if (!o || strcmp(o->home, p->name) != 0 || o->state == OFFER_BUILD || fault_point(FAULT_CANCEL_RECEIVED) < 0)
		return;
	o->state = OFFER_LINK; /* no answer is expected any more */
	drop_offer(o, REASON_REQUESTED, "its home gave the offer back");
}

/* The home cannot be heard any more; an agent whose link stands goes on, for the link has its own deadline. */
void offers_peer_lost(struct node *n, struct peer *p)
{
	struct offer *o, *next;

	for (o = n->offers; o; o = next) {
		next = o->next;
		if (o->state != OFFER_BUILD && !strcmp(o->home, p->name)) {
			drop_offer(o, REASON_NODE_UNREACHABLE, "its home was lost");
			next = n->offers;
		}
	}
}

unsigned offers_count(const struct node *n)
{
	const struct offer *o;
	unsigned k = 0;

	for (o = n->offers; o; o = o->next)
		k++;
	return k;
}

void offers_free(struct node *n)
{
	while (n->offers)
		offer_free(n->offers);
}

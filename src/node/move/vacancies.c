/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See vacancies.h.
 * Promise: what this home lets begin fits together, by what gossip says and what its own jobs will take yet. Must not:
 * ask another node. Homes that choose the same host are told apart by that host, when it is offered their processes.
 *
 * Every program begins at home. One for which home has no room needs a little there, until it has left.
 */
#include "vacancies.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "base/say.h"
#include "node/cluster/peers.h"
#include "node/core/node.h"
#include "node/move/move.h"
#include "node/process/processes.h"

#define MARGIN_PERCENT 5 /* of a node's memory stays free beyond the policy's reserve, lest it send the job away */
#define MARGIN_MOST (1LL << 30)
#define HELPER_BYTES (4LL << 20) /* of an agent */
#define TAKE_OFF_BYTES (64LL << 20) /* that a program may get before it has left */
#define SMALL_BYTES (16LL << 20) /* a program of that size is no reason to wait for ever */
#define WORTH_US 100000 /* of CPU time, for which a move pays */
#define TOLD_NS (1500 * NSEC_PER_MSEC) /* then a host's figures include a guest */
#define LINGERS_NS (3 * NSEC_PER_SEC) /* a node's load may still include a job that has ended */
#define PLACING_NS NSEC_PER_SEC /* for which a job at home counts where it was expected */
#define REFUSED_NS (30 * NSEC_PER_SEC)
#define HEARD_NS (10 * NSEC_PER_SEC) /* after which a new daemon knows the other nodes */

struct vacancy {
	char name[NODE_NAME_MAX + 1];
	bool takes; /* jobs of this home, at present */
	int64_t said_ns;
	int64_t margin, most, room; /* bytes: that stay free; that one job can get at best; that it can get now */
	int64_t held, promised; /* by our jobs there: in all, and what they do not have yet */
	int64_t doubted; /* of that: what they are not likely to take */
	int64_t slots, load, ours; /* milli of processors: it has; are wanted there; our jobs have */
	int64_t jobs; /* of ours that compute there */
	int64_t reserved, reserved_milli;
	/* These outlast a survey. */
	int64_t ours_lately;
	uint64_t ours_until_ns, refused_ns;
};

struct vacancies {
	struct vacancy *v; /* home first */
	size_t n;
};

struct vacancies *vacancies_new(void)
{
	return calloc(1, sizeof(struct vacancies));
}

void vacancies_free(struct node *n)
{
	free(n->vacancies->v);
	*n->vacancies = (struct vacancies){0};
}

static struct vacancy *find(const struct vacancies *all, const char *name, size_t likely)
{
	for (size_t i = 0; i < all->n; i++) {
		struct vacancy *v = &all->v[(likely + i) % all->n];

		if (!strcmp(v->name, name))
			return v;
	}
	return NULL;
}

/* ---- the survey -------------------------------------------------------------------------------------------------- */

static void set_memory(const struct node *n, struct vacancy *v, uint64_t total, uint64_t free)
{
	int64_t percent = (int64_t)(total / 100);

	v->margin = percent * policy_params(n->policy)->reserve_percent + MIN(percent * MARGIN_PERCENT, MARGIN_MOST);
	v->most = (int64_t)total - v->margin;
	v->room = (int64_t)free - v->margin;
}

/* Home's own jobs may have what is kept from guests. */
static void set_home_memory(const struct node *n, struct vacancy *v)
{
	struct sampler now = n->sampler;

	now.memory_limit = now.memory_kept = 0;
	sampler_memory(&now);
	set_memory(n, v, now.mem_total, now.mem_free);
}

static void describe(const struct node *n, const struct policy_node_view *view, struct vacancy *v)
{
	const struct policy_node *is = view->node;
	bool sends = n->keys && !n->stay && !n->kept && !n->drained && !n->leaving;

	(void)snprintf(v->name, sizeof(v->name), "%s", is->name);
	v->said_ns = view->said_ns;
	v->slots = MAX((is->cpus_milli + 500) / 1000, 1) * 1000LL;
	v->load = (int64_t)policy_programs(is->load_milli, is->cpus_milli, is->speed);
	v->takes = view->health == POLICY_SELF ||
		   (sends && view->health == POLICY_ALIVE && clock_mono_ns() >= v->refused_ns &&
		    !(is->state & POLICY_TAKES_NONE));
	if (view->health == POLICY_SELF)
		set_home_memory(n, v);
	else
		set_memory(n, v, MIN(is->mem_total, INT64_MAX / 2), MIN(is->mem_free, INT64_MAX / 2));
}

/* has: what of it the node's figures include. */
static void count_memory(struct vacancy *v, uint64_t need, uint64_t has)
{
	if (!v)
		return;
	v->held += (int64_t)need;
	v->room -= (int64_t)(need - MIN(has, need));
}

static int64_t take_off(uint64_t need)
{
	return MIN((int64_t)need, TAKE_OFF_BYTES);
}

/* Where the job's largest process is bound for; NULL: nowhere. */
static const char *bound_for(const struct tracked *t)
{
	const char *refuge = t->host[0] || !t->placement.wish[0] ? NULL : claims_refuge(t);

	return t->move && !t->move->dry_run ? t->move->to : refuge;
}

static void count_job(struct node *n, struct tracked *root, void *arg)
{
	const struct claim *c = &root->claim;
	const struct tracked *t = claim_runs(c) ? tracked_find(n, c->largest) : NULL;
	struct vacancies *all = n->vacancies;
	struct vacancy *at, *to;
	uint64_t need, likely;

	if (!claim_runs(c))
		return;
	t = t ? t : root;
	need = claim_need(root).bytes;
	likely = claim_need(root).likely;
	at = find(all, tracked_place(n, t), 0);
	to = bound_for(t) ? find(all, bound_for(t), 0) : NULL;
	count_memory(to, need + HELPER_BYTES, 0);
	if (to || at)
		(to ? to : at)->doubted += (int64_t)(need - likely);
	if (at == all->v)
		count_memory(at, to ? MAX((uint64_t)take_off(need), c->bytes) : need, c->bytes);
	else if (at && (int64_t)(t->arrived_ns + TOLD_NS) > at->said_ns)
		count_memory(at, need + HELPER_BYTES, 0);
	else
		count_memory(at, need, MIN(c->had[0], c->bytes));
	if (!to && at == all->v && c->to[0] && clock_mono_ns() < c->begun_ns + PLACING_NS)
		to = find(all, c->to, 0);
	at = to ? to : at;
	if (at)
		at->promised += (int64_t)(likely - c->bytes);
	if (!at || !claim_computes(c)) /* it may be waiting for one that waits for its processor */
		return;
	at->ours += c->asked_milli;
	at->jobs++;
}

static void note_ours(struct vacancy *v)
{
	uint64_t now = clock_mono_ns();

	if (v->ours < v->ours_lately && now < v->ours_until_ns)
		return;
	v->ours_lately = v->ours;
	v->ours_until_ns = now + LINGERS_NS;
}

int vacancies_survey(struct node *n)
{
	struct vacancies now = {0};
	struct policy_node_view view;
	size_t most = 1;

	for (unsigned cursor = 0; policy_node_next(n->policy, &cursor, &view);)
		most++;
	now.v = calloc(most, sizeof(*now.v));
	if (!now.v)
		return -ENOMEM;
	for (unsigned cursor = 0; policy_node_next(n->policy, &cursor, &view);) {
		const struct vacancy *old = find(n->vacancies, view.node->name, now.n);

		if (view.left)
			continue;
		if (old)
			now.v[now.n] = *old;
		now.v[now.n].held = now.v[now.n].promised = now.v[now.n].doubted = now.v[now.n].ours =
		    now.v[now.n].jobs = 0;
		describe(n, &view, &now.v[now.n++]);
	}
	free(n->vacancies->v);
	*n->vacancies = now;
	tracked_each(n, count_job, NULL);
	for (size_t i = 0; i < now.n; i++)
		note_ours(&now.v[i]);
	return 0;
}

/* ---- one job ----------------------------------------------------------------------------------------------------- */

/* The nodes that count for it: so many, from the first. */
static size_t choice(const struct tracked *t)
{
	return t->claim.stays ? 1 : t->node->vacancies->n;
}

static struct vacancy largest(const struct tracked *t)
{
	const struct vacancy *v = t->node->vacancies->v;
	struct vacancy best = {0};

	for (size_t i = 0; i < choice(t); i++) {
		best.most = MAX(best.most, v[i].most);
		best.slots = v[i].most >= (int64_t)t->claim.asked_bytes ? MAX(best.slots, v[i].slots) : best.slots;
	}
	return best;
}

/* Returns true if a node of unknown size may be large enough. An earlier daemon has found such a node for a job that it
 * let wait, but during an upgrade that node is not heard until it has the same protocol. */
static bool awaits_gossip(const struct tracked *t)
{
	const struct node *n = t->node;
	bool just_started = clock_mono_ns() < n->started_ns + HEARD_NS, accepted_before = t->turn_ns < n->started_ns;

	for (const struct peer *p = n->peers; p && (just_started || accepted_before); p = p->next) {
		const struct vacancy *v = find(n->vacancies, p->name, 0);

		if (!p->left && (!v || !v->most))
			return true;
	}
	return false;
}

int vacancies_refuse(const struct tracked *t, struct err *e)
{
	const char *which = choice(t) > 1 ? "the largest node" : "this node";
	struct vacancy best = largest(t);

	if (!t->claim.stays && awaits_gossip(t))
		return 0;
	if ((int64_t)t->claim.asked_bytes > best.most)
		return err_reason(e, REASON_NODE_FULL, -E2BIG, "a job of %s fits nowhere: %s can give it %s",
				  say_bytes(t->claim.asked_bytes).s, which, say_bytes((uint64_t)best.most).s);
	if (t->claim.asked_milli > best.slots)
		return err_reason(e, REASON_NODE_FULL, -E2BIG, "a job for %s processors fits nowhere: %s%s has %s",
				  say_milli(t->claim.asked_milli).s, which,
				  t->claim.asked_bytes ? " with enough memory" : "", say_milli((uint64_t)best.slots).s);
	return 0;
}

/* A size that no node can give is no reason to wait: the program has run all the same. */
static struct need need_of(const struct tracked *t)
{
	struct need need = claim_need(t);
	int64_t most = largest(t).most;

	if (need.kind == NEED_LEARNT && ((int64_t)need.bytes > most || need.bytes <= SMALL_BYTES))
		need.kind = NEED_GUESSED;
	if (need.kind == NEED_GUESSED)
		need.bytes = MIN(need.bytes, (uint64_t)MAX(most, 0) / 2);
	need.likely = MIN(need.likely, need.bytes);
	return need;
}

/* Others' load counts in whole processors. */
static int64_t free_milli(const struct vacancy *v)
{
	int64_t others = (MAX(v->load - v->ours_lately, 0) + 500) / 1000 * 1000;

	return MAX(v->slots - others, 0) - v->ours - v->reserved_milli;
}

/* Jobs that have stayed at home, although a host had a processor for them, still count against the whole. */
static bool cluster_has_processors(const struct tracked *t)
{
	const struct vacancy *v = t->node->vacancies->v;
	int64_t sum = 0;

	for (size_t i = 0; i < choice(t); i++)
		sum += v[i].takes ? free_milli(&v[i]) : 0;
	return !t->claim.asked_milli || sum >= t->claim.asked_milli;
}

static bool has_processors(const struct tracked *t, const struct vacancy *v)
{
	return v->takes && (!t->claim.asked_milli || free_milli(v) >= t->claim.asked_milli);
}

static bool has_room(const struct vacancy *v, uint64_t bytes)
{
	return v->room - v->reserved >= (int64_t)bytes;
}

/* A program that leaves before it has set itself up is slow at first. So while home is only in doubt, none does but a
 * large one that computes, and finds an idle host: once it has grown, its move may cost more than it saves. */
static bool leaves_early(const struct vacancy *home, const struct vacancy *v, struct need need)
{
	if (home->room + home->doubted - home->reserved < (int64_t)need.likely)
		return true;
	return (int64_t)need.likely > SMALL_BYTES && need.cpu_us >= WORTH_US && home->jobs * 1000 > home->slots &&
	       MAX(v->jobs * 1000, v->load) < 2 * v->slots;
}

static bool has_memory(const struct vacancy *home, const struct vacancy *v, struct need need)
{
	bool can_start = home->room + home->margin * 3 / 4 >= take_off(need.bytes);

	return has_room(v, need.bytes) && (has_room(home, need.bytes) || (can_start && leaves_early(home, v, need)));
}

/* Home, or else the host with the most room. *lacks: what would be missing where there are processors for it. */
static struct vacancy *choose(const struct tracked *t, struct need need, unsigned *lacks)
{
	struct vacancy *home = t->node->vacancies->v, *best = NULL;
	bool any = cluster_has_processors(t);

	*lacks = REASON_WAITS_CPU;
	for (struct vacancy *v = home; any && v < home + choice(t) && best != home; v++) {
		if (!has_processors(t, v))
			continue;
		*lacks = REASON_WAITS_MEMORY;
		if (has_memory(home, v, need) && (!best || v->room - v->reserved > best->room - best->reserved))
			best = v;
	}
	return best;
}

unsigned vacancies_take(struct tracked *t)
{
	struct vacancy *home = t->node->vacancies->v, *v;
	struct need need = need_of(t);
	struct claim *c = &t->claim;
	unsigned lacks;

	v = choose(t, need, &lacks);
	/* A guess is not worth a wait that no job's end would end. */
	if (!v && lacks == REASON_WAITS_MEMORY && need.kind == NEED_GUESSED && !t->node->claims->computes)
		v = home;
	if (!v)
		return lacks;
	(void)snprintf(c->to, sizeof(c->to), "%s", v == home ? "" : v->name);
	c->must_leave = v != home && !has_room(home, need.bytes);
	claims_begin(t);
	need = need_of(t);
	count_memory(v, need.bytes, 0);
	if (v != home)
		count_memory(home, c->must_leave ? (uint64_t)take_off(need.bytes) : need.bytes, 0);
	home->doubted += c->must_leave ? 0 : (int64_t)(need.bytes - need.likely);
	v->ours += c->asked_milli;
	v->jobs++;
	return REASON_NONE;
}

bool vacancies_reserve(const struct tracked *t)
{
	struct vacancy *home = t->node->vacancies->v, *best = NULL;
	int64_t bytes = (int64_t)need_of(t).bytes, milli = t->claim.asked_milli;

	for (struct vacancy *v = home; v < home + choice(t); v++) {
		if (v->takes && v->room + v->held >= bytes && (!milli || free_milli(v) + v->ours >= milli) &&
		    (!best || v->room > best->room))
			best = v;
	}
	if (best) {
		best->reserved = bytes;
		best->reserved_milli = milli;
	}
	return best;
}

void vacancies_unreserve(struct node *n)
{
	for (size_t i = 0; i < n->vacancies->n; i++)
		n->vacancies->v[i].reserved = n->vacancies->v[i].reserved_milli = 0;
}

/* ---- jobs that have begun ---------------------------------------------------------------------------------------- */

int vacancies_allow(const struct tracked *t, const char *to, struct err *e)
{
	struct node *n = t->node;
	const struct vacancy *v;
	int64_t has, bytes;

	if (!n->claims->begun_ns || vacancies_survey(n) < 0)
		return 0;
	v = find(n->vacancies, to, 0);
	has = (int64_t)move_memory_bytes(t);
	bytes = MAX((int64_t)claims_bytes(t), has);
	/* Of all else the node itself is the better judge. */
	if (!v || v->promised + v->reserved + bytes - has <= SMALL_BYTES || v->room + v->doubted - v->reserved >= bytes)
		return 0;
	return err_reason(e, REASON_NODE_FULL, -EBUSY, "it needs %s, but %s has %s beside what jobs will take there",
			  say_bytes((uint64_t)bytes).s, to, say_bytes((uint64_t)MAX(v->room - v->reserved, 0)).s);
}

bool vacancies_refused(const struct tracked *t)
{
	struct tracked *root = claims_refuge(t) ? tracked_find(t->node, t->family) : NULL;
	struct vacancy *v = root ? find(t->node->vacancies, root->claim.to, 0) : NULL, *best = NULL;
	int64_t bytes = root ? (int64_t)claim_need(root).likely : 0;

	if (!v)
		return false;
	v->refused_ns = clock_mono_ns() + REFUSED_NS;
	if (vacancies_survey(t->node) < 0)
		return false;
	for (size_t i = 1; i < t->node->vacancies->n; i++) {
		v = &t->node->vacancies->v[i];
		if (v->takes && v->room >= bytes && (!best || v->room > best->room))
			best = v;
	}
	if (best)
		(void)snprintf(root->claim.to, sizeof(root->claim.to), "%s", best->name);
	return best;
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds a host for a process that may spill, and memory for its store: home's first, then by keepers that of any node
 * with room (home/spill/keeper.h). Promise: a keeper that has to leave its node ends instead, and another takes its
 * pages. Must not: fill a node faster than gossip tells how full it is.
 */
#include "spilling.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "base/log.h"
#include "node/process/helpers.h"
#include "homecoming.h"
#include "move.h"
#include "node/core/json.h"
#include "node/core/node.h"
#include "node/process/processes.h"

#define STEP_NS (2 * NSEC_PER_SEC) /* between two shares of a keeper */
#define AFTER_END_NS (5 * NSEC_PER_SEC) /* in which gossip tells why a node wanted to be rid of one */
#define BLOCK_BYTES 65536.0

bool spilling_is_on(const struct tracked *t)
{
	return t->host[0] && t->shepherd && t->shepherd->spilling.heard_ns;
}

static void order_keeper(struct helper *h, int64_t pid, uint64_t most)
{
	struct wire_helper_keeper m = {pid, most};

	(void)!helper_send(h, NODE_FRAME(h->node, helper_keeper, &m), -1);
	h->spilling.not_before_ns = clock_mono_ns() + (pid && !most ? AFTER_END_NS : pid ? STEP_NS : NSEC_PER_SEC / 2);
}

bool spilling_ends_keeper(struct tracked *t)
{
	struct tracked *owner = t->keeps_for ? tracked_find(t->node, t->keeps_for) : nullptr;

	if (owner && owner->shepherd)
		order_keeper(owner->shepherd, t->pid, 0);
	return t->keeps_for;
}

static void on_keeper_moved(struct node *n, void *arg, const struct move_result *r)
{
	struct tracked *k = tracked_find(n, (pid_t)(intptr_t)arg);

	if (k && r->err.code)
		(void)spilling_ends_keeper(k);
}

/* A shepherd is its user's, who may name only a process of their own. nullptr: it has no host yet, or no longer. */
static struct tracked *look_after(struct tracked *t, const struct wire_keeper_state *state)
{
	struct tracked *k = state->pid <= INT32_MAX ? tracked_get(t->node, (pid_t)state->pid, nullptr) : nullptr;
	char to[NODE_NAME_MAX + 1];
	bool is_new;

	if (!k || k->ruid != t->ruid) {
		order_keeper(t->shepherd, state->pid, 0);
		return nullptr;
	}
	is_new = !k->keeps_for;
	k->keeps_for = t->pid;
	k->protection = (struct protection){.has_share = true};
	k->treat = TREAT_ALONE;
	if (tracked_has_host(k) || k->move)
		return k->move ? nullptr : k;
	if (!is_new || !policy_spill_host(t->node->policy, t->host, to) ||
	    !move_start(t->node, k, to, false, MOVE_KEEPER, on_keeper_moved, (void *)(intptr_t)k->pid, nullptr))
		(void)spilling_ends_keeper(k);
	return nullptr;
}

static void spread_store(struct tracked *t)
{
	struct spilling *s = &t->shepherd->spilling;
	uint64_t placed = 0, share;
	const struct wire_keeper_state *there = nullptr;
	char to[NODE_NAME_MAX + 1];
	bool settled = true;

	for (size_t i = 0; i < s->keepers_n; i++)
		placed += s->keepers[i].most;
	share = policy_keeper_share(t->node->policy, s->stored, placed, t->host, to);
	for (const struct wire_keeper_state *state = s->keepers; state < s->keepers + s->keepers_n; state++) {
		const struct tracked *k = look_after(t, state);

		settled &= k && (state->bytes + POLICY_KEEPER_LEAST > state->most);
		there = k && !strcmp(k->host, to) ? state : there;
	}
	if (!settled)
		s->not_before_ns = MAX(s->not_before_ns, clock_mono_ns() + NSEC_PER_SEC / 2);
	if (!share || clock_mono_ns() < s->not_before_ns)
		return;
	order_keeper(t->shepherd, there ? there->pid : 0, there ? there->most + share : 0);
}

void spilling_heard(struct helper *h, const struct wire_helper_spill *m)
{
	struct tracked *t = tracked_find(h->node, (pid_t)h->pid);
	struct wire_keeper_state *v = reallocarray(h->spilling.keepers, m->keepers.count + 1, sizeof(*v));
	struct spilling *s = &h->spilling;
	struct wire_list list = m->keepers;

	if (!v)
		return;
	s->keepers = v;
	for (s->keepers_n = 0; wire_keeper_state_next(&list, &v[s->keepers_n]);)
		s->keepers_n++;
	s->heard_ns = clock_mono_ns();
	s->absent = m->absent;
	s->stored = m->stored;
	if (s->heard_ns > s->travelled_ns + NSEC_PER_SEC / 2) {
		s->per_s = s->travelled_ns ? (m->travelled - s->travelled) * 1000 /
						 ((s->heard_ns - s->travelled_ns) / NSEC_PER_MSEC)
					   : 0;
		s->travelled = m->travelled;
		s->travelled_ns = s->heard_ns;
	}
	if (!t || t->shepherd != h || !t->host[0])
		return;
	homecoming_tell(t);
	spread_store(t);
}

static json_t *place_json(const char *node, uint64_t bytes)
{
	return json_pack("{s:s, s:I}", "node", node, "bytes", (json_int_t)bytes);
}

void spilling_json(const struct tracked *t, json_t *to)
{
	const struct spilling *s = spilling_is_on(t) ? &t->shepherd->spilling : nullptr;
	json_t *places;
	uint64_t kept = 0;

	if (!s)
		return;
	places = json_array();
	for (const struct wire_keeper_state *state = s->keepers; state < s->keepers + s->keepers_n; state++) {
		const struct tracked *k = tracked_find(t->node, (pid_t)state->pid);

		if (!k || !tracked_has_host(k) || !state->bytes)
			continue;
		kept += state->bytes;
		(void)json_array_append_new(places, place_json(k->host, state->bytes));
	}
	(void)json_array_insert_new(places, 0, place_json(t->node->name, s->stored - MIN(s->stored, kept)));
	(void)json_object_set_new(to, "spill",
				  json_pack("{s:I, s:f, s:o}", "bytes", (json_int_t)s->absent, "blocks_per_s",
					    tracked_has_host(t) ? (double)s->per_s / BLOCK_BYTES : 0.0, "places",
					    places));
}

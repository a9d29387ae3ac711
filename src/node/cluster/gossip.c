/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See gossip.h. */
#include "gossip.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include "members.h"
#include "peers.h"
#include "node/core/node.h"
#include "node/core/planner.h"

void gossip_to_peer(struct node *n, const struct policy_action *a, const struct policy_actions *all)
{
	struct peer *p = peer_get(n, a->node.name, a->node.address, a->node.port);
	struct wire_peer_gossip m = {.reply = a->node.ask > 0};
	unsigned k = m.reply ? 1 : all->n_window, i;
	struct wire_node_entry *entries;

	assert(a->type == POLICY_DO_GOSSIP);
	if (!p || !n->keys)
		return;
	entries = calloc(k + 1, sizeof(*entries));
	if (!entries)
		return;
	for (i = 0; i < k; i++)
		policy_to_wire(all->window[i], &entries[i]);
	if (m.reply)
		policy_to_wire(all->asked[a->node.ask - 1], &entries[k++]);
	m.entries = (struct wire_list){.items = entries, .count = k};
	/* If the node cannot be reached, the failure of its connection will report that. */
	(void)!peer_send(p, NODE_FRAME(n, peer_gossip, &m), nullptr);
	free(entries);
}

void policy_entry(struct node *n, const struct wire_node_entry *e, const char *from)
{
	struct policy_event ev = {.type = POLICY_EV_ENTRY, .now_ns = clock_mono_ns()};
	struct policy_node_view v;
	const struct peer *p;

	ev.entry = (struct policy_node){.port = e->port,
					.incarnation = e->incarnation,
					.seq = e->seq,
					.age_us = e->age_us,
					.state = e->state & ~(uint32_t)(POLICY_CUT | POLICY_FOREIGN),
					.cpus_milli = e->cpus_milli,
					.logical_milli = e->logical_milli,
					.speed = e->speed,
					.load_milli = e->load_milli,
					.export_milli = e->export_milli,
					.mem_total = e->mem_total,
					.mem_free = e->mem_free,
					.guests = e->guests};
	wire_str_copy(ev.entry.name, sizeof(ev.entry.name), e->name);
	wire_str_copy(ev.entry.address, sizeof(ev.entry.address), e->address);
	wire_str_copy(ev.entry.version, sizeof(ev.entry.version), e->version);
	ev.direct = from && !strcmp(ev.entry.name, from);
	p = peer_find(n, ev.entry.name);
	if (p && reach_none(p))
		ev.entry.state |= POLICY_CUT;
	if (WIRE_STATE_KIND(e->state) != MACHINE_KIND)
		ev.entry.state |= POLICY_FOREIGN;
	if (config_name_ok(ev.entry.name) && !members_removed(n, ev.entry.name))
		(void)policy_event(n, &ev, nullptr);
	/* The peer's connection may lead to an old address. */
	if (peer_find(n, ev.entry.name) && policy_node_find(n->policy, ev.entry.name, &v))
		(void)peer_get(n, ev.entry.name, v.node->address, v.node->port);
}

void gossip_from_peer(struct peer *p, const struct wire_peer_gossip *m)
{
	struct node *n = p->node;
	const struct policy_node *window[POLICY_WINDOW_MAX];
	struct wire_node_entry *entries, one;
	struct wire_peer_gossip answer = {.reply = 0};
	struct wire_list list = m->entries;
	unsigned i, k;

	while (wire_node_entry_next(&list, &one))
		policy_entry(n, &one, p->name);
	if (!m->reply)
		return;
	k = policy_freshest(n, window, policy_window_size(n->policy));
	entries = calloc(k ? k : 1, sizeof(*entries));
	if (!entries)
		return;
	for (i = 0; i < k; i++)
		policy_to_wire(window[i], &entries[i]);
	answer.entries = (struct wire_list){.items = entries, .count = k};
	(void)!peer_send(p, NODE_FRAME(n, peer_gossip, &answer), nullptr);
	free(entries);
}

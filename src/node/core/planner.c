/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See planner.h. */
#include "planner.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include "node.h"
#include "record.h"

/* Handles the actions that cannot wait: a verdict, and gossip, whose window is valid only until the planner's next
 * step. Returns false for all others. */
static bool take_at_once(struct node *n, const struct policy_action *a, const struct policy_actions *all,
			 struct policy_verdict *ret)
{
	switch (a->type) {
	case POLICY_DO_GOSSIP:
		n->hooks->gossip_due(n, a, all);
		return true;
	case POLICY_DO_ADMIT:
		if (ret) {
			ret->accept = a->admit.accept;
			ret->why = a->admit.why;
			ret->value = a->admit.value;
			ret->threshold = a->admit.threshold;
		}
		return true;
	case POLICY_DO_PLACE:
		if (ret) {
			(void)snprintf(ret->to, sizeof(ret->to), "%s", a->place.to);
			ret->offer_milli = a->place.offer_milli;
		}
		return true;
	default:
		return false;
	}
}

int policy_event(struct node *n, struct policy_event *ev, struct policy_verdict *ret)
{
	struct policy_actions all;
	unsigned i;
	int r;

	if (!n->policy)
		return -ENOENT;
	if (!buf_reserve(&n->actions, sizeof(all.a))) /* No action may be lost for want of memory. */
		return -ENOMEM;
	r = policy_step(n->policy, ev, &all);
	record_step(n, ev, r, &all);
	assert(r != 0 || all.n <= ARRAY_SIZE(all.a));
	for (i = 0; r == 0 && i < all.n; i++)
		if (!take_at_once(n, &all.a[i], &all, ret))
			(void)!buf_append(&n->actions, &all.a[i], sizeof(all.a[i]));
	return r;
}

bool policy_means_misfit(unsigned reason)
{
	return reason == REASON_NODE_NO_KERNEL || reason == REASON_NODE_VERSION || reason == REASON_NODE_CPU;
}

/* A target that cannot prepare any guest gives the same reasons, perhaps only for a moment. */
void policy_move_done(struct node *n, const struct policy_move *m)
{
	struct policy_event ev = {.type = POLICY_EV_MOVE_DONE, .now_ns = clock_mono_ns(), .move = *m};
	bool barred = m->reason == REASON_NODE_BLOCKED;
	bool is_refused = !m->ok && !m->target_fault;

	(void)policy_event(n, &ev, nullptr);
	if (!is_refused || !(barred || policy_means_misfit(m->reason)))
		return;
	ev = (struct policy_event){
	    .type = barred ? POLICY_EV_BARRED : POLICY_EV_MISFIT, .now_ns = ev.now_ns, .misfit.id = m->id};
	(void)snprintf(ev.misfit.name, sizeof(ev.misfit.name), "%s", m->to);
	(void)policy_event(n, &ev, nullptr);
}

unsigned policy_freshest(struct node *n, const struct policy_node **window, unsigned max)
{
	uint64_t now = clock_mono_ns();
	unsigned count = policy_window(n->policy, now, window, max);

	assert(count <= max);
	record_window(n, now, window, count, max);
	return count;
}

enum machine_kind policy_kind_of(const struct policy_node *node)
{
	return node->state & POLICY_FOREIGN ? WIRE_STATE_KIND(node->state) : MACHINE_KIND;
}

void policy_to_wire(const struct policy_node *from, struct wire_node_entry *to)
{
	*to = (struct wire_node_entry){.port = from->port,
				       .incarnation = from->incarnation,
				       .seq = from->seq,
				       .age_us = from->age_us,
				       .state = (from->state & ~(uint32_t)(POLICY_CUT | POLICY_FOREIGN)) |
						policy_kind_of(from) << WIRE_STATE_KIND_SHIFT,
				       .cpus_milli = from->cpus_milli,
				       .logical_milli = from->logical_milli,
				       .speed = from->speed,
				       .load_milli = from->load_milli,
				       .export_milli = from->export_milli,
				       .mem_total = from->mem_total,
				       .mem_free = from->mem_free,
				       .guests = from->guests,
				       .name = wire_str(from->name),
				       .address = wire_str(from->address),
				       .version = wire_str(from->version)};
}

unsigned policy_reason_number(unsigned why)
{
	const struct policy_why_info *info = policy_why_info(why);
	unsigned i;

	for (i = 0; info && i < 256; i++) /* The table is short, and the question rare. */
		if (reason_exists(i) && !strcmp(reason_name(i), info->reason))
			return i;
	return REASON_NONE;
}

uint32_t policy_treat_flag(unsigned treat)
{
	switch (treat) {
	case TREAT_CPU:
		return POLICY_PROC_CPU;
	case TREAT_IO:
		return POLICY_PROC_IO;
	case TREAT_ALONE:
		return POLICY_PROC_PINNED;
	default:
		return 0;
	}
}

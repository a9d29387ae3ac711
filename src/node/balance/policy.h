/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The daemon's side of src/policy: events in, actions out. */
#ifndef GODWIT_NODE_POLICY_H
#define GODWIT_NODE_POLICY_H

#include <stdint.h>
#include "machine.h"
#include "base/err.h"
#include "policy/policy.h"
#include "wire/wire.h"
#include "node/core/config.h"

struct helper;
struct node;
struct tracked;

[[nodiscard]] int policy_open(struct node *n, struct err *e);
/* Steps the policy. An admission or a placement is given back; other actions are carried out when the present callback
 * of the loop has returned. */
struct policy_verdict {
	bool accept;
	unsigned why; /* enum policy_why */
	int64_t value, threshold;
	char to[NODE_NAME_MAX + 1];
	uint32_t offer_milli; /* of a placement: for the offer */
};
int policy_event(struct node *n, struct policy_event *ev, struct policy_verdict *ret);
bool policy_means_misfit(unsigned reason); /* of a node: its Linux, its Godwit or its CPUs */
void policy_move_done(struct node *n, const struct policy_move *m); /* MOVE_DONE, and MISFIT or BARRED by its reason */
/* The freshest entries, as policy_window() gives them. */
unsigned policy_freshest(struct node *n, const struct policy_node **window, unsigned max);
void policy_guest_figures(struct helper *h); /* its agent has told new ones */
void policy_second(struct node *n, uint64_t dt_ns); /* SAMPLE, PROCESS..., TICK */
void policy_reconfigure(struct node *n);
/* from: whose connection it came on, nullptr if none; what a node says of itself is believed before what others say. */
void policy_entry(struct node *n, const struct wire_node_entry *e, const char *from);
enum machine_kind policy_kind_of(const struct policy_node *node);
void policy_to_wire(const struct policy_node *from, struct wire_node_entry *to);
unsigned policy_reason_number(unsigned why); /* number of reasons.def for an enum policy_why */
uint32_t policy_treat_flag(unsigned treat); /* enum policy_process_flag for an enum process_treat */
void policy_tell_crowding(struct helper *h); /* to an agent, which measures what calls cost */
void policy_process_gone(struct tracked *t); /* The planner forgets it, until it is reported again. */
int policy_register(struct tracked *t, enum policy_wait wait); /* t->request, as POLICY_EV_JOB */
void policy_process_id(const struct node *n, const struct tracked *t, struct policy_id *ret);

#endif

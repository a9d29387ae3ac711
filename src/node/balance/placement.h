/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where a program begins. */
#ifndef GODWIT_NODE_PLACEMENT_H
#define GODWIT_NODE_PLACEMENT_H

#include <stdint.h>
#include "policy/policy.h"
#include "node/core/config.h"

struct loop_watch;
struct tracked;

#define NODE_BEGUN_BYTES (16U << 20) /* what a program is placed by that has only begun */

/* What has been seen of a program that looks for its place. */
struct placement_look {
	uint64_t since_ns;
	unsigned tries, refused;
	bool asleep; /* at the last look */
	bool parent; /* it was seen with children */
	uint64_t run_ns; /* CPU time at the last look at its memory, or the count after that; 0: not yet */
	int64_t pages; /* it had at that look */
	bool steady; /* it had computed for a while without growing, or for long */
	struct policy_io io; /* what it has read and written, */
	uint64_t counted_ns; /* and its CPU time then: run_ns, once the launcher has answered */
	bool calls_bound; /* it hardly did anything else between the last two counts */
};

/* Of one process. */
struct placement {
	char wish[NODE_NAME_MAX + 1]; /* node or "best"; "": none */
	char old_comm[16]; /* its name before execve */
	uint64_t begun_ns; /* when `godwit run` had its turn; 0: it has not begun this process */
	bool warned; /* `godwit run` has said that the node cannot be had */
	struct placement_look look;
	struct loop_watch *timer; /* for the next look */
	struct loop_watch *age_timer; /* for looked_us, once it has its place and until samples tell */
	char counted_at[NODE_NAME_MAX + 1]; /* the policy has chosen that node for it, where it still is; "": none */
	uint32_t offer_milli; /* for that node */
	uint64_t chosen_in_ns; /* the time of the sample from which the policy took its load then */
	char begun[NODE_NAME_MAX + 1]; /* the wish once more, for a program that the one begun executes; "": none */
	unsigned again;
	bool last_move; /* the last one that was ordered for it was a placement */
};

/* It is about to execute its program, which is to go to the node `wish` ("best": the one that is best then; "": it
 * stays here). warned: its user knows that the node cannot be had. */
void placement_begin(struct tracked *t, const char *wish, bool warned);
bool placement_is_due(struct tracked *t); /* it computes here, and is likely to leave soon */
void placement_counted(struct tracked *t, const struct policy_io *io); /* it has made so many that read and write */
void placement_again(struct tracked *t); /* it came home as it has executed a program */
void placement_after_call(struct tracked *t); /* it came home to make a call */
void placement_child(struct tracked *t); /* one of a family has begun it */
void placement_accepted(struct tracked *t, const char *at); /* the node that the policy has chosen expects it */
void placement_leaves(struct tracked *t); /* its host is about to be forgotten */
void placement_ends_here(struct tracked *t); /* it is found to have ended */
void placement_ends_away(struct tracked *t); /* its shepherd is about to be forgotten */
void placement_forget(struct tracked *t); /* its wish ends, and no timer is left */

#endif

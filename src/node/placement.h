/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where a program begins. */
#ifndef GODWIT_NODE_PLACEMENT_H
#define GODWIT_NODE_PLACEMENT_H

#include "policy/policy.h"

struct node;
struct request;
struct tracked;

#define NODE_BEGUN_BYTES (16U << 20) /* what a program is placed by that has only begun */

/* Answers req now or later: then t executes its program, which goes to the node `wish` ("best": the one that is best
 * then; "": it stays here). */
void placement_register(struct request *req, struct tracked *t, const char *wish);
void placement_counted(struct tracked *t, const struct policy_io *io); /* it has made so many that read and write */
bool placement_is_loading(const struct tracked *t); /* modules, each of which would take trips */
void placement_again(struct tracked *t); /* it came home as it has executed a program */
void placement_after_call(struct tracked *t); /* it came home to make a call */
void placement_child(struct tracked *t); /* one of a family has begun it */
void placement_leaves(struct tracked *t); /* its host is about to be forgotten */
void placement_ends_here(struct tracked *t); /* it is found to have ended */
void placement_ends_away(struct tracked *t); /* its shepherd is about to be forgotten */
void placement_forget(struct tracked *t); /* before it is freed */
void placement_free(struct node *n); /* who waits begins here */

#endif

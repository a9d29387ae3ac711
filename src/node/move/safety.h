/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Would a process survive the death of its host? Its shepherd knows: docs/checkpoints.md. */
#ifndef GODWIT_NODE_SAFETY_H
#define GODWIT_NODE_SAFETY_H

#include <jansson.h>
#include "base/err.h"
#include "wire/wire.h"

struct helper;
struct node;
struct request;
struct tracked;

void safety_heard(struct helper *h, const struct wire_helper_safety *m);
void safety_due(struct helper *h, bool is_due); /* HELPER_CHECKPOINT_DUE */
void safety_give_turn(struct node *n, pid_t pid);
void safety_end(struct helper *h); /* the shepherd has gone */
void safety_order(struct tracked *t, struct request *req); /* a checkpoint; answers as the method Checkpoint */
void safety_json(const struct tracked *t, json_t *to); /* adds `safe` and `safety` for one that has a host */

#endif

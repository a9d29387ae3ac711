/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Why a process is where it is. */
#ifndef GODWIT_NODE_EXPLAIN_H
#define GODWIT_NODE_EXPLAIN_H

#include <jansson.h>
#include <stddef.h>
#include "policy/policy.h"

struct helper;
struct node;
struct tracked;

/* Add to the row of a process why it is where it is, since when, and what it waits for. */
/* Returns the reason if the guest waits for memory at home, or else REASON_NONE. */
unsigned explain_awaits_home(const struct tracked *t, char *buf, size_t cap);
unsigned explain_frozen(const struct tracked *t, char *buf, size_t cap); /* of one on disk; returns the reason */
void explain_tracked(const struct node *n, struct tracked *t, json_t *row);
unsigned explain_stays_for(const struct node *n, const struct tracked *t); /* the reason of one that is at home */
/* Would it be said to stay at home for the loads, or for what the other nodes are like? */
bool explain_is_too_wide(const struct node *n, const struct tracked *t); /* its threads want more than home has */
bool explain_by_loads(const struct node *n, const struct tracked *t);
void explain_guest(const struct node *n, const struct helper *h, json_t *row);
void explain_second(struct node *n); /* after each sample */
/* How fast the process would be on `to`, times its speed on `from`, where it is; 0: not known. */
double explain_gain(const struct node *n, const struct tracked *t, const char *from, const char *to);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Accounts of where a family of `godwit run --report` has computed, and why at home.
 * Promise: other families cost one check of an empty list. Must not: outlive the daemon, or change a decision.
 */
#ifndef GODWIT_NODE_ACCOUNTS_H
#define GODWIT_NODE_ACCOUNTS_H

#include <jansson.h>
#include <stdint.h>
#include <sys/types.h>

struct node;
struct tracked;

/* Opens an account for a root whose parent waits for it and for nothing else. A second call does nothing. */
void accounts_open(struct tracked *root);
void accounts_second(struct node *n); /* Charges the time at home, after each sample. */
void accounts_away(struct tracked *t, uint64_t us); /* Charges so much more time to the process's host. */
/* Ends the root's account. Returns the field "report" of its last event, or nullptr if it has no account. */
json_t *accounts_close(struct node *n, pid_t root);
/* Adds the sentences and sums to an event's report, which the history does not store. */
void accounts_explain(json_t *event);
void accounts_free(struct node *n);

#endif

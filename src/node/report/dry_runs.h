/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds out what confines the processes that a user is watching. */
#ifndef GODWIT_NODE_DRY_RUNS_H
#define GODWIT_NODE_DRY_RUNS_H

#include <sys/types.h>

struct node;
struct tracked;

/* Starts the dry runs that are due for that user's processes, or for all. Returns true if their results are worth
 * waiting for. */
bool dry_runs_start(struct node *n, uid_t uid, bool all);
/* An order for the process waits while this is true. t may be nullptr. */
bool dry_run_is_under_way(const struct tracked *t);

#endif

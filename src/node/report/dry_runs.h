/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds out what confines the processes that somebody is watching. */
#ifndef GODWIT_NODE_DRY_RUNS_H
#define GODWIT_NODE_DRY_RUNS_H

#include <sys/types.h>

struct node;
struct tracked;

/* Begins the looks that are due at that user's processes, or at all. True: their results are worth waiting for. */
bool dry_runs_start(struct node *n, uid_t uid, bool all);
bool dry_run_is_under_way(const struct tracked *t); /* t may be nullptr. An order for the process waits for its end */

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What only Godwit knows about this node, for Prometheus.
 * Promise: names and labels stay; a look costs a walk over what is in memory, and starts nothing. Must not: name
 * users, processes or nodes.
 */
#ifndef GODWIT_NODE_METRICS_H
#define GODWIT_NODE_METRICS_H

#include <stdint.h>

#define METRICS_BUCKETS 9

struct helper;
struct loop_watch;
struct move_result;
struct node;
struct request;

struct metrics { /* since the daemon's start */
	uint64_t freezes[METRICS_BUCKETS]; /* moves that stood still for at most so long, each counted once */
	uint64_t freeze_us, bytes;
	uint64_t data_calls, other_calls, brought_home;
	struct loop_watch *watch; /* nullptr: nothing is served */
	int fd; /* of godwit-metrics */
};

void metrics_moved(struct node *n, const struct move_result *r); /* a move that was made */
void metrics_calls(struct helper *h); /* a shepherd has told new counts */
char *metrics_text(const struct node *n); /* the caller's; nullptr: out of memory */

/* metrics_server.c: has them served where the configuration says, before the daemon enters its filter. A failure is
 * logged. */
void metrics_open(struct node *n);
void metrics_close(struct node *n);
void method_metrics(struct request *req);

#endif

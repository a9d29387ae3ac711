/* SPDX-License-Identifier: GPL-2.0-or-later */
/* At home: holds the guests of a job, on all hosts together, to what the job may use here. */
#ifndef GODWIT_NODE_JOB_LIMITS_H
#define GODWIT_NODE_JOB_LIMITS_H

#include "node/process/processes.h"

struct peer;

/* The process is offered to p by the move mig: says what its job may use there. */
void job_limits_offer(struct tracked *t, const struct peer *p, struct wire_peer_offer *offer);
void job_limits_check(struct tracked *t); /* it is away, and its shepherd has told new figures */
void job_limits_second(struct node *n); /* tells hosts whose part of a job's processors has changed */

#endif

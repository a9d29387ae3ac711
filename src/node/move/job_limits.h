/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A home holds the guests of a job, on all hosts together, to what the job may use at home. */
#ifndef GODWIT_NODE_JOB_LIMITS_H
#define GODWIT_NODE_JOB_LIMITS_H

#include "node/process/processes.h"

struct peer;

/* Adds to the offer what the process's job may use on p. */
void job_limits_offer(struct tracked *t, const struct peer *p, struct wire_peer_offer *offer);
void job_limits_check(struct tracked *t); /* Checks the job's memory, after the shepherd has sent new figures. */
void job_limits_second(struct node *n); /* Tells the hosts whose part of a job's processors has changed. */

#endif

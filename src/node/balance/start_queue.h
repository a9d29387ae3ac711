/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The calls of `godwit run` that wait until the planner lets their jobs start. */
#ifndef GODWIT_NODE_START_QUEUE_H
#define GODWIT_NODE_START_QUEUE_H

#include <stddef.h>
#include "policy/policy.h"

struct node;
struct request;
struct tracked;

void start_queue_ask(struct request *req, struct tracked *t); /* for t->request; req is answered now or later */
void start_queue_start(struct node *n, pid_t pid); /* POLICY_DO_START */
void start_queue_refuse(struct node *n, const struct policy_action *a);
bool start_queue_has_jobs(const struct node *n);
unsigned start_queue_why(const struct tracked *t, char *buf, size_t cap); /* REASON_NONE: it does not wait */
void start_queue_second(struct node *n);
void start_queue_forget(struct tracked *t); /* before it is freed */
void start_queue_free(struct node *n); /* Jobs that wait for room are to ask again, and the others start here. */

#endif

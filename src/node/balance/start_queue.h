/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When `godwit run` may execute its program. */
#ifndef GODWIT_NODE_START_QUEUE_H
#define GODWIT_NODE_START_QUEUE_H

struct node;
struct request;
struct tracked;

/* Answers req now or later: then t executes its program, which goes to the node `wish` ("best": the one that is best
 * then; "": it stays here). */
void start_queue_ask(struct request *req, struct tracked *t, const char *wish);
void start_queue_forget(struct tracked *t); /* before it is freed */
void start_queue_free(struct node *n); /* who waits begins here */

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When `godwit run` may execute its program. */
#ifndef GODWIT_NODE_START_QUEUE_H
#define GODWIT_NODE_START_QUEUE_H

#include <stddef.h>
#include <stdint.h>

struct node;
struct request;
struct tracked;

enum start_patience {
	START_NOW,
	START_SOON, /* it waits a minute at most, while others leave */
	START_WITH_ROOM, /* and first for what its claim says, however long that takes */
};

struct start_queue *start_queue_new(void); /* NULL: out of memory */
/* Answers req now or later: then t executes its program, which goes to the node `wish` ("best": the one that is best
 * then; "": it stays here). since_ns: it has waited from then on with an earlier daemon; or 0. */
void start_queue_ask(struct request *req, struct tracked *t, const char *wish, enum start_patience patience,
		     uint64_t since_ns);
unsigned start_queue_why(const struct tracked *t, char *buf, size_t cap); /* REASON_NONE: it does not wait */
void start_queue_second(struct node *n);
void start_queue_forget(struct tracked *t); /* before it is freed */
void start_queue_free(struct node *n); /* who waits for room is to ask again; the others begin here */

#endif

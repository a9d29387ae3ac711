/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What moves.c, move_offer.c and move_count.c share: one move. */
#ifndef GODWIT_NODE_MOVE_H
#define GODWIT_NODE_MOVE_H

#include <sys/types.h>
#include "moves.h"

enum move_state { MOVE_MEASURE, MOVE_MEMORY, MOVE_OFFER, MOVE_LAUNCH, MOVE_ORDERED, MOVE_DONE, MOVE__MAX };

struct move {
	struct move *next;
	struct node *node;
	struct tracked *t; /* nullptr: the process has ended */
	pid_t pid;
	uint64_t start_time;
	char comm[16];
	uint64_t mig;
	enum move_state state;
	char from[NODE_NAME_MAX + 1], to[NODE_NAME_MAX + 1]; /* node names */
	bool home; /* `to` is this node */
	bool disk; /* `to` is HOST_DISK */
	bool look; /* dry run without a target */
	bool dry_run;
	enum move_cause cause;
	bool counted; /* the policy was told, and is to be told of the end */
	bool settled; /* the target keeps nothing for this move, or may be building: it is not told to forget it */
	bool met; /* meet_at_home() has given it a second shepherd; it gets no third */
	uint64_t link_id;
	uint8_t psk[64];
	size_t psk_len;
	struct launch *launch;
	struct loop_watch *deadline;
	json_t *refusals; /* dry run */
	move_fn fn;
	void *arg;
	struct err *at_once; /* while move_start() runs: a failure goes there, and to nobody else */
	bool *ended_at_once;
};

/* The connection to the target, known by gossip at least. nullptr: e says why there is none. */
struct peer *move_connect(struct node *n, const char *to, struct err *e);
int move_send_offer(struct move *m, struct peer *p, struct err *e);
void move_cancel_offer(struct move *m);

int move_count_begin(struct move *m, struct err *e); /* an error: home has no room for it */
void move_count_end(struct move *m, bool ok, bool target_fault, unsigned reason);

#endif

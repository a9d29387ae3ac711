/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Taking the node out of service. */
#ifndef GODWIT_NODE_DRAIN_H
#define GODWIT_NODE_DRAIN_H

#include "base/err.h"

struct node;

struct suspend *suspend_new(void); /* nullptr: out of memory */
[[nodiscard]] int drain_open(struct node *n, struct err *e); /* while the daemon may make files in the run directory */
void drain_load(struct node *n); /* after a restart */
enum drain_cause { DRAIN_ORDERED = 1, DRAIN_SLEEP = 2 /* the machine is about to */ };
void drain_set(struct node *n, unsigned causes, bool on);
[[nodiscard]] int drain_hold(struct node *n, struct err *e); /* until DRAIN_SLEEP is taken back: wire/hold.h */
void drain_second(struct node *n);
void drain_bring_home(struct node *n); /* some of its own processes; call it again until none is away */
/* Guests, processes away from home and commands of other nodes that are left. */
struct drain_left {
	unsigned n, unreachable; /* of them: whose other node does not answer */
	unsigned no_place; /* of them: for which no node has the memory */
	char text[300]; /* which they are, and why they have not left; becomes a part of sentences */
	bool full; /* there are others */
};
void drain_look(struct node *n, struct drain_left *ret);
void drain_look_at_guests(struct node *n, struct drain_left *l); /* adds only those to *l */
/* Is memory all that is lacking, apart from nodes that do not answer? Then waiting does not help. */
bool drain_lacks_memory(const struct drain_left *l);
bool drain_reported(const struct node *n); /* until then a new daemon does not know who is away and who is here */

#endif

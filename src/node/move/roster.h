/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The list of helpers that outlasts the daemon. */
#ifndef GODWIT_NODE_ROSTER_H
#define GODWIT_NODE_ROSTER_H

#include <sys/types.h>
#include "base/err.h"

struct helper;
struct node;

struct roster *roster_new(void); /* nullptr: out of memory */
[[nodiscard]] int roster_open_copy(struct node *n, struct err *e); /* before the daemon gives up root */
void roster_open(struct node *n); /* reads the previous daemon's; clients wait until its helpers are back */
void roster_close(struct node *n);
size_t roster_size(const struct node *n); /* at least as many as there are helpers */
[[nodiscard]] int roster_check(const struct node *n, pid_t pid,
			       struct err *e); /* is the process that connects a helper? */
bool roster_misses_hidden(const struct node *n); /* /proc hides one that it misses */
bool roster_misses_any(const struct node *n); /* a helper of an earlier daemon lives, but has not greeted */
void roster_greeted(struct helper *h); /* notes it; one that is back gets the names of its guest again */
bool roster_is_like_shepherd(pid_t pid); /* which is no proof */
void roster_signalled(struct node *n, pid_t sender); /* by HELPER_PROOF_SIGNAL */
void roster_note(const struct helper *h); /* its names have changed */

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pausing a process at home, unseen by its parent and its shell. */
#ifndef GODWIT_NODE_PAUSE_H
#define GODWIT_NODE_PAUSE_H

struct helper;
struct tracked;

/* Pauses a process at home for a minute, or renews that. A move takes the process as it is, and ends the pause. */
void pause_begin(struct tracked *t);
void pause_end(struct tracked *t); /* It is safe without a pause, and while t is being freed. */
/* Returns true while an order stands, also that of an earlier daemon. The process may run all the same: for a signal
 * that asks it to end, or because a debugger traces it. */
bool pause_is_on(const struct tracked *t);

void pause_shepherd_came(struct tracked *t);
void pause_shepherd_moved(struct helper *h);
void pause_shepherd_gone(struct helper *h); /* after moves_helper_lost() */

#endif

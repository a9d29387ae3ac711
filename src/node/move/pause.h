/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pausing a process at home, unseen by its parent and its shell. */
#ifndef GODWIT_NODE_PAUSE_H
#define GODWIT_NODE_PAUSE_H

struct helper;
struct tracked;

/* Pauses a process at home for a minute, or renews that. A move takes the process as it is, and ends the pause. */
void pause_begin(struct tracked *t);
void pause_end(struct tracked *t); /* It is safe without a pause, and while t is being freed. */

void pause_shepherd_came(struct tracked *t);
void pause_shepherd_moved(struct helper *h);
void pause_shepherd_gone(struct helper *h); /* after moves_helper_lost() */

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps what the planner has learnt about programs across restarts, in programs.json of the state directory. */
#ifndef GODWIT_NODE_PROGRAMS_H
#define GODWIT_NODE_PROGRAMS_H

struct node;

void programs_load(struct node *n); /* into a new planner */
void programs_save(struct node *n);
void programs_second(struct node *n); /* saves them now and then, if they have changed */

#endif

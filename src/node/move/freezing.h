/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Processes that are frozen on their home's disk, and when they run again. */
#ifndef GODWIT_NODE_FREEZING_H
#define GODWIT_NODE_FREEZING_H

#include "moves.h"

void freezing_done(struct tracked *t, enum move_cause cause, const char *from); /* it has just been frozen */
void freezing_second(struct node *n);

#endif

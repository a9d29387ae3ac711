/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The start of a shepherd that was forked for a child. */
#ifndef GODWIT_HOME_CHILD_START_H
#define GODWIT_HOME_CHILD_START_H

#include "home/core/shepherd.h"

/* Is called after the process has ended and been reaped. Tells the host if that was before its link was made. */
void child_end_unlinked(struct shepherd *s);
/* Turns a shepherd that has just been forked into that of the child. No other function may be in progress. */
void child_start_shepherd(struct shepherd *s);

#endif

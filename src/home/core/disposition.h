/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The dispositions of the process's signals. */
#ifndef GODWIT_HOME_DISPOSITION_H
#define GODWIT_HOME_DISPOSITION_H

#include "shepherd.h"

#define AHEAD_MOST 8 /* A thread may be sent this many signals that it has not answered by a call or a fault. */

enum disposition {
	DISPOSITION_IGNORE,
	DISPOSITION_TERMINATE,
	DISPOSITION_STOP,
	DISPOSITION_HANDLER,
	DISPOSITION_AT_HOME
};
bool signals_fatal_waits(const struct deputy *d);
/* Returns the earliest signal that the thread's own mask lets act, if that ends the process, or else 0. The deputy is
 * stopped, with all signals blocked. */
int signals_fatal_first(const struct deputy *d);
/* Returns a pending signal that ends the process, if the deputy holds another one only because too many are on their
 * way or because home has no free memory. Otherwise returns 0. */
int signals_fatal_behind_pile(const struct deputy *d);
/* Returns what the kernel does with the signal, given the actions in `facts`: signal(7). */
enum disposition disposition_of(const struct deputy *d, const struct inspect *facts, int sig);
/* Returns true if the thread has yet to answer AHEAD_MOST signals, so that no further one may be sent. */
bool signals_pile_up(const struct deputy *d);

#endif

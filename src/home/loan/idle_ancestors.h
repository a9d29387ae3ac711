/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Ancestors of the guest that only wait for its end, as the shell of a script does. */
#ifndef GODWIT_HOME_IDLE_ANCESTORS_H
#define GODWIT_HOME_IDLE_ANCESTORS_H

#include <stdint.h>
#include <sys/types.h>

/* Zeros: there are none. */
struct waiters {
	struct waiter {
		pid_t pid;
		uint64_t switches; /* of context, by the time it was found asleep */
	} v[12];
	unsigned found, n; /* the first n must sleep on */
	bool woken;
	uint64_t looked_ns;
};

struct waiters idle_ancestors_find(pid_t pid); /* from its parent upwards */
/* That process has the guest's pipe or file. True: it is one of them, and must sleep on. `all` may be nullptr. */
bool idle_ancestors_excuse(struct waiters *all, pid_t pid);
bool idle_ancestors_sleep(struct waiters *all); /* none has run since they were found, as of 10 ms ago */

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Ancestors of the guest that only wait for its end, as the shell of a script does. */
#ifndef GODWIT_HOME_WAITERS_H
#define GODWIT_HOME_WAITERS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/types.h>

/* Zeros: there are none. */
struct waiters {
	struct waiter {
		pid_t pid;
		uint64_t switches; /* of context, by the time it was found asleep */
	} v[12];
	unsigned n;
	bool woken;
	uint64_t looked_ns;
};

/* From the parent of `pid` up to the last one that has this end of the pipe: S_IRUSR or S_IWUSR. */
struct waiters waiters_find(pid_t pid, const struct stat *pipe, mode_t end);
bool waiters_have(const struct waiters *all, pid_t pid); /* `all` may be NULL */
bool waiters_sleep(struct waiters *all); /* none has run since they were found, as of 10 ms ago */

#endif

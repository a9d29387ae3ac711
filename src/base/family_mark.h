/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The mark that each member of a family bears, so that its daemon knows it without its parents.
 * Promise: it survives fork(), execve(), setsid(), a new environment, a new control group and a restart of the daemon.
 * Must not: change what the process may do.
 *
 * It is the soft limit on file locks. Every process inherits that, everybody may read it in /proc, and Linux has not
 * enforced it since version 2.4.24: getrlimit(2).
 */
#ifndef GODWIT_BASE_FAMILY_MARK_H
#define GODWIT_BASE_FAMILY_MARK_H

#include <stdint.h>
#include <sys/types.h>

#include "cleanup.h"

struct family_mark {
	pid_t root;
	unsigned treat; /* enum process_treat */
	uint32_t patience; /* seconds */
};

uint64_t family_mark_encode(struct family_mark m); /* below 2^53, so that any reader of JSON keeps it exact */
bool family_mark_decode(uint64_t limit, struct family_mark *ret); /* false: it is no mark */
bool family_mark_read(pid_t pid, struct family_mark *ret); /* false: it has none, or has ended */
/* pid 0: the caller. -EINVAL: its hard limit is lower; -EPERM: it is another user's. */
[[nodiscard]] int family_mark_set(pid_t pid, uint64_t mark);

#endif

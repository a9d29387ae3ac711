/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What users of other nodes get of this node's processors: all who have commands here get the same, however many
 * processes one of them has. The kernel does it, by a control group for each user.
 * Promise: a group is gone when nothing of its user runs. Where the kernel has no such groups, commands run without,
 * and who has more processes gets more. Must not: give anybody a limit; what the others leave, one user may have.
 */
#ifndef GODWIT_LAUNCH_SHARES_H
#define GODWIT_LAUNCH_SHARES_H

#include <sys/types.h>
#include "group.h"

/* Brings a process into the group of that user, whose name is that of `all` with the user's number. What the process
 * starts or has started is in it, too. -errno with e; -ENOTSUP: it is in it, but the group has no share of its own. */
[[nodiscard]] int shares_enter(const struct group *all, uid_t uid, pid_t pid, struct err *e);
/* Removes those groups in which nothing runs. -EBUSY: there are others. */
int shares_sweep(const struct group *all);

#endif

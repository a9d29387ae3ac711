/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whom the kernel kills first when memory runs out: /proc/PID/oom_score_adj, in thousandths of the memory, proc(5).
 * Promise: daemon, launcher, shepherds, zygotes and godwit-files come last, yet can be killed if nothing else is left.
 * Must not: be left in force for anything that runs a user's code.
 *
 * A child inherits the score, and also the lowest score that it may give itself: that which a process with
 * CAP_SYS_RESOURCE has written last. So the protection is ended while that capability is still there.
 *
 * Guests and keepers come first. Agents, commands of `godwit exec` and hooks have no protection, and systemd-oomd may
 * kill those commands. A sandbox without CAP_SYS_RESOURCE keeps the order by giving all other processes 250.
 */
#ifndef GODWIT_BASE_OOM_H
#define GODWIT_BASE_OOM_H

#include <sys/types.h>
#include "cleanup.h"

#define OOM_PROTECTED (-900)
#define OOM_FIRST 1000
/* By this variable the launcher tells an agent its score, as the zygote of which it is a fork is protected. */
#define OOM_VARIABLE "GODWIT_OOM_SCORE"

[[nodiscard]] int oom_read(pid_t pid, int *ret); /* pid 0: this process. 0 or -errno */
[[nodiscard]] int oom_set(int score); /* of this process. 0 or -errno; -EACCES: too low without CAP_SYS_RESOURCE */
/* Lowers this process's score to OOM_PROTECTED; a lower one stays. -errno: the kernel refuses, and a positive score has
 * become 0 if it allows that much. */
[[nodiscard]] int oom_protect(void);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The processors that guests may use: what the host allows each user's guests, what a job may use at its home, and what
 * the host allows each guest. Each is a control group within the one before it, if it has a limit. Agents are in none
 * of them, so that a guest that has used up its share can still be moved.
 *
 * In version 2 these groups are threaded: they share the processors, while memory counts for the group above.
 */
#ifndef GODWIT_LAUNCH_QUOTAS_H
#define GODWIT_LAUNCH_QUOTAS_H

#include <stdint.h>
#include <sys/types.h>
#include "group.h"

struct quotas { /* thousandths of a processor; 0: no limit */
	uint64_t user;
	char job[17]; /* "": none */
	uint32_t user_milli, job_milli, guest_milli;
};

/* all: the group of all guests, with the controller cpu. The processes that the agent has made go into their group, and
 * what they make begins there. -errno with e. */
[[nodiscard]] int quotas_hold(const struct group *all, const struct quotas *q, pid_t agent, struct err *e);
[[nodiscard]] int quotas_change_job(const struct group *all, const char *job, uint32_t cpu_milli, struct err *e);
/* Removes the groups that nobody lives in. -EBUSY: there are others. */
int quotas_sweep(const struct group *all);

#endif

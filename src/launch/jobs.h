/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a job may use at its home, its guests here get no more of: the processors. All guests of a job share one control
 * group with that limit. Their agents are not in it, so that a guest that has used up its share can still be moved.
 *
 * In version 2 these groups are threaded: they share the processors, while memory counts for the group above.
 */
#ifndef GODWIT_LAUNCH_JOBS_H
#define GODWIT_LAUNCH_JOBS_H

#include <stdint.h>
#include <sys/types.h>
#include "group.h"

/* all: the group of all guests, with the controller cpu. The processes that the agent has made go into the group of the
 * job, and what they make begins there. agent 0: the group gets that limit, if it is still there. -errno with e. */
int jobs_limit(const struct group *all, const char *job, uint32_t cpu_milli, pid_t agent, struct err *e) _must_check_;
/* Removes the groups that nobody lives in. -EBUSY: there are others. */
int jobs_sweep(const struct group *all);

#endif

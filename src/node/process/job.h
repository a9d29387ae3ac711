/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The job that a process of this node belongs to, as its control groups and its affinity have it. What limits this
 * daemon as well is the node's own limit, and no job's.
 */
#ifndef GODWIT_NODE_JOB_H
#define GODWIT_NODE_JOB_H

#include <stdint.h>
#include <sys/types.h>

#define JOB_NAME 16 /* hexadecimal digits */

struct job {
	char name[JOB_NAME + 1]; /* that of all processes that share the limit of processors; "": there is none */
	uint32_t cpu_milli; /* that they may use together */
	uint64_t memory; /* that it may have yet; UINT64_MAX: there is no limit */
	uint64_t memory_group; /* the same for all processes that share that limit; 0: there is none */
};

/* Texts of /proc/PID/cgroup, of the process and of the daemon; root: of all control groups, "/sys/fs/cgroup". */
void job_read(struct job *ret, const char *of, const char *own, const char *root);
/* The same for a process of this node, which is called `node`: no other node has a job of that name. */
void job_find(struct job *ret, const char *node, pid_t pid);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Data locality: a process is drawn to the node whose files it reads. */
#ifndef GODWIT_NODE_LOCALITY_H
#define GODWIT_NODE_LOCALITY_H

#include "node/core/config.h"
#include "policy/policy.h"

struct tracked;

/* A stretch of time in which a process reads files of one node. */
struct locality {
	char node[NODE_NAME_MAX + 1];
	uint64_t heard_ns; /* last */
	uint64_t bytes, opens; /* since it began */
	bool begun; /* the counts of the process at that moment are known: */
	struct policy_io io;
	uint64_t cpu_us;
	uint64_t not_before_ns; /* it was drawn lately, or that failed */
};

void locality_counted(struct tracked *t, const struct policy_io *io); /* what it has read and written in all */

#endif

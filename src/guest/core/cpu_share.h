/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether the guest gets its share of a processor. The agent has priority over it, and must not starve it. */
#ifndef GODWIT_GUEST_CPU_SHARE_H
#define GODWIT_GUEST_CPU_SHARE_H

#include "agent.h"

/* The last sample of cpu_share_is_starved() is kept here. It is zero at first. */
struct cpu_share {
	uint64_t sampled_ns;
	uint64_t ran_ns; /* The guest had used this much CPU time by then. */
};

/* Returns the CPU time in ns that the guest has used on this host, or 0 if the guest has ended. */
uint64_t agent_cpu_clock(const struct guest_process *proc);
/* Returns true if the guest is runnable, and has run for less than half of the time since the last sample. Samples are
 * at least 4 ms apart, and the result is false in between. */
bool cpu_share_is_starved(struct agent *a, uint64_t now_ns);
/* Starts the next sampling interval now. */
void cpu_share_restart(struct agent *a);

#endif

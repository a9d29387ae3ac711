/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a host does as its memory runs out. The daemon asks between two samples, as often as the kernel wakes it, and
 * gives fresh figures each time. Below the mark or at the bound, it sends GUEST for each guest and then SHORTAGE, which
 * the planner answers with EVICT. All sizes are bytes.
 *
 *   free memory of the host, in percent of all:
 *   below 6   a guest that spills gives back memory        (its budget; at least 48 MiB)
 *   above 5   new guests are let in                        (reserve_percent)
 *   below 3   a process is ushered to a better node        (usher_percent)
 *   below 2   a guest is sent home at once                 (the mark; at least 20 MiB, for that takes memory too)
 *   below 1   guests get no more: they wait                (the bound, the limit of their group; at least 16 MiB)
 */
#ifndef GODWIT_POLICY_HOST_MEMORY_H
#define GODWIT_POLICY_HOST_MEMORY_H

#include <stdint.h>

struct policy_host {
	uint64_t total, free;
	uint64_t growth; /* what the host's own processes are expected to take until its largest guest has left */
	bool is_at_bound; /* The guests' control group has reached its limit. */
	bool is_being_freed; /* A guest has just left, and the kernel has yet to free its memory. */
};

struct policy_guest {
	int64_t pid; /* This is any number but 0 by which the daemon finds the guest again. */
	uint64_t bytes, earlier_bytes; /* now, and some seconds ago */
	bool is_leaving;
	bool waits; /* at the bound */
};

uint64_t policy_host_mark(const struct policy_host *host);
uint64_t policy_host_bound(const struct policy_host *host, uint64_t used_by_guests);
/* Returns the memory that one of `sharers` guests that spill may keep. `most` is its administrator's limit. */
uint64_t policy_spill_budget(const struct policy_host *host, uint64_t has, uint64_t most, uint64_t sharers);

#endif

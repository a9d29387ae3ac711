/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls on shared mappings that the host's kernel would not make as home's does. */
#ifndef GODWIT_GUEST_SHARED_MAPS_H
#define GODWIT_GUEST_SHARED_MAPS_H

#include "guest/core/agent.h"

/* The guest has arrived, and its mappings lie below mmap_base. The filter is to ask for mprotect() in ret_read_only. */
void shared_maps_begin(const struct agent *a, uint64_t mmap_base, struct sysc_range ret_read_only[static 2]);
struct sysc_range shared_maps_memory(const struct agent *a); /* The filter is to ask for changes of mappings there. */
struct sysc_range shared_maps_area(void); /* A new shared mapping of a file must lie there. */
bool shared_maps_need_home(const struct agent *a, unsigned nr, const uint64_t args[6]);

#endif

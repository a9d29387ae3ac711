/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether this host's kernel grants a large allocation. */
#ifndef GODWIT_GUEST_ALLOCATIONS_H
#define GODWIT_GUEST_ALLOCATIONS_H

#include <stdbool.h>
#include <stdint.h>

/* Of a call that the host's kernel would make. True also for one that allocates little or nothing. */
bool allocation_fits(unsigned nr, const uint64_t args[6]);

#endif

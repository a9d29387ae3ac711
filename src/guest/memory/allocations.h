/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether this host's kernel grants an allocation that is large, or of a new kind. */
#ifndef GODWIT_GUEST_ALLOCATIONS_H
#define GODWIT_GUEST_ALLOCATIONS_H

#include <stdint.h>
#include <sys/types.h>

/* Of a call that the host's kernel would make. Each true counts as a try to go home. */
bool allocation_needs_home(unsigned nr, const uint64_t args[6]);

/* MAP_DROPPABLE, in which glibc 2.41 and Go 1.24 keep the state of getrandom(). A move makes ordinary memory of it,
 * which a child still finds empty. */
bool allocation_is_droppable(unsigned nr, const uint64_t args[6]);
/* False for that kind on Linux before 6.11. */
bool allocation_is_known(unsigned nr, const uint64_t args[6]);
/* Would the guest then have more than this kernel can search? image/sparse.h */
bool allocation_is_too_vast(unsigned nr, const uint64_t args[6], pid_t guest, int pagemap_fd);

#endif

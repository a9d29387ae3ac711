/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest maps a file. */
#ifndef GODWIT_GUEST_MAP_H
#define GODWIT_GUEST_MAP_H

#include "guest/core/agent.h"

/* Sends the mmap() of a file home. Returns 1, 0 if the guest has to make the call at home, or -errno. */
[[nodiscard]] int agent_map_begin(struct guest_thread *g, const struct seccomp_notif *req);
/* Handles MAPPED. */
[[nodiscard]] int agent_mapped(struct agent *a, const uint8_t *body, size_t n);
/* Completes the call with home's result, which is the address or an error. `g` may be gone afterwards. */
[[nodiscard]] int agent_map_end(struct guest_thread *g, int64_t ret);
/* Returns the address below which new mappings go. */
uint64_t agent_mmap_base(const struct agent *a, const struct image_maps *m);

#endif

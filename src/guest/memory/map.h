/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest maps a file. */
#ifndef GODWIT_GUEST_MAP_H
#define GODWIT_GUEST_MAP_H

#include "guest/core/agent.h"

/* 1: home was asked; 0: the guest has to make the call at home. */
int agent_map_begin(struct guest_thread *g, const struct seccomp_notif *req) _must_check_;
int agent_mapped(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* MAPPED */
/* Home has answered: the address, or why not. g may be gone afterwards. */
int agent_map_end(struct guest_thread *g, int64_t ret) _must_check_;
uint64_t agent_mmap_base(const struct agent *a, const struct image_maps *m); /* New mappings go below it. */
/* Is a file about to come to lie there? Its pages are not to be asked for yet. */
bool agent_map_pending(const struct agent *a, uint64_t addr);

#endif

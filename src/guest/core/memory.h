/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Memory of the guest, made present first. */
#ifndef GODWIT_GUEST_MEMORY_H
#define GODWIT_GUEST_MEMORY_H

#include "agent.h"

int agent_mem_read(void *ctx, uint64_t addr, void *p, size_t n);
/* The same for what the call at hand points to. Several parts may look at its path, which is read only once. */
int agent_read_argument(void *ctx, uint64_t addr, void *p, size_t n);
void agent_forget_arguments(void); /* another call is at hand */
int agent_mem_write(void *ctx, uint64_t addr, const void *p, size_t n);
bool agent_mem_writable(void *ctx, uint64_t addr, size_t n);
void agent_mem_fetch(struct agent *a, uint64_t addr, size_t n); /* what of it has yet to come, as far as that exists */
/* Waits a moment for memory. False: some seconds have gone by since the first failure. *until is 0 at first. */
bool agent_bear_shortage(uint64_t *until);
bool agent_may_retry(int error, uint64_t *until); /* the same after -ENOMEM, and without the wait after -EAGAIN */
bool agent_in_file_range(const struct agent *a, uint64_t addr, uint64_t len);
int agent_query_mapping(struct agent *a, uint64_t addr, struct image_vma *ret) _must_check_; /* as maps_query() */
bool agent_has_page(struct agent *a, uint64_t addr); /* can it be accessed without waiting for us? */
/* Before pages of a file are put anywhere. The kernel refuses them where the guest has unmapped the file, unless memory
 * lies there by now that a userfaultfd watches, as for pre-copy and post-copy. */
int agent_check_file_ranges(struct agent *a) _must_check_;
/* Has the guest memory with one of these flags in [start,end)? For kinds that only home makes: VMA_NAMELESS and
 * VMA_LOCKED. */
bool agent_has_kind(const struct agent *a, uint32_t flags, uint64_t start, uint64_t end);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Access to a process's memory, which fetches missing pages first. Each `ctx` is a struct guest_process. */
#ifndef GODWIT_GUEST_MEMORY_H
#define GODWIT_GUEST_MEMORY_H

#include "guest/core/agent.h"

int agent_mem_read(void *ctx, uint64_t addr, void *p, size_t n);
/* Reads what an argument of the current call points to. Several parts may examine its path, which is read only once. */
int agent_read_argument(void *ctx, uint64_t addr, void *p, size_t n);
/* Drops that copy before the next call. */
void agent_forget_arguments(void);
int agent_mem_write(void *ctx, uint64_t addr, const void *p, size_t n);
bool agent_mem_writable(void *ctx, uint64_t addr, size_t n);
/* Fetches the missing pages of the range, as far as they exist. */
void agent_mem_fetch(struct guest_process *proc, uint64_t addr, size_t n);
/* Waits briefly for free memory. Returns false once some seconds have passed since the first failure. *until must be 0
 * at first. */
bool agent_wait_for_memory(uint64_t *until);
/* Does the same after -ENOMEM, and without the wait after -EAGAIN. Returns false for other errors. */
bool agent_may_retry(int error, uint64_t *until);
bool agent_in_file_range(const struct guest_process *proc, uint64_t addr, uint64_t len);
/* Finds a mapping of the guest, and returns as maps_query() does. */
[[nodiscard]] int agent_query_mapping(struct guest_process *proc, uint64_t addr, struct image_vma *ret);
/* Returns true if the page can be accessed without the agent's help. */
bool agent_has_page(struct guest_process *proc, uint64_t addr);
/* Must precede the installation of a file's pages. The kernel refuses them where the guest has unmapped the file, but
 * not if memory under a userfaultfd lies there by now, as during pre-copy and post-copy. */
[[nodiscard]] int agent_check_file_ranges(struct guest_process *proc);
/* Returns true if a mapping in [start, end) has one of these flags. This works for the kinds that only home creates:
 * VMA_NAMELESS and VMA_LOCKED. */
bool agent_has_kind(const struct guest_process *proc, uint32_t flags, uint64_t start, uint64_t end);
/* Reads a byte of code for a struct trap_code, whose argument is the process. The processor has just read the
 * instruction, so its bytes are present unless another thread has removed them since. */
bool agent_read_code(void *arg, uint64_t addr, uint8_t *ret);

#endif

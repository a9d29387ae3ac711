/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Page faults of the guest in memory that comes from files. */
#ifndef GODWIT_GUEST_FILE_PAGES_H
#define GODWIT_GUEST_FILE_PAGES_H

#include "guest/core/agent.h"

struct file_pages *file_pages_new(void); /* nullptr: out of memory */
void file_pages_forget_maker(struct agent *a); /* in the agent of a child: no answer is for us */
/* Starts to serve the guest's page faults. The link must be up, as the pages come by it. */
[[nodiscard]] int agent_serve_faults(struct agent *a);
void agent_on_fault(void *arg, int fd, uint32_t events); /* `arg` is the struct guest_process. */
/* Every fault that still waits is made again: another agent may have taken it, and ended. */
void agent_fault_again(struct agent *a);
/* Copies one run into the guest; pages that are there or whose range is gone are left out. -EAGAIN: its mappings are
 * just changing, the descriptor may have news of that; -ENOMEM. Both may be tried again with the whole run. */
[[nodiscard]] int agent_install(int uffd, uint64_t mode, uint64_t addr, const uint8_t *data, size_t n);
/* 0: home will answer; 1: this node had the page. */
[[nodiscard]] int agent_request_pages(struct guest_process *proc, uint64_t addr);
/* Returns true if home has been asked for the page, and has yet to answer. */
bool file_page_is_awaited(struct guest_process *proc, uint64_t addr);
[[nodiscard]] int agent_page_reply(struct agent *a, const uint8_t *body, size_t n);
/* A young process ends: pages that are on their way to it go nowhere. */
void file_pages_forget(struct guest_process *proc);

#endif

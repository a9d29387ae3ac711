/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Threads take turns at mapping files and at making processes. */
#ifndef GODWIT_GUEST_FORK_LOCK_H
#define GODWIT_GUEST_FORK_LOCK_H

#include "guest/core/agent.h"

/* Before the mmap() of a file, or a call that makes a process, goes home. 1: it is put off; 0: it may go. -errno */
[[nodiscard]] int fork_lock_wait(struct guest_thread *g, const struct seccomp_notif *req);

#endif

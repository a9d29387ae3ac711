/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The child in which a guest will be built shuts itself in, and its agent hears how that went. */
#ifndef GODWIT_GUEST_FENCE_H
#define GODWIT_GUEST_FENCE_H

#include <stdint.h>
#include <sys/types.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "syscalls/syscalls.h"

#define FENCE_MEMFD SYSC_DIRECT_FDS /* lower numbers are home's to give out; the next is for stub/windows.c */
#define FENCE_UFFDS 3 /* for files' ranges, for post-copy, and for spilling */

uid_t fence_choose_uid(void);
/* In the child. It keeps memfd as FENCE_MEMFD, reports by sock (SOCK_SEQPACKET), and waits to be taken apart. */
[[noreturn]] void fence_child(int memfd, int sock, uid_t uid);
/* In the agent, with the other end of sock. The caller owns the child's userfaultfds, also after an error. */
[[nodiscard]] int fence_await(int sock, int *const ret_uffds[static FENCE_UFFDS], uint64_t deadline_ns, struct err *e);
const char *fence_namespace_error(int error); /* of unshare(2), in words */

#endif

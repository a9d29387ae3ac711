/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The buffers of a read or write of the guest. */
#ifndef GODWIT_GUEST_IOVEC_H
#define GODWIT_GUEST_IOVEC_H

#include <limits.h>
#include <linux/types.h>
#include <sys/uio.h>

#include "guest/core/agent.h"

struct places {
	struct iovec v[IOV_MAX];
	size_t n;
	uint64_t bytes; /* The total is no more than one call can transfer. */
};

/* Collects the call's buffers. Returns false if home's kernel has to judge the arguments. */
bool iovecs_of(struct agent *a, const __u64 args[6], bool vector, struct places *ret);
bool iovecs_are_writable(struct agent *a, const struct places *p);
/* Reads `n` bytes of the buffers from offset `done` on, which must exist. Returns 0 or -EFAULT. */
[[nodiscard]] int iovecs_get(struct agent *a, const struct places *p, uint64_t done, void *to, uint64_t n);
typedef int (*iovec_fn)(void *proc, uint64_t addr, void *p, size_t n);
/* Copies in either direction, by a function that copies one buffer. */
[[nodiscard]] int iovecs_copy(struct guest_process *proc, const struct places *p, uint64_t done, struct iovec ours,
			      iovec_fn copy);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where a read of the guest puts what it gets, or a write takes it from. */
#ifndef GODWIT_GUEST_IOVEC_H
#define GODWIT_GUEST_IOVEC_H

#include <limits.h>
#include <linux/types.h>
#include <sys/uio.h>

#include "agent.h"

struct places {
	struct iovec v[IOV_MAX];
	size_t n;
	uint64_t bytes; /* of all, which is no more than one call transfers */
};

bool iovecs_of(struct agent *a, const __u64 args[6], bool vector, struct places *ret); /* false: home's to judge */
bool iovecs_are_writable(struct agent *a, const struct places *p);
/* The call's n bytes from `done` on, which it must have. -EFAULT. */
int iovecs_get(struct agent *a, const struct places *p, uint64_t done, void *to, uint64_t n) _must_check_;
typedef int (*iovec_fn)(void *agent, uint64_t addr, void *p, size_t n);
/* The same in either direction, by a function for one buffer. */
int iovecs_copy(struct agent *a, const struct places *p, uint64_t done, struct iovec ours, iovec_fn copy) _must_check_;

#endif

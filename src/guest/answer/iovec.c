/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The buffers of a read or a write, as one run of bytes.
 * Promise: the run ends where the kernel would stop. Must not: judge a call whose arguments the kernel may refuse.
 */
#include "iovec.h"
#include "guest/memory/access.h"

#include <sys/param.h>

#define TRANSFER_MOST 0x7ffff000ULL /* read(2) and write(2) transfer at most this much. */

/* The kernel reads the vector once. The agent reads it again after the call has waited, and may have filled a buffer by
 * then. */
static bool covers_vector(const struct iovec *v, const __u64 args[6])
{
	uint64_t at = (uintptr_t)v->iov_base;

	return v->iov_len && at < args[1] + args[2] * sizeof(*v) && args[1] < at + v->iov_len;
}

bool iovecs_of(struct agent *a, const __u64 args[6], bool vector, struct places *ret)
{
	ret->n = vector ? args[2] : 1;
	ret->bytes = 0;
	ret->v[0] = (struct iovec){(void *)(uintptr_t)args[1], args[2]};
	if (vector &&
	    (!ret->n || ret->n > IOV_MAX || agent_mem_read(&a->guest, args[1], ret->v, ret->n * sizeof(*ret->v)) < 0))
		return false;
	for (struct iovec *v = ret->v; v < ret->v + ret->n; v++) {
		bool in_range = v->iov_len <= IMAGE_TASK_END && (uintptr_t)v->iov_base <= IMAGE_TASK_END - v->iov_len;

		if (!in_range || (vector && covers_vector(v, args)))
			return false;
		v->iov_len = MIN(v->iov_len, TRANSFER_MOST - ret->bytes);
		ret->bytes += v->iov_len;
	}
	return true;
}

bool iovecs_are_writable(struct agent *a, const struct places *p)
{
	for (const struct iovec *v = p->v; v < p->v + p->n; v++) {
		if (v->iov_len && !agent_mem_writable(&a->guest, (uintptr_t)v->iov_base, v->iov_len))
			return false;
	}
	return true;
}

int iovecs_copy(struct guest_process *proc, const struct places *p, uint64_t done, struct iovec ours, iovec_fn copy)
{
	int r = 0;

	for (const struct iovec *v = p->v; r == 0 && ours.iov_len; v++) {
		uint64_t part;

		if (done >= v->iov_len) {
			done -= v->iov_len;
			continue;
		}
		part = MIN(v->iov_len - done, ours.iov_len);
		r = copy(proc, (uintptr_t)v->iov_base + done, ours.iov_base, part);
		ours = (struct iovec){(uint8_t *)ours.iov_base + part, ours.iov_len - part};
		done = 0;
	}
	return r;
}

int iovecs_get(struct agent *a, const struct places *p, uint64_t done, void *to, uint64_t n)
{
	return iovecs_copy(&a->guest, p, done, (struct iovec){to, n}, agent_mem_read);
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* In the place of src/guest/cache: a cache that never has an answer. */
#include "guest/cache/cache.h"
#include "guest/answer/answer.h"

struct cache {
	char nothing;
};

struct cache *cache_new(void)
{
	static struct cache none;

	return &none;
}

void cache_note_call(struct guest_thread *g, const struct seccomp_notif *req)
{
}

int cache_serve(struct guest_thread *g, const struct seccomp_notif *req)
{
	return CALL_PASSES;
}

int cache_before_trip(struct guest_thread *g, const struct seccomp_notif *req)
{
	return 0;
}

void cache_replied(struct guest_thread *g, int64_t ret, const struct buf *segments)
{
}

int cache_leave(struct agent *a)
{
	return 0;
}

int cache_message(struct agent *a, const struct wire_header *h, const uint8_t *body)
{
	return 0;
}

bool cache_size_of(const struct agent *a, int fd, uint64_t *ret)
{
	return false;
}

void cache_forget_inode(struct agent *a, uint64_t inode)
{
}

/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pages of a task, read and put on the link. What capture.c, postcopy.c and precopy.c of this folder have in common.
 * Promise: zero pages cost a few bytes or nothing. Must not: be included from elsewhere; decide which pages travel.
 */
#ifndef GODWIT_IMAGE_SEND_H
#define GODWIT_IMAGE_SEND_H

#include "capture.h"

#define SEND_BATCH_PAGES (CAPTURE_BATCH / IMAGE_PAGE)
#define SEND_RUNS_MAX 1024 /* in a message that has only places of pages */

struct sender {
	struct capture *c;
	struct link *link;
	struct err *e;
	bool zeros; /* zero pages must be said: the target would otherwise have something else there */
	bool ahead; /* the source runs on: PRECOPY_PAGES instead of IMAGE_PAGES */
	bool tracked; /* -EFAULT for memory that is not tracked: it has just taken the place of what was there */
	uint8_t *batch; /* CAPTURE_BATCH bytes */
};

/* As tracee_read(), for pages that are to travel. */
[[nodiscard]] int send_read(const struct capture *c, uint64_t addr, uint8_t *to, uint64_t pages);
/* ctx: the sender; a pages_fn. */
[[nodiscard]] int send_pages(void *ctx, uint64_t addr, uint64_t pages);
/* Waits until the link has taken what is queued: all of it, or enough that memory does not grow. */
[[nodiscard]] int send_flush(const struct capture *c, struct link *link, bool all, struct err *e);

/* Is there so much memory that it is worth a special way? */
bool send_is_big(const struct capture *c, uint64_t start, uint64_t end);

/* postcopy.c. Names the big mappings, which follow later, and sends only what the guest needs at once. The others are
 * left to the caller: left[i] says whether mapping i was one of them. */
[[nodiscard]] int postcopy_leave(struct sender *s, const struct image_threads *threads, bool *left);

/* postcopy.c. Of memory that the source has not got whole, only what it has written; the target has the rest. */
[[nodiscard]] int postcopy_send_written(struct sender *s, uint64_t start, uint64_t end);

/* precopy.c. The pages of n anonymous mappings side by side, but for those that the target has and that have not
 * changed since. */
[[nodiscard]] int precopy_send_rest(struct sender *s, const struct image_vma *v, size_t n);

#endif

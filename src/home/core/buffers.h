/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The buffers of the call that a deputy makes for its guest. */
#ifndef GODWIT_HOME_BUFFERS_H
#define GODWIT_HOME_BUFFERS_H

#include "deputy.h"

/* Returns true if the buffers fit without stopping the deputy for more memory. */
bool buffers_fit(const struct deputy *d);
/* Lays the request out in the deputy's memory. Fails with -ENOMEM if the deputy cannot have enough. */
[[nodiscard]] int buffers_place(struct deputy *d);
[[nodiscard]] int buffers_collect(struct deputy *d, int64_t ret); /* Appends what the call has written to d->answer. */
/* Copies the first n bytes of an argument, as the guest has sent them. Returns false if it has not sent them. */
bool buffers_peek(const struct deputy *d, unsigned arg, void *p, size_t n);
/* Returns a string argument as the guest has sent it, or nullptr. */
const char *buffers_string(const struct deputy *d, unsigned arg);
/* Returns true if a restart block that the same call has left with `args` points to the present buffers. */
bool buffers_are_those_of(const struct deputy *d, const uint64_t args[6]);
/* Finds the range that the running call uses at the guest's own address. Returns false if there is none. */
bool buffers_in_place(const struct deputy *d, uint64_t *start, uint64_t *end);
/* Finds a page of the deputy for the shepherd's own calls. The buffers of the guest's call are not touched. */
[[nodiscard]] int buffers_aside(struct deputy *d, uint64_t *ret);
/* Returns true if v is exactly the scratch memory of a deputy. */
bool buffers_is_scratch(const struct shepherd *s, const struct image_vma *v);
bool buffers_overlap_scratch(const struct shepherd *s, uint64_t start, uint64_t end);
/* These two are used before the guest's memory takes [start, end) in the deputy. If no call needs scratch memory there,
 * that memory is forgotten, and the next call maps it elsewhere. */
bool buffers_scratch_is_used(const struct shepherd *s, uint64_t start, uint64_t end);
void buffers_forget_scratch(struct shepherd *s, uint64_t start, uint64_t end);
/* Unmaps the scratch memory. The deputy is stopped, with all signals blocked. */
[[nodiscard]] int buffers_drop(struct deputy *d);

#endif

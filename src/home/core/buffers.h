/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The buffers of the call that a deputy makes for its guest. */
#ifndef GODWIT_HOME_BUFFERS_H
#define GODWIT_HOME_BUFFERS_H

#include "deputy.h"

bool buffers_have_room(const struct deputy *d); /* more is had only while the deputy stands */
int buffers_place(struct deputy *d) _must_check_; /* lays the request out in the deputy's memory; -ENOMEM */
int buffers_collect(struct deputy *d, int64_t ret) _must_check_; /* appends what the call has written to d->answer */
/* Copies the first n bytes of an argument, as the guest has sent them. False: it has sent none. */
bool buffers_peek(const struct deputy *d, unsigned arg, void *p, size_t n);
const char *buffers_string(const struct deputy *d, unsigned arg); /* The same for a string; nullptr: there is none. */
/* Does a restart block that the same call has left with these arguments point to them? */
bool buffers_are_those_of(const struct deputy *d, const uint64_t args[6]);
/* What the call that the deputy is in uses at the guest's own address. False: nothing. */
bool buffers_in_place(const struct deputy *d, uint64_t *start, uint64_t *end);
/* Memory of the deputy for a question of ours, a page; what a call has left in its own is not touched. */
int buffers_aside(struct deputy *d, uint64_t *ret) _must_check_;
bool buffers_is_scratch(const struct shepherd *s, const struct image_vma *v); /* of any deputy, and nothing else */
bool buffers_overlap_scratch(const struct shepherd *s, uint64_t start, uint64_t end);
/* Before the guest's own memory takes [start, end) in the deputy: does a call need scratch memory there? If none does,
 * it is forgotten, and the next call gets it somewhere else. */
bool buffers_scratch_is_used(const struct shepherd *s, uint64_t start, uint64_t end);
void buffers_forget_scratch(struct shepherd *s, uint64_t start, uint64_t end);
int buffers_drop(struct deputy *d) _must_check_; /* its scratch memory; it stands, with all signals blocked */

#endif

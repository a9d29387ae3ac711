/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Questions about names that are answered here. The functions are those of cache.h. */
#ifndef GODWIT_GUEST_CACHE_ATTRIBUTES_H
#define GODWIT_GUEST_CACHE_ATTRIBUTES_H

#include "guest/core/threads.h"
#include "syscalls/question.h"

struct names *attributes_new(void); /* nullptr: out of memory */
void attributes_note_call(struct names *n, const struct agent *a, const struct seccomp_notif *req);
[[nodiscard]] int attributes_serve(struct names *n, struct agent *a, const struct seccomp_notif *req,
				   const struct sysc_question *q);
[[nodiscard]] int attributes_before_trip(struct names *n, struct agent *a, const struct seccomp_notif *req);
void attributes_replied(struct names *n, const struct guest_thread *g, int64_t ret);
[[nodiscard]] int attributes_let_go(struct names *n, struct agent *a); /* home closes the directories */
[[nodiscard]] int attributes_told(struct names *n, struct agent *a, const uint8_t *body, size_t len); /* NAMES */
void attributes_forget_inode(struct names *n, uint64_t inode);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Stored replies, by the question that they answer. */
#ifndef GODWIT_GUEST_CACHE_ANSWERS_H
#define GODWIT_GUEST_CACHE_ANSWERS_H

#include "guest/core/epoch.h"
#include "guest/core/threads.h"
#include "syscalls/question.h"

struct answers *answers_new(void); /* nullptr: out of memory */
void answers_note_call(struct answers *all, const struct guest_thread *g, const struct seccomp_notif *req);
[[nodiscard]] int answers_serve(struct answers *all, struct guest_thread *g, const struct seccomp_notif *req,
				const struct sysc_question *q);
void answers_replied(struct answers *all, const struct guest_thread *g, int64_t ret, const struct buf *segments);
[[nodiscard]] int answers_told(struct answers *all, struct agent *a, const uint8_t *body, size_t n); /* ANSWERS */
const struct stat *answers_stat(const struct answers *all, const struct agent *a,
				int fd); /* nullptr: none is current */
void answers_forget_inode(struct answers *all, uint64_t inode);

#endif

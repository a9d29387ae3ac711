/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Answers of home that the host gives again, or has got ahead. Home stays the owner of all that they tell.
 * The rest of the agent knows only this header. It works with a cache that never has an answer.
 */
#ifndef GODWIT_GUEST_CACHE_CACHE_H
#define GODWIT_GUEST_CACHE_CACHE_H

#include "guest/core/threads.h"

struct cache *cache_new(void); /* nullptr: out of memory */
void cache_note_call(struct guest_thread *g, const struct seccomp_notif *req); /* each, before anybody answers it */
[[nodiscard]] int cache_serve(struct guest_thread *g, const struct seccomp_notif *req); /* as in answer/answer.h */
/* This call is next for home, with the agent's present `seq`. What is to go before it is encoded. */
[[nodiscard]] int cache_before_trip(struct guest_thread *g, const struct seccomp_notif *req);
void cache_replied(struct guest_thread *g, int64_t ret, const struct buf *segments); /* to the call that it is in */
[[nodiscard]] int cache_leave(struct agent *a); /* the guest does; goes with what is sent next */
[[nodiscard]] int cache_message(struct agent *a, const struct wire_header *h, const uint8_t *body); /* NAMES, ANSWERS */

bool cache_size_of(const struct agent *a, int fd, uint64_t *ret); /* false: it is not current */
void cache_forget_inode(struct agent *a, uint64_t inode); /* the guest changes its access time, and nothing else */

#endif

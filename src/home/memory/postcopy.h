/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Memory that follows the guest to its host. */
#ifndef GODWIT_HOME_POSTCOPY_H
#define GODWIT_HOME_POSTCOPY_H

#include "home/core/shepherd.h"

/* These serve an image for another host that is taken home after all. The first records what IMAGE_LATER lists. The
 * second fetches all of it, once the deputy has the image's mappings. */
[[nodiscard]] int postcopy_note(struct buf *later, const uint8_t *body, size_t n);
[[nodiscard]] int postcopy_fetch(struct shepherd *s, const struct buf *later, struct err *e);
[[nodiscard]] int postcopy_give(struct shepherd *s, const uint8_t *body, size_t n); /* Handles POSTCOPY_REQUEST. */
void postcopy_done(struct shepherd *s); /* Handles POSTCOPY_DONE. */
/* The process continues at home with its memory, or no longer needs it. So an earlier host that keeps memory may
 * end. */
void postcopy_forget(struct shepherd *s);
/* The host that the process has left keeps memory, too. This takes over its link. */
[[nodiscard]] int postcopy_keep_host(struct shepherd *s, struct link *from);
/* Watches the new connection of that link, if there is such a link. */
[[nodiscard]] int postcopy_watch(struct shepherd *s);
/* Returns 1 while that link searches for a new connection. */
[[nodiscard]] int postcopy_check_link(struct shepherd *s);
/* Prepares a return. Returns true if most of the memory is at home already, in precopy.room. */
bool postcopy_hold(struct shepherd *s);
/* Waits for the earlier host's outstanding answers, before a move. */
[[nodiscard]] int postcopy_settle(struct shepherd *s);
/* Drops the deputy's memory as soon as a thread is free for that. It does so in parts, with calls in between. */
[[nodiscard]] int postcopy_drop(struct shepherd *s);

#endif

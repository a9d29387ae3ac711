/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files that the guest reads and writes by its host's kernel. */
#ifndef GODWIT_HOME_DIRECT_H
#define GODWIT_HOME_DIRECT_H

#include "lent.h"

struct direct *direct_new(void); /* nullptr: out of memory */
void direct_forget(struct shepherd *s); /* Resets what is left when all loans are released. */
bool direct_is_single(const struct shepherd *s, int fd); /* surely no other descriptor has that open file */
bool direct_is_own(const struct shepherd *s, int fd); /* surely no other process has */
/* It has made the call with this result, and its REPLY is next. 1: the descriptor is not to be lent in another way. */
[[nodiscard]] int direct_offer(struct deputy *d, int64_t ret);
bool direct_forbids_ahead(const struct shepherd *s); /* a direct file could overtake a write that is ahead */
bool direct_may_follow(struct shepherd *s, int fd); /* is its file of a kind that this host could take? */

[[nodiscard]] int direct_content(struct shepherd *s, const uint8_t *body, size_t n); /* DIRECT_CONTENT */
[[nodiscard]] int direct_returned(struct shepherd *s, struct loan *l, enum loan_how how, const struct loan_tags *t);
bool direct_temporary_must_end(struct shepherd *s, struct loan *l, enum loan_check check);
void direct_release(struct shepherd *s, struct loan *l);

#endif

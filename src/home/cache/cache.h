/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the host is told ahead, for its cache: src/guest/cache/cache.h. The rest of the shepherd knows only this header.
 */
#ifndef GODWIT_HOME_CACHE_CACHE_H
#define GODWIT_HOME_CACHE_CACHE_H

#include "home/core/deputy.h"

struct cache *cache_new(void); /* nullptr: out of memory */
void cache_forget(struct shepherd *s); /* in the shepherd of a child: all is its maker's */
void cache_let_go(struct shepherd *s); /* of all directories, which keep their file system busy */
/* The deputy has made a call with this result, and its REPLY is next. */
[[nodiscard]] int cache_tell(struct deputy *d, int64_t ret, const struct described *file);
[[nodiscard]] int cache_wanted(struct shepherd *s, const uint8_t *body, size_t n); /* NAMES_WANT */

#endif

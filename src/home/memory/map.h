/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest maps a file. */
#ifndef GODWIT_HOME_MAP_H
#define GODWIT_HOME_MAP_H

#include "home/core/shepherd.h"

/* The stopped deputy maps the file that its CALL names. Returns 1 if the call is to be finished with *ret_result, and 0
 * if the process comes home for it. */
[[nodiscard]] int deputy_map(struct deputy *d, int64_t *ret_result);
/* Does the deputy need what it has there for itself, or for a call? */
bool map_is_needed(const struct shepherd *s, uint64_t start, uint64_t end);
/* Its CALL, which is laid out, makes a file shorter that the process maps: pages that the guest has would be gone, and
 * only at home the kernel can take them away. 1: it does. -EACCES: only the deputy can tell, and it does not stand. */
[[nodiscard]] int map_is_cut(struct deputy *d);
/* Is it a close() of a mapped file that is locked, or executable and open for writing? Both last as long as the
 * deputy's mapping, and home hears of munmap() only later. */
bool map_outlives_close(const struct deputy *d);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which file the deputy has mapped or reads, for a host that may have the same. */
#ifndef GODWIT_HOME_DEDUP_H
#define GODWIT_HOME_DEDUP_H

#include "home/core/shepherd.h"

struct dedup *dedup_new(const char *run_dir); /* as root. nullptr: out of memory */
/* While the process still runs at home: names its programs and libraries to the host, as far as their digests are
 * known. *ret: their numbers, up to a 0. They hold until dedup_unannounce(). */
[[nodiscard]] int dedup_announce(struct shepherd *s, struct link *link, const uint32_t **ret);
/* The process is frozen, and s->maps are its own. Are those files still what the host takes them for? */
[[nodiscard]] int dedup_check_announced(struct shepherd *s, struct err *e);
void dedup_unannounce(struct shepherd *s);
[[nodiscard]] int dedup_asked(struct shepherd *s, const uint8_t *body, size_t n); /* TWIN_ASK */
/* Might the host have the file that is about to be lent? own: our descriptor of it, at `path`, with attributes st.
 * Returns its name for the host, and TWIN_DIGEST bytes; nullptr: the host is to get the content from us. */
const char *dedup_offer(struct shepherd *s, int own, const char *path, const struct stat *st, uint8_t *ret_digest);
void dedup_missed(struct shepherd *s); /* the host has asked for the content after all */

#endif

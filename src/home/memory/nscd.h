/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The caches of nscd, which the C library maps shared at its first lookup of a user, a group or a host. */
#ifndef GODWIT_HOME_NSCD_H
#define GODWIT_HOME_NSCD_H

#include <stdint.h>

/* struct database_pers_head of glibc's nscd/nscd-client.h, as far as we need it. */
struct nscd_head {
	int32_t version, size;
	int32_t collections; /* twice their number; odd while nscd collects its garbage */
	int32_t runs; /* else a reader maps the cache anew once the time is five minutes old */
	int64_t time;
	uint32_t changes[4]; /* of the machine's addresses, which a reader keeps as long as this stays; 0: not known */
};

bool nscd_is_place(const char *name); /* may a file with that path be a cache? */
bool nscd_is_head(const struct nscd_head *h); /* of the one format that we know */
void nscd_close_cache(uint8_t *first_page); /* in a guest's copy */

#endif

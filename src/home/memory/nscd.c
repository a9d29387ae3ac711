/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * nscd writes its caches all the time, so a guest's copy would be old or torn. But their format has a way to say "do
 * not read me now": while nscd collects its garbage, the C library asks by the socket, and keeps the mapping for later.
 * Promise: a guest's copy always says so. A lookup that was under way in the move sees the count change, and begins
 * anew. At home the process has the true cache again. Must not: write to the cache itself.
 */
#include "nscd.h"

#include <string.h>

#define DIRECTORY "/nscd" /* in /var/cache, /var/db or /var/lib; in /run if the cache is not persistent */
#define VERSION 2
#define HEAD_SIZE 120

bool nscd_is_place(const char *name)
{
	const char *last = strrchr(name, '/');
	size_t n = strlen(DIRECTORY);

	return last && (size_t)(last - name) >= n && memcmp(last - n, DIRECTORY, n) == 0;
}

bool nscd_is_head(const struct nscd_head *h)
{
	return h->version == VERSION && h->size == HEAD_SIZE;
}

void nscd_close_cache(uint8_t *first_page)
{
	struct nscd_head h;

	memcpy(&h, first_page, sizeof(h));
	if (!nscd_is_head(&h))
		return;
	h.collections |= 1;
	h.runs = 1;
	memset(h.changes, 0, sizeof(h.changes));
	memcpy(first_page, &h, sizeof(h));
}

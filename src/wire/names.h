/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What both ends of a link must agree on for NAMES_WANT and NAMES. */
#ifndef GODWIT_WIRE_NAMES_H
#define GODWIT_WIRE_NAMES_H

#include <dirent.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* The bounds of messages.def */
#define NAMES_LEARN_MOST 16U
#define NAMES_WISHES_MOST 32U
#define NAMES_FACTS_MOST NAMES_WISHES_MOST
#define NAMES_LISTING_MOST 65536U

/* Directories on the guest's paths have numbers, which the host gives out; a set of them is a u64. */
#define NAMES_SLOTS 64
enum { NAMES_ROOT = NAMES_SLOTS, NAMES_CWD }; /* in the place of a parent */

static inline uint64_t names_bit(unsigned slot)
{
	return 1ULL << slot;
}

struct names_entry {
	const char *name;
	uint8_t type; /* DT_ */
	size_t next; /* where the following one begins */
};

static inline bool names_is_dots(const char *name)
{
	return name[0] == '.' && (!name[1] || (name[1] == '.' && !name[2]));
}

/* The entry at `at` in n bytes of getdents64(2). False at their end, and where they make no sense. */
static inline bool names_entry(const uint8_t *entries, size_t n, size_t at, struct names_entry *e)
{
	const size_t head = offsetof(struct dirent64, d_name);
	uint16_t len;

	if (at >= n || n - at <= head)
		return false;
	memcpy(&len, entries + at + offsetof(struct dirent64, d_reclen), sizeof(len));
	if (len <= head || len > n - at || !memchr(entries + at + head, 0, len - head))
		return false;
	e->name = (const char *)entries + at + head;
	e->type = entries[at + offsetof(struct dirent64, d_type)];
	e->next = at + len;
	return true;
}

#endif

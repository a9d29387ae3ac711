/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What both ends of a link must agree on for NAMES_WANT, NAMES and NAMES_DONE. */
#ifndef GODWIT_WIRE_NAMES_H
#define GODWIT_WIRE_NAMES_H

#include <dirent.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* The bounds of messages.def */
#define NAMES_LEARN_MOST 16U
#define NAMES_WISHES_MOST 48U
#define NAMES_FACTS_MOST 96U
#define NAMES_DEEDS_MOST 32U
#define NAMES_LISTING_MOST 65536U
#define NAMES_OPENED_MOST 32768U /* what readdir(3) asks for at once */

/* Directories on the guest's paths have numbers, which the host gives out; a set of them is a u64. */
#define NAMES_SLOTS 64
enum { NAMES_ROOT = NAMES_SLOTS, NAMES_CWD }; /* in the place of a parent */

static inline uint64_t names_bit(unsigned slot)
{
	return 1ULL << slot;
}

/* A field `at` is a descriptor of the guest or, below 0, such a directory. */
static inline int32_t names_at(unsigned slot)
{
	return -1 - (int32_t)slot;
}

static inline unsigned names_slot(int32_t at)
{
	return (unsigned)(-1 - at);
}

enum names_deed { NAMES_CLOSE = 1, NAMES_DUP, NAMES_DUP_CLOEXEC, NAMES_REWIND, NAMES_CLOEXEC, NAMES_DEED__MAX };

/* What programs tell apart when they go through a directory; "." and ".." are of no kind. */
enum names_kind { NAMES_DIRECTORIES = 1, NAMES_FILES = 2, NAMES_OTHERS = 4 };

struct names_entry {
	const char *name;
	uint8_t type; /* DT_ */
	uint8_t kind;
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
	e->kind = e->type == DT_REG   ? NAMES_FILES
		  : e->type != DT_DIR ? NAMES_OTHERS
				      : !names_is_dots(e->name) * NAMES_DIRECTORIES;
	e->next = at + len;
	return true;
}

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The entries of a directory, and how the guest goes through them. */
#ifndef GODWIT_GUEST_LISTING_H
#define GODWIT_GUEST_LISTING_H

#include <limits.h>

#include "base/buf.h"
#include "wire/names.h"

struct listing {
	struct buf entries; /* as getdents64(2) gives them */
	struct buf other; /* the same in the other order; empty: they were never sorted */
	bool sorted; /* by name, instead */
	size_t at, next; /* where the entry begins that the guest is at, and the one behind it; equal: it is at none */
	uint8_t kind; /* of that entry: enum names_kind */
	bool asked, opened; /* what it has done with it */
};

struct habit {
	uint8_t asks, opens; /* the kinds of entries that it asks the attributes of, and that it opens */
	unsigned streak; /* so many it has taken in their order */
	char last[NAME_MAX + 1]; /* of its last path */
	unsigned rising; /* grows with the evidence that it sorts */
	bool sorts; /* the order that it takes is that of strcmp() */
};

enum { LISTING_ABSENT = -1 };

void listing_clear(struct listing *l);
/* The type of an entry (DT_), or LISTING_ABSENT. DT_UNKNOWN also where a file system might take it for another. */
int listing_type(const struct listing *l, const char *name);
/* The guest asks for the attributes of this entry, or opens it. */
void listing_note(struct listing *l, struct habit *h, const char *name, bool opens);
/* The same by a whole path. The guest never gets these entries, so they are brought into the order that it takes. */
void listing_note_path(struct listing *l, struct habit *h, const char *name, bool opens);
unsigned habit_reach(const struct habit *h); /* for so many entries it is worth asking ahead */

#endif

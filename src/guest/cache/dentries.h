/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Directories of home that the guest's paths lead through. */
#ifndef GODWIT_GUEST_PATHS_H
#define GODWIT_GUEST_PATHS_H

#include "listing.h"
#include "wire/wire.h"

#define PATHS_NOWHERE INT32_MIN
#define PATHS_THROUGH_FILE (LISTING_ABSENT - 1) /* the path takes a regular file for a directory */

/* Where a path ends. */
struct path_end {
	int32_t at; /* the directory that has its last name, as in wire/names.h; PATHS_NOWHERE: not known */
	const char *name; /* that name */
	int type; /* DT_, PATHS_THROUGH_FILE, or LISTING_ABSENT: the path leads to nothing */
	bool entered; /* it ends in "/" or ".", and so at the last directory that it leads through */
	bool vouched; /* home has said with its last reply that all this is so */
};

struct paths *dentries_new(void); /* NULL: out of memory */
/* From the root or the working directory. The path is cut into its names. */
struct path_end dentries_walk(struct paths *p, char *path);
/* The last walk was for opening a directory; or for anything else. */
void dentries_note_open(struct paths *p, const struct path_end *end);
void dentries_note_other(struct paths *p);
void dentries_leave(struct paths *p); /* the guest changes its working directory, so home closes all that it has open */
void dentries_served(struct paths *p); /* the last walk has saved a trip */
struct listing *dentries_listing(struct paths *p, int32_t at);
/* What home is to look at with the next call; `learn` has room for NAMES_LEARN_MOST. False: nothing. */
bool dentries_want(struct paths *p, struct wire_names_want *m, struct wire_names_directory *learn);
void dentries_told(struct paths *p, struct wire_names *m); /* its answer */

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Directories of home that the guest's paths lead through. */
#ifndef GODWIT_GUEST_DENTRIES_H
#define GODWIT_GUEST_DENTRIES_H

#include "wire/names.h"
#include "wire/wire.h"

#define LISTING_ABSENT (-1)
#define PATHS_NOWHERE UINT8_MAX
#define PATHS_THROUGH_FILE (LISTING_ABSENT - 1) /* the path takes a regular file for a directory */

/* Where a path ends. */
struct path_end {
	uint8_t slot; /* of the directory that has its last name; PATHS_NOWHERE: not known */
	const char *name; /* that name */
	int type; /* DT_, PATHS_THROUGH_FILE, or LISTING_ABSENT: the path leads to nothing */
	bool vouched; /* home has said with its last reply that all this is so */
};

struct paths *dentries_new(void); /* nullptr: out of memory */
/* From the root or the working directory. The path is cut into its names. */
struct path_end dentries_walk(struct paths *p, char *path);
void dentries_leave(struct paths *p); /* the guest changes its working directory, so home closes all that it has open */
void dentries_served(struct paths *p); /* the last walk has saved a trip */
/* What home is to look at with the next call; `learn` has room for NAMES_LEARN_MOST. False: nothing. */
bool dentries_want(struct paths *p, struct wire_names_want *m, struct wire_names_directory *learn);
void dentries_told(struct paths *p, struct wire_names *m); /* its answer */

#endif

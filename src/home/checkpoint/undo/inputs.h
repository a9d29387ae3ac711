/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The files and directories that the process has consulted since its checkpoint. Any function may note an effect. */
#ifndef GODWIT_HOME_INPUTS_H
#define GODWIT_HOME_INPUTS_H

#include "home/core/deputy.h"

/* These do nothing unless a checkpoint holds. */
void inputs_note_call(struct deputy *d, int64_t ret); /* The deputy has made its call, with this result. */
/* The process is about to read the descriptor, or to query it. */
void inputs_note_descriptor(struct shepherd *s, int fd);
/* The process maps a file at the checkpoint. */
void inputs_note_mapping(struct shepherd *s, const struct image_vma *v);
/* The host is told these attributes of a name in a directory that the shepherd has open. With "", it is told the
 * directory's names. */
void inputs_note_entry(struct shepherd *s, int directory, const char *name, const struct statx *told);
void inputs_note_output(struct shepherd *s); /* The process has written bytes that a rollback would cut off. */

/* Returns false if the host must not answer lookups by itself, because home is to learn each name. */
bool inputs_allow_listings(const struct shepherd *s);

enum inputs_extent {
	INPUTS_SOME, /* As many inputs are checked, in turn, as a few milliseconds allow. */
	INPUTS_ALL, /* Every input is checked, and file servers are asked again. */
};
void inputs_check(struct shepherd *s, enum inputs_extent extent); /* A change is an effect. */
void inputs_end(struct shepherd *s); /* The checkpoint holds no longer. */

#endif

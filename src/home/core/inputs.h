/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The files and directories that the process has consulted since its checkpoint. Any function may note an effect. */
#ifndef GODWIT_HOME_INPUTS_H
#define GODWIT_HOME_INPUTS_H

#include "deputy.h"

/* These do nothing unless a checkpoint holds. */
void inputs_note_call(struct deputy *d, int64_t ret); /* The deputy has made its call, with this result. */
void inputs_note_descriptor(struct shepherd *s, int fd); /* The process is about to read it, or to ask about it. */
void inputs_note_mapping(struct shepherd *s, const struct image_vma *v); /* It maps a file at the checkpoint. */
/* The host is told these attributes of a name in one of our directories. With "", it is told the directory's names. */
void inputs_note_entry(struct shepherd *s, int directory, const char *name, const struct statx *told);
void inputs_note_output(struct shepherd *s); /* It has written bytes that going back would cut off. */

/* Returns false if the host must not answer lookups by itself, because home is to learn each name. */
bool inputs_allow_listings(const struct shepherd *s);

enum inputs_extent {
	INPUTS_SOME, /* as many as a few milliseconds allow, in turn */
	INPUTS_ALL, /* every one; file servers are asked anew */
};
void inputs_check(struct shepherd *s, enum inputs_extent extent); /* A change is an effect. */
void inputs_end(struct shepherd *s); /* The checkpoint holds no longer. */

#endif

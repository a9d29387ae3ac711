/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Directories that the guest's paths lead through. */
#ifndef GODWIT_HOME_DENTRIES_H
#define GODWIT_HOME_DENTRIES_H

#include <sys/stat.h>
#include "wire/names.h"
#include "wire/wire.h"

struct paths *dentries_new(pid_t pid); /* nullptr: out of memory */
void dentries_free(struct paths *p); /* nullptr is legal */
/* Closes those that the host has no more, and opens and lists those that it asks for. `listings` has room for
 * NAMES_LEARN_MOST; their entries last until the next time. */
void dentries_learn(struct paths *p, const struct wire_names_want *want, struct wire_names *m,
		    struct wire_names_listing *listings);
/* Which of them the process reaches as before, and which have the same entries ever since they were listed. */
void dentries_check(struct paths *p, uint64_t set, struct wire_names *m);
void dentries_close_all(struct paths *p);
void dentries_close_removed(struct paths *p); /* inotify tells of a directory's end only then */
/* Ours for the one in this slot, and in *ret the attributes that it had; -1: there is none. */
int dentries_descriptor(const struct paths *p, unsigned slot, struct statx *ret);

#endif

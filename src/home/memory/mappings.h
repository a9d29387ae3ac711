/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The deputy's mappings with their flags, for coming home. */
#ifndef GODWIT_HOME_MAPPINGS_H
#define GODWIT_HOME_MAPPINGS_H

#include "home/core/shepherd.h"

struct mappings *mappings_new(void); /* nullptr: out of memory */
/* As they are now; valid until the next of these calls. nullptr: they cannot be read. */
const struct image_maps *mappings_now(struct shepherd *s, struct err *e);
bool mappings_are_known(const struct shepherd *s); /* then that is quick */
void mappings_assume(struct shepherd *s, const struct image_maps *maps); /* that the flags are those */
void mappings_forget(struct shepherd *s); /* flags may have changed */

/* Reads them anew between other events, and then calls precopy_make_room(). */
void mappings_read_soon(struct shepherd *s);
bool mappings_are_coming(const struct shepherd *s);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest's mappings as an image has them: with files' ranges as such, and without the windows. */
#ifndef GODWIT_GUEST_MAPPINGS_H
#define GODWIT_GUEST_MAPPINGS_H

#include "agent.h"

struct mappings *mappings_new(void); /* NULL: out of memory */
int mappings_read(struct agent *a, struct image_maps *m) _must_check_; /* without their flags */
/* With their flags, while the guest still runs. Valid until the next of these two calls; NULL: they cannot be read. */
const struct image_maps *mappings_look_ahead(struct agent *a);
int mappings_read_frozen(struct agent *a, struct image_maps *m, struct err *e) _must_check_; /* with their flags */
/* The guest may have guarded pages, or said what fork() and core dumps do with a mapping. */
void mappings_note_advice(struct agent *a);
bool mappings_may_be_guarded(const struct agent *a);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tells home where the guest has no files mapped any more. */
#ifndef GODWIT_GUEST_UNMAPPED_H
#define GODWIT_GUEST_UNMAPPED_H

#include "guest/core/agent.h"

void unmapped_begin(void); /* a link has begun */
[[nodiscard]] int unmapped_asked(struct agent *a, const uint8_t *body, size_t n); /* UNMAPPED_ASK */
void unmapped_note_size(struct agent *a, uint64_t bytes); /* of all the guest's mappings */
void unmapped_note_file(struct agent *a); /* the deputy has mapped one */
bool unmapped_is_due(void);
[[nodiscard]] int unmapped_tell(struct agent *a); /* not inside of a handler, which may be making a mapping */

#endif

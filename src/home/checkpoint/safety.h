/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What godwitd hears about checkpoints. */
#ifndef GODWIT_HOME_SAFETY_H
#define GODWIT_HOME_SAFETY_H

#include "undo/undo.h"

void safety_tell(struct shepherd *s); /* HELPER_SAFETY; if godwitd is busy, it remains untold */
void safety_tell_changes(struct shepherd *s); /* The same, if godwitd's idea is out of date. */
const char *safety_effect_words(enum effect effect);
void safety_note_plan(struct shepherd *s, uint64_t next_ns); /* that may be news */
void safety_tell_went_back(struct shepherd *s, uint64_t repeated_ns, const char *why);

#endif

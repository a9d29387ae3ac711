/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An effect is what home does for the guest and cannot take back. The first one ends its checkpoint. */
#ifndef GODWIT_HOME_EFFECTS_H
#define GODWIT_HOME_EFFECTS_H

#include "home/core/deputy.h"
#include "undo.h"

void effects_before_call(struct deputy *d); /* Judges a call that is about to be made. This may be repeated. */
void effects_after_call(struct deputy *d, int64_t ret); /* Judges the call's result or restart code. */
void effects_of_deferred(struct shepherd *s, unsigned nr,
			 const uint64_t args[6]); /* Judges a call that the host has answered. */
/* The next two surround a write that the shepherd makes for the guest, at an offset or at AT_POSITION. The second is
 * called only on success. */
#define AT_POSITION (-1)
void effects_before_write(struct shepherd *s, int fd, int64_t at);
void effects_after_write(struct shepherd *s, int fd, int64_t at, uint64_t bytes);

#endif

/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An effect is what home does for the guest and cannot take back. The first one ends its checkpoint. */
#ifndef GODWIT_HOME_EFFECTS_H
#define GODWIT_HOME_EFFECTS_H

#include "deputy.h"
#include "undo.h"

void effects_before_call(struct deputy *d); /* it is about to be made; may be repeated */
void effects_after_call(struct deputy *d, int64_t ret); /* the same with its result, or its restart code */
void effects_of_deferred(struct shepherd *s, unsigned nr,
			 const uint64_t args[6]); /* a call that the host has answered */
/* We write in the guest's place, at that offset or at the descriptor's position. The second follows if it succeeds. */
#define AT_POSITION (-1)
void effects_before_write(struct shepherd *s, int fd, int64_t at);
void effects_after_write(struct shepherd *s, int fd, int64_t at, uint64_t bytes);

#endif

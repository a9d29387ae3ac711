/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The rounds in which a guest spills pages to its home. */
#ifndef GODWIT_HOME_SPILL_ROUNDS_H
#define GODWIT_HOME_SPILL_ROUNDS_H

#include "home/core/shepherd.h"

bool spill_is_due(const struct shepherd *s);
[[nodiscard]] int spill_round(struct shepherd *s); /* Runs one round, at STEP_SPILL. */
/* Spills all pages before the guest leaves for another host or the disk, so that its image fits anywhere. Does nothing
 * for a process that does not spill. */
[[nodiscard]] int spill_all(struct shepherd *s, struct err *e);

#endif

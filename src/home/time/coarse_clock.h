/* SPDX-License-Identifier: GPL-2.0-or-later */
/* CLOCK_MONOTONIC_COARSE, for a guest that reads it. */
#ifndef GODWIT_HOME_COARSE_CLOCK_H
#define GODWIT_HOME_COARSE_CLOCK_H

#include "home/core/shepherd.h"

struct coarse *coarse_clock_new(void); /* nullptr: out of memory */
[[nodiscard]] int coarse_clock_tell(struct shepherd *s, const struct wire_call *call); /* before the call's REPLY */
void coarse_clock_catch_up(const struct shepherd *s); /* before a guest that has stopped goes on elsewhere */

#endif
